package org.haarbiter.bench.member;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.haarbiter.demo.Demo;
import org.haarbiter.member.load.LedgerChecker;
import org.haarbiter.member.load.LoadGenerator;
import org.haarbiter.member.load.Verification;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The demo that {@code scripts/demo.sh --workload member} runs. */
@Command(
        name = "demo",
        mixinStandardHelpOptions = true,
        description = "Injects a fault under the member service, and verifies the responses that its clients received.")
public final class MemberDemo implements Callable<Integer> {
    private static final int SECONDS = 20;
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Searches per second by the caller "orders". */
    private static final int ORDERS_RATE = 2;

    private static final int FLOOD_RATE = 20;

    private static final int PRE_FAULT_SECONDS = 6;

    /** How long after a bare database client the service should bind again. A miss does not fail the demo. */
    private static final int BINDING_DELAY_TARGET_MILLIS = 300;

    /** The target of the fault. */
    enum Target {
        /** SIGKILL of the member database's primary. */
        KILL,
        /** SIGSTOP of the member database's primary. */
        HANG,
        /** Partitions the host of the member database's primary from all other hosts. Requires root. */
        PARTITION,
        /** Partitions one of two data centres; see {@link MemberSiteLoss}. Requires root. */
        SITE,
        /** SIGKILL of the primary of the cache that the service reads. */
        REDIS,
        /** SIGKILL of the RocketMQ master broker. */
        BROKER,
        /** SIGKILL of the Elasticsearch cluster that the service queries. */
        ELASTICSEARCH
    }

    @Option(
            names = "--fault",
            description = "kill, hang, partition, site, redis, broker or elasticsearch",
            defaultValue = "kill",
            converter = TargetConverter.class)
    private Target fault = Target.KILL;

    @Option(names = "--keep", description = "leave everything running until Ctrl-C")
    private boolean keep;

    @Option(names = "--light", description = "one MySQL group, without caches, search or brokers")
    private boolean light;

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    private final Map<String, Object> results = new LinkedHashMap<>();

    /** Parses a fault name. */
    static final class TargetConverter implements CommandLine.ITypeConverter<Target> {
        @Override
        public Target convert(String value) {
            return EnumNames.parse(Target.class, value);
        }
    }

    /** Exits with 0 if the load completes and the stored data matches every response that the clients received. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MemberDemo()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String faultName = fault.name().toLowerCase(Locale.ROOT);
        if (light && !Set.of(Target.KILL, Target.HANG, Target.PARTITION).contains(fault)) {
            System.err.println("--fault " + faultName + ": must be kill, hang or partition with --light");
            return CommandLine.ExitCode.USAGE;
        }
        TestClusterSpec.Layout layout = switch (fault) {
            case PARTITION -> TestClusterSpec.Layout.SEPARATE_HOSTS;
            case SITE -> TestClusterSpec.Layout.SITES;
            default -> TestClusterSpec.Layout.ONE_MACHINE;
        };
        if (layout != TestClusterSpec.Layout.ONE_MACHINE
                && VirtualNetwork.unavailableReason().isPresent()) {
            System.err.println("--fault " + faultName + ": "
                    + VirtualNetwork.unavailableReason().get());
            return 1;
        }
        MemberFleet.Stores stores = switch (fault) {
            case ELASTICSEARCH -> MemberFleet.Stores.WITH_MARKET;
            case SITE -> MemberFleet.Stores.TWO_CENTRES;
            default -> light ? MemberFleet.Stores.NONE : MemberFleet.Stores.DEFAULTS;
        };
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-demo-");
        Demo.log("work directory: " + workDir);
        Demo.log(
                light
                        ? "starting BIND, 3 masters, 3 MySQL servers with an agent beside each, and the service"
                        : "starting BIND, 3 masters, 2 groups of 3 MySQL servers, 2 groups of 3 Redis servers,"
                                + " 2 Elasticsearch clusters, an agent beside each, and"
                                + (fault == Target.SITE ? " in each of two centres" : "")
                                + " RocketMQ, a consumer and the service (takes minutes; --light is faster)");
        results.put("workload", "member");
        results.put("fault", faultName);
        results.put("profile", "normal");
        results.put("light", light);
        long startNanos = System.nanoTime();
        int exitCode;
        try (MemberFleet fleet = new MemberFleet(workDir, layout, stores, Demo::log)) {
            results.put("startup_ms", TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos));
            exitCode = run(fleet, workDir.resolve("ledger").toString());
        } catch (IOException | SQLException | RuntimeException e) {
            exitCode = Demo.reportFailure(e);
        }
        return Demo.finish(exitCode, workDir);
    }

    /**
     * Injects the fault, and returns the name of its target.
     *
     * @param broker the broker to kill; null if the target is not a broker
     */
    private String injectFault(MemberFleet fleet, @Nullable ChildProcess broker) throws IOException {
        if (broker != null) {
            Demo.log("kill -9 of the master broker");
            broker.kill9();
            return "the broker";
        }
        DatabaseServer victim = switch (fault) {
            case REDIS -> fleet.cachePrimary("north");
            case ELASTICSEARCH -> fleet.searchPrimary();
            default -> fleet.primary();
        };
        if (fault == Target.PARTITION) {
            Demo.log("the host of " + victim.name() + " is partitioned");
            fleet.cluster().servers().setIsolated(victim.name(), true);
            return victim.name();
        }
        Demo.log((fault == Target.HANG ? "SIGSTOP of " : "kill -9 of ") + victim.name());
        if (fault == Target.HANG) {
            victim.freeze();
        } else {
            victim.kill9();
        }
        return victim.name();
    }

    private int run(MemberFleet fleet, String ledger) throws IOException, InterruptedException {
        fleet.warmUp();
        fleet.cluster().api().awaitStable();
        HactlRunner.run(fleet.cluster(), "status");
        Demo.log("each second, clients send " + fleet.rate() + " writes, " + 2 * fleet.rate()
                + " reads by ID and as many lookups by account to " + fleet.url());
        boolean passed = fault == Target.SITE ? loseSite(fleet, ledger) : failServer(fleet, ledger);
        results.put("passed", passed);
        if (json) {
            System.out.println(JSON.writeValueAsString(results));
        }
        if (keep) {
            keepRunning(fleet);
        }
        return passed ? 0 : 1;
    }

    private boolean loseSite(MemberFleet fleet, String ledger) throws IOException, InterruptedException {
        MemberSiteLoss.Result loss = MemberSiteLoss.run(fleet, ledger, Demo::log);
        boolean passed = report(fleet, ledger, "the south", loss.load(), loss.verification());
        Demo.log(String.format(
                "the north bound again after %,d ms, a bare database client wrote after %,d ms; %,d remote reads",
                loss.serviceMillis(), loss.directMillis(), loss.remoteReads()));
        LoadGenerator.Summary returned = parse(loss.returnedLoad(), LoadGenerator.Summary.class);
        Demo.log(String.format(
                "the south after its return: %,d bindings acknowledged, %,d of %,d reads from its cache",
                returned.acknowledged(),
                returned.reads().fromCache(),
                returned.reads().latency().count()));
        results.put("first_binding_ms", loss.serviceMillis());
        results.put("first_direct_write_ms", loss.directMillis());
        results.put("reads_during_failover", loss.readsDuringFailover());
        results.put("remote_reads", loss.remoteReads());
        results.put("old_primary_rebuilt", loss.rebuilt());
        long delayMillis = loss.serviceMillis() - loss.directMillis();
        boolean targetMet = delayMillis <= BINDING_DELAY_TARGET_MILLIS;
        Demo.log(String.format(
                "the difference of %,d ms %s the target of %d ms",
                delayMillis, targetMet ? "meets" : "misses", BINDING_DELAY_TARGET_MILLIS));
        results.put("binding_delay_ms", delayMillis);
        results.put("binding_delay_target_met", targetMet);
        int failedReads = parse(loss.load(), LoadGenerator.Summary.class)
                        .reads()
                        .failed()
                + parse(loss.verification(), Verification.class).lookups().failedWhileBound();
        Demo.log("failed reads by ID and lookups of bound accounts in the north: " + failedReads + " (must be 0)");
        return passed
                && failedReads == 0
                && !loss.readsWaitedForFailover()
                && loss.returnedLoad().exitCode() == 0;
    }

    private boolean failServer(MemberFleet fleet, String ledger) throws IOException, InterruptedException {
        // Look up the master broker first: under load, the lookup would take as long as the load itself.
        ChildProcess broker = fault == Target.BROKER ? fleet.brokers().awaitMaster() : null;
        CompletableFuture<CommandOutput> load = CompletableFuture.supplyAsync(
                () -> fleet.runLoad(fleet.url(), MemberFleet.RATE, 2, SECONDS, ledger, "-o", "json"),
                Thread.ofPlatform()::start);
        String victim;
        CommandOutput loadOutput;
        if (fault == Target.ELASTICSEARCH) {
            Demo.log("searches per second: caller 'orders' " + ORDERS_RATE + ", caller 'marketing' " + FLOOD_RATE
                    + " on a separate cluster, with a rate limit of " + MemberFleet.MARKET_RATE);
            try (SearchClients orders = new SearchClients(fleet.url(), "orders", ORDERS_RATE);
                    SearchClients marketing = new SearchClients(fleet.url(), MemberFleet.MARKET, FLOOD_RATE)) {
                MemberFleet.awaitLedger(ledger, PRE_FAULT_SECONDS * MemberFleet.RATE, load);
                victim = injectFault(fleet, broker);
                loadOutput = load.join();
                Demo.log(orders.summary());
                Demo.log(marketing.summary());
            }
        } else {
            MemberFleet.awaitLedger(ledger, PRE_FAULT_SECONDS * MemberFleet.RATE, load);
            victim = injectFault(fleet, broker);
            loadOutput = load.join();
        }
        if (fault == Target.PARTITION) {
            Demo.log("the partition is healed");
            fleet.cluster().topology().network().healAll();
        }
        if (fault == Target.ELASTICSEARCH) {
            Demo.log(victim + " is restarted, and catches up from the stream");
            fleet.restartCluster(victim);
        }
        CommandOutput verification = fleet.runCommand("verify", "--wait", "60", "--ledger", ledger, "-o", "json");
        return report(fleet, ledger, victim, loadOutput, verification);
    }

    /** Prints and records the results, and returns true if every command succeeded. */
    private boolean report(MemberFleet fleet, String ledger, String victim, CommandOutput load, CommandOutput verify)
            throws IOException, InterruptedException {
        LoadGenerator.Summary summary = parse(load, LoadGenerator.Summary.class);
        Demo.log("the clients: " + summary.message());
        CommandOutput outages = fleet.runCommand("report", "--ledger", ledger);
        Demo.log("member report: " + outages.combined().strip());
        Verification verification = parse(verify, Verification.class);
        Demo.log(victim + " failed: " + verification);
        LedgerChecker bindings = verification.bindings();
        results.put("outage_ms", bindings.longestGapMillis().values().stream().reduce(0L, Math::max));
        results.put("acked", bindings.acknowledged());
        results.put("lost", bindings.lost());
        results.put("duplicate_bindings", bindings.duplicateBindings());
        results.put("failed_reads", summary.reads().failed());
        results.put("failed_lookups", summary.lookups().failed());
        results.put("failed_lookups_of_bound_accounts", verification.lookups().failedWhileBound());
        results.put("wrong_lookups", verification.lookups().wrong());
        results.put("too_stale_lookups", verification.lookups().tooStale());
        return load.exitCode() == 0 && verify.exitCode() == 0 && outages.exitCode() == 0;
    }

    private static <T> T parse(CommandOutput output, Class<T> type) throws IOException {
        if (output.out().isBlank()) {
            throw new IOException(output.err());
        }
        return JSON.readValue(output.out(), type);
    }

    private static void keepRunning(MemberFleet fleet) throws InterruptedException {
        String hostPrefix =
                String.join(" ", fleet.cluster().topology().clientHost().commandPrefix());
        Demo.log("everything is left running. Open " + Demo.consoleUrl(fleet.cluster())
                + (hostPrefix.isEmpty() ? "" : " in a browser started from the shell below")
                + ", or try, in another terminal:");
        if (!hostPrefix.isEmpty()) {
            System.out.println("      " + hostPrefix + " bash   # where the service and the masters can be reached");
        }
        System.out.println("      export HA_MASTERS=" + fleet.cluster().api().addresses());
        System.out.println("      scripts/bin/hactl status");
        System.out.println("      scripts/bin/member load --url " + fleet.url() + " --ledger ledger");
        System.out.println("      scripts/bin/member --config " + fleet.settings() + " verify --ledger ledger");
        System.out.println("      scripts/bin/member report --ledger ledger");
        Demo.log("press Ctrl-C to stop");
        new CountDownLatch(1).await();
    }
}
