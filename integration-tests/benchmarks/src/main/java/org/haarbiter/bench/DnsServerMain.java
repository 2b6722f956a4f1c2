package org.haarbiter.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.server.AuthoritativeServer;
import org.haarbiter.dns.server.DnsServerSettings;
import org.haarbiter.dns.server.Staleness;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Runs the embedded DNS server as a standalone process, with the features that a master enables: regions, rate limiting
 * and cookies.
 */
@Command(name = "dns-bench-server", description = "Serves the benchmark zone.")
final class DnsServerMain implements Callable<Integer> {

    @Option(names = "--port", required = true)
    private int port;

    @Option(names = "--names", required = true)
    private int nameCount;

    @Option(names = "--work", required = true)
    private Path workDir = Path.of("?");

    /** Serves the benchmark zone until the process is killed. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DnsServerMain()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        DnsTestZone zone = new DnsTestZone(nameCount);
        Path regions = Files.write(workDir.resolve("regions"), zone.regionLines());
        DnsServerSettings settings = new DnsServerSettings(
                List.of(new HostPort("127.0.0.1", port)),
                1,
                "bench",
                List.of(DnsTestZone.ZONE),
                // The limit is too high to be reached, but the rate limiter still counts every response.
                new DnsServerSettings.RateLimit(1_000_000, List.of()),
                new DnsServerSettings.TcpLimits(1_000, 1_000, 10_000),
                "",
                DnsTestZone.REGIONS,
                regions,
                DnsServerSettings.ALL_NETWORKS);
        try (AuthoritativeServer server = new AuthoritativeServer(settings, () -> new Staleness(1, 0))) {
            server.start();
            server.serve(zone.contents(1));
            new CountDownLatch(1).await();
        }
        return 0;
    }
}
