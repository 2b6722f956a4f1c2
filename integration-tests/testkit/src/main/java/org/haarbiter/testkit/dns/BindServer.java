package org.haarbiter.testkit.dns;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.xbill.DNS.Name;

/** A real BIND server for one zone, which accepts signed updates. Thread-safe. */
public final class BindServer implements AutoCloseable {

    private static final Duration RESPONSE_TIMEOUT = Duration.ofMillis(200);
    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(10);

    private final HostPort address;
    private final String zone;
    private final Host host;
    private final Path directory;
    private final String configuration;
    private final String zoneFile;
    private final ChildProcess process;

    private BindServer(
            Path directory, HostPort address, String zone, Host host, String configuration, String zoneFile) {
        this.directory = directory.toAbsolutePath();
        this.address = address;
        this.zone = zone.endsWith(".") ? zone.substring(0, zone.length() - 1) : zone;
        this.host = host;
        this.configuration = configuration;
        this.zoneFile = zoneFile;
        this.process = new ChildProcess(
                "named at " + address,
                host,
                List.of(
                        ServerBinaries.bind().path().toString(),
                        "-g",
                        "-4",
                        "-n",
                        "2",
                        "-c",
                        this.directory.resolve("named.conf").toString()),
                this.directory.resolve("named.log"));
    }

    /**
     * Creates a primary server.
     *
     * @param directory the directory for all files of the server; it is created
     * @param address an address of one of the host's interfaces, such as 127.0.0.1, because BIND listens on no other
     * @param zone the zone's name, such as {@code ha.test}
     * @param key the key that signs updates and transfers
     */
    public static BindServer primary(Path directory, HostPort address, String zone, ZoneKey key, Host host) {
        String configuration = options(directory, address, key)
                + "zone \"" + zone + "\" {\n"
                + "  type primary; file \"zone.db\";\n"
                + "  update-policy { grant \"" + key.name() + "\" zonesub ANY; };\n"
                + "  allow-transfer { key \"" + key.name() + "\"; };\n"
                + "  notify no;\n"
                + "};\n";
        // Use a short negative TTL, so that resolvers find a newly created name quickly.
        String zoneFile =
                "$TTL 1\n" + "@ SOA ns1 hostmaster 1 60 5 86400 1\n" + "@ NS ns1\n" + "ns1 A " + address.host() + "\n";
        return new BindServer(directory, address, zone, host, configuration, zoneFile);
    }

    private static String options(Path directory, HostPort address, ZoneKey key) {
        return key.asBindText()
                + "options {\n"
                + "  directory \"" + directory.toAbsolutePath() + "\";\n"
                + "  listen-on port " + address.port() + " { " + address.host() + "; };\n"
                + "  listen-on-v6 { none; };\n"
                + "  pid-file \"named.pid\"; session-keyfile \"session.key\";\n"
                + "  recursion no; dnssec-validation no;\n"
                + "  allow-query { any; };\n"
                + "};\n"
                + "controls { };\n";
    }

    /** The address on which the server listens. */
    public HostPort address() {
        return address;
    }

    /** The server's zone, without the trailing dot. */
    public String zone() {
        return zone;
    }

    /** The pid of the server process. */
    public long pid() {
        return process.pid();
    }

    /** The server's log file. */
    public Path log() {
        return directory.resolve("named.log");
    }

    /** Starts the server. The zone and the journal of earlier runs are kept. A new zone gets these lines. */
    public void start(String... records) throws IOException {
        Files.createDirectories(directory);
        Files.writeString(directory.resolve("named.conf"), configuration, StandardCharsets.UTF_8);
        if (!Files.exists(directory.resolve("zone.db"))) {
            Files.writeString(
                    directory.resolve("zone.db"), zoneFile + String.join("\n", records) + "\n", StandardCharsets.UTF_8);
        }
        process.start();
    }

    /** Waits until the server serves the zone. On timeout, throws with the tail of the server's log. */
    public void awaitReady(Duration timeout) throws IOException {
        AtomicReference<IOException> lastError = new AtomicReference<>();
        boolean ready = Polling.becomesTrue(timeout, Duration.ofMillis(5), () -> {
            try {
                return lookUpOnce("ns1." + zone).isPresent();
            } catch (IOException e) {
                lastError.set(e);
                if (!process.isAlive()) {
                    throw new IOException(
                            "named at " + address + " exited. Its log ends with:\n" + process.logTail(), e);
                }
                return false;
            }
        });
        if (!ready) {
            throw new IOException(
                    "named at " + address + " does not serve " + zone + " after " + timeout.toMillis()
                            + " ms. Its log ends with:\n" + process.logTail(),
                    lastError.get());
        }
    }

    /** Resolves a name on this server; empty if the name has no address. Retries failed queries for up to 10 s. */
    public Optional<String> lookUp(String name) throws IOException {
        long deadline = System.nanoTime() + LOOKUP_TIMEOUT.toNanos();
        while (true) {
            try {
                return lookUpOnce(name);
            } catch (IOException e) {
                if (System.nanoTime() - deadline > 0) {
                    throw e;
                }
                LockSupport.parkNanos(5_000_000);
            }
        }
    }

    /** Resolves a name with a single query, which may time out on a busy machine. */
    private Optional<String> lookUpOnce(String name) throws IOException {
        try {
            return host.call(() -> {
                try (DnsPrimaryResolver resolver =
                        new DnsPrimaryResolver(address, Name.fromString(name, Name.root), RESPONSE_TIMEOUT)) {
                    return resolver.resolve();
                }
            });
        } catch (IOException e) {
            throw e;
        } catch (Exception e) {
            throw new IOException("can't query named at " + address + " for " + name, e);
        }
    }

    /** Sends SIGSTOP and waits until all threads have stopped. */
    public void freeze() {
        process.freeze();
    }

    /** Sends SIGCONT. */
    public void thaw() {
        process.thaw();
    }

    /** Sends SIGKILL and returns at once. */
    public void kill9() {
        process.kill9();
    }

    /** Kills the server and waits for it to exit. */
    @Override
    public void close() throws IOException {
        process.close();
    }
}
