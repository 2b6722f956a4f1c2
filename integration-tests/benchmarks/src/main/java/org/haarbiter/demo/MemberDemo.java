package org.haarbiter.demo;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.DatabaseServer;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.MemberFleet;
import org.haarbiter.testkit.cluster.SearchClients;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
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
    private static final String LOST_SITE = "south";

    /** Searches per second by the caller "orders". */
    private static final int ORDERS_RATE = 2;

    private static final int FLOOD_RATE = 20;

    private static final int PRE_FAULT_SECONDS = 6;

    /** The target of the fault. */
    enum Target {
        /** SIGKILL of the member database's primary. */
        KILL,
        /** SIGSTOP of the member database's primary. */
        HANG,
        /** Partitions the host of the member database's primary from all other hosts. Requires root. */
        PARTITION,
        /**
         * Partitions the site that hosts the member database's primary, a master, a cache and a search cluster.
         * Requires root.
         */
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
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-demo-");
        Demo.log("work directory: " + workDir);
        Demo.log(
                "starting BIND, 3 masters, 2 groups of 3 MySQL servers for the members, 3 Redis servers in each of two sites, 2 Elasticsearch"
                        + " clusters, an agent beside each, RocketMQ with 2 brokers, and the service (takes two to three minutes on two cores)");
        int exitCode;
        TestClusterSpec.Layout layout = switch (fault) {
            case PARTITION -> TestClusterSpec.Layout.SEPARATE_HOSTS;
            case SITE -> TestClusterSpec.Layout.SITES;
            default -> TestClusterSpec.Layout.ONE_MACHINE;
        };
        MemberFleet.Stores stores =
                fault == Target.ELASTICSEARCH ? MemberFleet.Stores.WITH_MARKET : MemberFleet.Stores.DEFAULTS;
        try (MemberFleet fleet = new MemberFleet(workDir, layout, stores, Demo::log)) {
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
        if (fault == Target.SITE) {
            String primary = fleet.primary().name();
            Demo.log("site " + LOST_SITE + " is partitioned, including " + primary);
            fleet.cutSite(LOST_SITE);
            return "site " + LOST_SITE + " with " + primary;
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
        if (fault == Target.SITE) {
            Demo.log("move the primary to the site that will be lost");
            fleet.movePrimaryTo(LOST_SITE);
        }
        fleet.cluster().api().awaitStable();
        HactlRunner.run(fleet.cluster(), "status");
        // Look up the master broker first: under load, the lookup would take as long as the load itself.
        ChildProcess broker = fault == Target.BROKER ? fleet.brokers().awaitMaster() : null;
        Demo.log("clients bind " + MemberFleet.RATE + " accounts a second and read twice as many members, for "
                + SECONDS + " s, at " + fleet.url());
        CompletableFuture<CommandOutput> load = CompletableFuture.supplyAsync(() -> fleet.runLoad(SECONDS, ledger));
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
        Demo.log("the clients: " + loadOutput.combined().strip());
        String group = switch (fault) {
            case KILL, HANG, PARTITION, SITE -> TestCluster.GROUP;
            case REDIS -> "cache-north";
            case ELASTICSEARCH -> MemberFleet.SEARCH;
            case BROKER -> "";
        };
        if (!group.isEmpty()) {
            HactlRunner.run(fleet.cluster(), "log", group, "--limit", "1");
        }
        if (fault == Target.PARTITION || fault == Target.SITE) {
            Demo.log("the partition is healed");
            fleet.cluster().topology().network().healAll();
        }
        if (fault == Target.ELASTICSEARCH) {
            Demo.log(victim + " is restarted, and catches up from the stream");
            fleet.restartCluster(victim);
        }
        CommandOutput verification = fleet.runCommand("verify", "--wait", "60", "--ledger", ledger);
        Demo.log(victim + " failed: " + verification.combined().strip());
        if (keep) {
            String hostPrefix =
                    String.join(" ", fleet.cluster().topology().clientHost().commandPrefix());
            Demo.log("everything is left running. Open " + Demo.consoleUrl(fleet.cluster())
                    + (hostPrefix.isEmpty() ? "" : " in a browser started from the shell below")
                    + ", or try, in another terminal:");
            if (!hostPrefix.isEmpty()) {
                System.out.println(
                        "      " + hostPrefix + " bash   # where the service and the masters can be reached");
            }
            System.out.println(
                    "      export HA_MASTERS=" + fleet.cluster().api().addresses());
            System.out.println("      scripts/hactl status");
            System.out.println("      scripts/member load --url " + fleet.url() + " --ledger ledger");
            System.out.println("      scripts/member --config " + fleet.settings() + " verify --ledger ledger");
            Demo.log("press Ctrl-C to stop");
            new CountDownLatch(1).await();
        }
        return loadOutput.exitCode() == 0 && verification.exitCode() == 0 ? 0 : 1;
    }
}
