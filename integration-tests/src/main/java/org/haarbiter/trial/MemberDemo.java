package org.haarbiter.trial;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.ServerProcess;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The demo that {@code scripts/demo.sh --workload member} runs. */
@Command(
        name = "demo",
        mixinStandardHelpOptions = true,
        description = "Strikes below a service that binds accounts to members, and judges what its clients were told.")
public final class MemberDemo implements Callable<Integer> {
    private static final int SECONDS = 20;
    private static final String LOST_SITE = "south";

    /** The searches a second of the caller "orders". */
    private static final int ORDERS_RATE = 2;

    private static final int FLOOD = 20;

    private static final int BEFORE_SECONDS = 6;

    /** The target of the fault. */
    enum Target {
        /** SIGKILL of the server that takes the members' writes. */
        KILL,
        /** SIGSTOP of the server that takes the members' writes. */
        HANG,
        /** The host of the server that takes the members' writes is cut off from everything. Needs root. */
        PARTITION,
        /** The site with the members' primary, a master, a cache and a search cluster is cut off. Needs root. */
        SITE,
        /** SIGKILL of the primary of the cache that the service reads. */
        REDIS,
        /** SIGKILL of the broker that takes messages. */
        BROKER,
        /** SIGKILL of the search cluster that the service asks. */
        ELASTICSEARCH
    }

    @Option(
            names = "--fault",
            description = "kill, hang, partition, site, redis, broker or elasticsearch",
            defaultValue = "kill",
            converter = TargetWord.class)
    private Target fault = Target.KILL;

    @Option(names = "--keep", description = "leave everything running until Ctrl-C")
    private boolean keep;

    /** Reads a fault's name. */
    static final class TargetWord implements CommandLine.ITypeConverter<Target> {
        @Override
        public Target convert(String value) {
            return Words.constant(Target.class, value);
        }
    }

    /** Exits with 0 if everything that clients were told is true. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MemberDemo()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Path work = Arena.passingWorkDirectory("ha-arbiter-demo-");
        Demo.say("everything's files are in " + work);
        Demo.say(
                "starting BIND, 3 masters, 2 groups of 3 MySQL servers for the members, 3 Redis servers in each of two centres, 2 Elasticsearch"
                        + " clusters, an agent beside each, RocketMQ with 2 brokers, and the service (takes two to three minutes on two cores)");
        int code;
        ArenaPlan.Layout layout = switch (fault) {
            case PARTITION -> ArenaPlan.Layout.SERVERS_APART;
            case SITE -> ArenaPlan.Layout.SITES;
            default -> ArenaPlan.Layout.ONE_MACHINE;
        };
        MemberFleet.Copies copies =
                fault == Target.ELASTICSEARCH ? MemberFleet.Copies.WITH_MARKET : MemberFleet.Copies.USUAL;
        try (MemberFleet fleet = new MemberFleet(work, layout, copies, Demo::say)) {
            code = play(fleet, work.resolve("ledger").toString());
        } catch (IOException | SQLException | RuntimeException e) {
            code = Demo.failed(e);
        }
        return Demo.ended(code, work);
    }

    /**
     * Strikes the target, and returns its name.
     *
     * @param broker the broker to kill; null if the target is something else
     */
    private String strike(MemberFleet fleet, @Nullable ServerProcess broker) throws IOException {
        if (broker != null) {
            Demo.say("kill -9 of the broker that takes messages");
            broker.kill9();
            return "the broker";
        }
        if (fault == Target.SITE) {
            String primary = fleet.primary().name();
            Demo.say("the " + LOST_SITE + " is cut off, with " + primary);
            fleet.cutSite(LOST_SITE);
            return "the " + LOST_SITE + " with " + primary;
        }
        DatabaseServer struck = switch (fault) {
            case REDIS -> fleet.cachePrimary("north");
            case ELASTICSEARCH -> fleet.searchPrimary();
            default -> fleet.primary();
        };
        if (fault == Target.PARTITION) {
            Demo.say("the host of " + struck.name() + " is cut off");
            fleet.arena().cut(struck.name(), true);
            return struck.name();
        }
        Demo.say((fault == Target.HANG ? "SIGSTOP of " : "kill -9 of ") + struck.name());
        if (fault == Target.HANG) {
            struck.freeze();
        } else {
            struck.kill9();
        }
        return struck.name();
    }

    private int play(MemberFleet fleet, String ledger) throws IOException, InterruptedException {
        fleet.warmUp();
        if (fault == Target.SITE) {
            Demo.say("the primary goes to the south, which will be lost");
            fleet.lead(LOST_SITE);
        }
        fleet.arena().api().awaitCalm();
        Hactl.run(fleet.arena(), "status");
        // Beside the load it would take as long to ask as the load lasts.
        ServerProcess broker = fault == Target.BROKER ? fleet.brokers().master() : null;
        Demo.say("clients bind " + MemberFleet.RATE + " accounts a second and read twice as many members, for "
                + SECONDS + " s, at " + fleet.url());
        CompletableFuture<Ended> load = CompletableFuture.supplyAsync(() -> fleet.load(SECONDS, ledger));
        String struck;
        Ended ended;
        if (fault == Target.ELASTICSEARCH) {
            Demo.say("orders search for members " + ORDERS_RATE + " times a second, marketing " + FLOOD
                    + " times, at a cluster of its own, of which " + MemberFleet.MARKET_RATE + " are allowed");
            try (Searchers orders = new Searchers(fleet.url(), "orders", ORDERS_RATE);
                    Searchers marketing = new Searchers(fleet.url(), MemberFleet.MARKET, FLOOD)) {
                MemberFleet.awaitLedger(ledger, BEFORE_SECONDS * MemberFleet.RATE, load);
                struck = strike(fleet, broker);
                ended = load.join();
                Demo.say(orders.sentence());
                Demo.say(marketing.sentence());
            }
        } else {
            MemberFleet.awaitLedger(ledger, BEFORE_SECONDS * MemberFleet.RATE, load);
            struck = strike(fleet, broker);
            ended = load.join();
        }
        Demo.say("the clients: " + ended.said().strip());
        String group = switch (fault) {
            case KILL, HANG, PARTITION, SITE -> Arena.GROUP;
            case REDIS -> "cache-north";
            case ELASTICSEARCH -> MemberFleet.SEARCH;
            case BROKER -> "";
        };
        if (!group.isEmpty()) {
            Hactl.run(fleet.arena(), "log", group, "--limit", "1");
        }
        if (fault == Target.PARTITION || fault == Target.SITE) {
            Demo.say("the network is whole again");
            fleet.arena().network().healAll();
        }
        if (fault == Target.ELASTICSEARCH) {
            Demo.say(struck + " is started again, and gets from the stream what it lacks");
            fleet.startAgain(struck);
        }
        Ended verdict = fleet.member("verify", "--wait", "60", "--ledger", ledger);
        Demo.say(struck + " struck: " + verdict.said().strip());
        if (keep) {
            String there = String.join(" ", fleet.arena().clients().enter());
            Demo.say("everything is left running. Open " + Demo.console(fleet.arena())
                    + (there.isEmpty() ? "" : " with a browser that you start as below")
                    + ", or try, in another terminal:");
            if (!there.isEmpty()) {
                System.out.println("      " + there + " bash   # where the service and the masters can be reached");
            }
            System.out.println("      export HA_MASTERS=" + fleet.arena().api().addresses());
            System.out.println("      scripts/hactl status");
            System.out.println("      scripts/member load --url " + fleet.url() + " --ledger ledger");
            System.out.println("      scripts/member --config " + fleet.settings() + " verify --ledger ledger");
            Demo.say("Ctrl-C ends it");
            new CountDownLatch(1).await();
        }
        return ended.code() == 0 && verdict.code() == 0 ? 0 : 1;
    }
}
