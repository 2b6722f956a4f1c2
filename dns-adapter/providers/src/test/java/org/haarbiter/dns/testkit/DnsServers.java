package org.haarbiter.dns.testkit;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.polling.Eventually;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

/**
 * A primary that accepts updates of {@link #ZONE}, and its secondary, on loopback. Key {@code k1} may update the zone
 * and {@code k2} may not. The primary also serves {@code closed.test.}, which accepts no updates.
 */
public abstract class DnsServers implements AutoCloseable {

    public static final String ZONE = "db.test.";
    public static final String SECRET = "aGEtYXJiaXRlciB0ZXN0cyBvbmx5LCBubyByZWFsIGtleSE=";

    /** The secret of {@code k2}. */
    public static final String UNAUTHORIZED_SECRET = "YW5vdGhlciBrZXkgb2YgdGhlIHRlc3RzLCBubyByaWdodHM=";

    static final String ZONE_FILE = """
            $TTL 60
            @ SOA ns hostmaster 1 3600 600 86400 2
            @ NS ns
            ns A 127.0.0.1
            """;

    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(5);

    private final Path directory;
    private final Map<String, Process> processes = new LinkedHashMap<>();
    private final HostPort primary;
    private final HostPort secondary;

    DnsServers(Path directory) throws IOException {
        this.directory = directory;
        this.primary = FreeEndpoint.at("127.0.0.1");
        this.secondary = FreeEndpoint.at("127.0.0.1");
    }

    interface StartAction {
        void run() throws IOException;
    }

    /** Starts the servers. On failure, stops them all and includes their logs in the exception. */
    final void startOrCleanUp(StartAction start) throws IOException {
        boolean started = false;
        try {
            start.run();
            started = true;
        } catch (AssertionError e) {
            throw new AssertionError(e.getMessage() + "; server logs:\n" + logs(), e);
        } finally {
            if (!started) {
                close();
            }
        }
    }

    public final HostPort primary() {
        return primary;
    }

    public final HostPort secondary() {
        return secondary;
    }

    public final Process primaryProcess() {
        Process process = processes.get("primary");
        if (process == null) {
            throw new IllegalStateException("the primary wasn't started");
        }
        return process;
    }

    /** The receive queue of the primary's UDP socket, in bytes as reported by the kernel. */
    public final long primaryQueueBytes() {
        String port = String.format(":%04X ", primary.port());
        try (Stream<String> lines = Files.lines(Path.of("/proc/net/udp"))) {
            return lines.map(line -> line.strip().split(" +"))
                    .filter(fields -> (fields[1] + " ").endsWith(port))
                    .mapToLong(fields -> Long.parseLong(fields[4].substring(fields[4].indexOf(':') + 1), 16))
                    .sum();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Signals a server, e.g. STOP or CONT. After STOP it waits for every thread, because threads stop asynchronously.
     */
    public static void signal(Process process, String signal) throws IOException {
        run(List.of("kill", "-" + signal, Long.toString(process.pid())));
        if (signal.equals("STOP")) {
            await("all threads of the server to stop", () -> allThreadsStopped(process));
        }
    }

    private static boolean allThreadsStopped(Process process) {
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + process.pid() + "/task"))) {
            for (Path thread : threads.toList()) {
                if (!Files.readString(thread.resolve("status")).contains("State:\tT")) {
                    return false;
                }
            }
            return true;
        } catch (NoSuchFileException e) {
            return false; // a thread exited after it was listed
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static void await(String description, BooleanSupplier condition) {
        Eventually.await(description, Duration.ofSeconds(60)).until(condition::getAsBoolean);
    }

    /** The records in the server's authoritative answer; empty if there is none. */
    public static List<Record> records(HostPort server, String name, int type) {
        try {
            SimpleResolver resolver = new SimpleResolver(new InetSocketAddress(server.host(), server.port()));
            resolver.setTimeout(LOOKUP_TIMEOUT);
            Message query = Message.newQuery(Record.newRecord(Name.fromString(name), type, DClass.IN));
            query.getHeader().unsetFlag(Flags.RD);
            Message response = resolver.send(query);
            return response.getHeader().getFlag(Flags.AA) ? response.getSection(Section.ANSWER) : List.of();
        } catch (IOException e) {
            return List.of(); // not started yet, or suspended by the test; the caller retries
        }
    }

    /** The texts of all TXT records at a name relative to {@link #ZONE}. */
    public static List<String> txtValues(HostPort server, String name) {
        List<String> texts = new ArrayList<>();
        for (Record record : records(server, name + "." + ZONE, Type.TXT)) {
            texts.addAll(((TXTRecord) record).getStrings());
        }
        return texts;
    }

    /** The addresses at a name relative to {@link #ZONE}, IPv6 with {@code ::}. */
    public static List<String> addresses(HostPort server, String name) {
        List<String> addresses = new ArrayList<>();
        for (int type : new int[] {Type.A, Type.AAAA}) {
            for (Record record : records(server, name + "." + ZONE, type)) {
                if (record instanceof ARecord || record instanceof AAAARecord) {
                    addresses.add(record.rdataToString().replaceFirst("^fd00(:0)+:", "fd00::"));
                }
            }
        }
        return addresses;
    }

    /** The zone's serial, or 0 if the server does not serve the zone. */
    public static long serial(HostPort server) {
        return serial(server, ZONE);
    }

    static long serial(HostPort server, String zone) {
        for (Record record : records(server, zone, Type.SOA)) {
            return ((SOARecord) record).getSerial();
        }
        return 0;
    }

    static String findExecutable(String name, String variable, String packageName) {
        List<String> candidates = new ArrayList<>();
        String override = System.getenv(variable);
        if (override != null) {
            candidates.add(override);
        }
        for (String folder : (System.getenv("PATH") + ":/usr/local/sbin:/usr/sbin").split(":", -1)) {
            candidates.add(folder + "/" + name);
        }
        for (String candidate : candidates) {
            if (new File(candidate).canExecute()) {
                return candidate;
            }
        }
        throw new AssertionError(name + " is neither at " + variable + " nor on PATH: run scripts/install-servers.sh "
                + packageName + ", or leave these tests out with -DexcludedGroups=servers");
    }

    /** Creates an empty working directory for a server. */
    final Path home(String name) throws IOException {
        return Files.createDirectories(directory.resolve(name));
    }

    private static Path log(Path home) {
        return home.resolve("log");
    }

    final void start(String name, List<String> command) throws IOException {
        processes.put(
                name,
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(log(home(name)).toFile())
                        .start());
    }

    /** Runs a command and fails unless it exits with 0. */
    static void run(List<String> command) throws IOException {
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            process.getOutputStream().close();
            String output =
                    new String(process.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8);
            int code = process.waitFor();
            if (code != 0) {
                throw new IOException(String.join(" ", command) + " exited with code " + code + ": " + output);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    private String logs() throws IOException {
        StringBuilder logs = new StringBuilder();
        for (String name : processes.keySet()) {
            logs.append("--- ").append(name).append('\n').append(Files.readString(log(home(name))));
        }
        return logs.toString();
    }

    @Override
    public final void close() throws IOException {
        for (Process process : processes.values()) {
            process.destroyForcibly();
        }
        try {
            for (Map.Entry<String, Process> process : processes.entrySet()) {
                if (!process.getValue().waitFor(30, TimeUnit.SECONDS)) {
                    throw new IOException("the " + process.getKey() + ", pid "
                            + process.getValue().pid() + " did not exit");
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }
}
