package org.haarbiter.bench;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.ServerBinaries;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.Type;

/** One DNS server with the benchmark zone, in its own process. */
final class DnsServerUnderTest implements AutoCloseable {

    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);
    private static final Duration RESPONSE_TIMEOUT = Duration.ofMillis(200);
    private static final List<String> SQLITE_SCHEMAS = List.of(
            "/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql",
            "/usr/share/doc/pdns-backend-sqlite3/schema.sqlite3.sql");

    private final String name;
    private final HostPort address;
    private final ChildProcess process;

    private DnsServerUnderTest(String name, HostPort address, List<String> command, Path workDir) {
        this.name = name;
        this.address = address;
        this.process = new ChildProcess(name, Host.local(), command, workDir.resolve("log"));
    }

    static DnsServerUnderTest embedded(Path workDir, int nameCount) throws IOException {
        HostPort address = freeAddress();
        Files.createDirectories(workDir);
        List<String> command = List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx128m",
                "-cp",
                System.getProperty("java.class.path"),
                DnsServerMain.class.getName(),
                "--port",
                Integer.toString(address.port()),
                "--names",
                Integer.toString(nameCount),
                "--work",
                workDir.toString());
        return new DnsServerUnderTest("embedded", address, command, workDir);
    }

    static DnsServerUnderTest bind(Path workDir, DnsTestZone zone) throws IOException {
        HostPort address = freeAddress();
        Path conf = Files.createDirectories(workDir).resolve("named.conf");
        Files.writeString(workDir.resolve("zone"), zone.zoneFile());
        Files.writeString(conf, """
                options {
                  directory "%s"; pid-file none; session-keyfile "%s/session.key";
                  listen-on port %d { 127.0.0.1; }; listen-on-v6 { none; };
                  recursion no; dnssec-validation no; empty-zones-enable no; notify no; minimal-responses yes;
                  allow-transfer { none; };
                };
                controls { };
                zone "%s" { type primary; file "zone"; };
                """.formatted(workDir, workDir, address.port(), DnsTestZone.ZONE));
        return new DnsServerUnderTest(
                "BIND",
                address,
                List.of(ServerBinaries.bind().path().toString(), "-g", "-4", "-n", "1", "-c", conf.toString()),
                workDir);
    }

    static DnsServerUnderTest knot(Path workDir, DnsTestZone zone) throws IOException {
        HostPort address = freeAddress();
        Path conf = Files.createDirectories(workDir).resolve("knot.conf");
        Files.writeString(workDir.resolve("zone"), zone.zoneFile());
        Files.writeString(conf, """
                server:
                    listen: 127.0.0.1@%d
                    rundir: "%s"
                    user: "%s"
                    udp-workers: 1
                    tcp-workers: 1
                    background-workers: 1
                log:
                  - target: stdout
                    any: info
                database:
                    storage: "%s"
                zone:
                  - domain: %s
                    storage: "%s"
                    file: zone
                """.formatted(
                        address.port(), workDir, System.getProperty("user.name"), workDir, DnsTestZone.ZONE, workDir));
        return new DnsServerUnderTest(
                "Knot", address, List.of(findProgram("HA_KNOTD", "knotd"), "-c", conf.toString()), workDir);
    }

    /** Creates a PowerDNS server with its default caches, which may serve responses up to 20 s old. */
    static DnsServerUnderTest powerDns(Path workDir, DnsTestZone zone) throws IOException {
        HostPort address = freeAddress();
        Files.createDirectories(workDir);
        createPowerDnsDatabase(workDir, zone.sql());
        Files.writeString(workDir.resolve("pdns.conf"), """
                launch=gsqlite3
                gsqlite3-database=%1$s/zone.sqlite3
                local-address=127.0.0.1
                local-port=%2$d
                socket-dir=%1$s
                receiver-threads=1
                distributor-threads=1
                security-poll-suffix=
                """.formatted(workDir, address.port()));
        return new DnsServerUnderTest("PowerDNS", address, powerDnsCommand(workDir), workDir);
    }

    /** The command that starts PowerDNS with the {@code pdns.conf} in the given directory. */
    static List<String> powerDnsCommand(Path workDir) {
        return List.of(
                findProgram("HA_PDNS_SERVER", "pdns_server"),
                "--config-dir=" + workDir,
                "--daemon=no",
                "--guardian=no",
                "--write-pid=no");
    }

    /** Creates {@code zone.sqlite3} with the PowerDNS schema, and runs the given SQL to populate it. */
    static void createPowerDnsDatabase(Path workDir, String rows) throws IOException {
        Files.writeString(workDir.resolve("zone.sql"), rows);
        run(
                workDir,
                ServerBinaries.onPath("sqlite3").toString(),
                "-bail",
                workDir.resolve("zone.sqlite3").toString(),
                ".read " + schema(),
                ".read " + workDir.resolve("zone.sql"));
    }

    static String findProgram(String variable, String name) {
        return Optional.ofNullable(System.getenv(variable))
                .filter(value -> !value.isEmpty())
                .orElseGet(() -> ServerBinaries.onPath(name).toString());
    }

    private static String schema() {
        for (String schema : SQLITE_SCHEMAS) {
            if (Files.isReadable(Path.of(schema))) {
                return schema;
            }
        }
        throw new IllegalStateException("no schema of PowerDNS' SQLite backend at " + SQLITE_SCHEMAS
                + ". Run scripts/install-servers.sh powerdns");
    }

    private static void run(Path workDir, String... command) throws IOException {
        Path outputFile = workDir.resolve("sqlite3.out");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(outputFile.toFile())
                .start();
        try {
            if (!process.waitFor(60, TimeUnit.SECONDS) || process.exitValue() != 0) {
                process.destroyForcibly();
                throw new IOException(String.join(" ", command) + " failed: " + Files.readString(outputFile));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    static HostPort freeAddress() throws IOException {
        InetAddress loopback = InetAddress.getByAddress(new byte[] {127, 0, 0, 1});
        IOException lastError = null;
        for (int attempt = 0; attempt < 50; attempt++) {
            try (ServerSocket tcp = new ServerSocket(0, 1, loopback);
                    DatagramSocket udp = new DatagramSocket(new InetSocketAddress(loopback, tcp.getLocalPort()))) {
                return new HostPort("127.0.0.1", udp.getLocalPort());
            } catch (IOException e) {
                lastError = e; // port in use for TCP or UDP; try another
            }
        }
        throw new IOException("no port is free for both UDP and TCP", lastError);
    }

    HostPort address() {
        return address;
    }

    /** Starts the server, and waits until it answers. */
    void start() throws IOException {
        process.start();
        long deadline = System.nanoTime() + START_TIMEOUT.toNanos();
        while (!isResponding()) {
            if (!process.isAlive() || System.nanoTime() - deadline > 0) {
                throw new IOException(name + " doesn't serve " + DnsTestZone.ZONE + " at " + address
                        + ". Its log ends with:\n" + process.logTail());
            }
            LockSupport.parkNanos(10_000_000);
        }
    }

    private boolean isResponding() {
        try {
            SimpleResolver resolver = new SimpleResolver(new InetSocketAddress(address.host(), address.port()));
            resolver.setTimeout(RESPONSE_TIMEOUT);
            Name server = Name.fromConstantString("ns1." + DnsTestZone.ZONE);
            Message response = resolver.send(Message.newQuery(Record.newRecord(server, Type.A, DClass.IN)));
            return !response.getSection(Section.ANSWER).isEmpty();
        } catch (IOException e) {
            return false; // still starting; the caller retries until its timeout
        }
    }

    @Override
    public void close() throws IOException {
        process.close();
    }
}
