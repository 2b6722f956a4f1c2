package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.haarbiter.admin.GroupView;
import org.haarbiter.lab.Privileges;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteHistory;
import org.haarbiter.lab.WriteLoad;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The agent under its systemd unit: a restart fails no write, and a killed or hung agent has its server fenced within the lease. */
@Tag("servers")
class SystemdIT {
    private static final int LEASE_MILLIS = 10_000;
    private static final long LIMIT_NANOS = 60_000_000_000L;
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;
    private static final int WRITES = 200;

    /** A write, by the client's clock. */
    private record Write(long millis, boolean acknowledged) {}

    /** The packages on a Debian that a real systemd has booted, with MariaDB's own service, as in docs/install.md. */
    @Test
    void anAgentThatIsKilledOrStandsStillHasItsServerFencedAndARestartIsNotNoticed() throws Exception {
        Privileges.assumeMounts("boot a second system");
        Path work = Arena.newWorkDirectory("ha-arbiter-systemd-");
        System.out.println("evidence is kept in " + work + " if this fails");
        Path journal = work.resolve("journal.txt");
        Path writes = work.resolve("writes.txt");
        try (BootedSystem host = new BootedSystem(work)) {
            for (Path deb : PackageRoot.debs()) {
                Files.copy(deb, host.at("srv").resolve(deb.getFileName()), StandardCopyOption.REPLACE_EXISTING);
            }
            Process client = null;
            try {
                host.succeed("export LEASE_MILLIS=" + LEASE_MILLIS + "\n" + script("set-up.sh"));
                assertThat(host.succeed("hactl --masters 127.0.0.1:7301 why members"))
                        .contains("not lossless, and guarded");
                client = host.command(script("write.sh"))
                        .redirectOutput(writes.toFile())
                        .start();
                // An agent that opened its server less than a lease ago would fence it before it stops.
                awaitWriteAfter(writes, now() + LEASE_MILLIS + 1_000);

                long restarted = now();
                host.succeed("systemctl restart ha-agent@db1");
                awaitWriteAfter(writes, now() + LEASE_MILLIS + 1_000);
                assertThat(after(writes, restarted))
                        .as("writes during a restart")
                        .allMatch(Write::acknowledged);

                for (String signal : List.of("KILL", "STOP")) {
                    long struck = now();
                    host.succeed("kill -" + signal + " $(systemctl show --property=MainPID --value ha-agent@db1)");
                    long fenced = awaitRefusalAfter(writes, struck);
                    long open = awaitWriteAfter(writes, fenced);
                    System.out.printf(
                            "SIG%s of the agent: its server refused writes after %d ms and took them again after %d ms%n",
                            signal, fenced - struck, open - struck);
                    assertThat(fenced - struck)
                            .as("the fence is up before the masters may give the permission to another")
                            .isLessThan(LEASE_MILLIS);
                }
                assertThat(host.succeed("journalctl -u ha-agent@db1 --output=cat"))
                        .contains("result signal", "Watchdog timeout", "result watchdog", "the server is fenced");
            } finally {
                if (client != null) {
                    client.destroyForcibly();
                }
                Files.writeString(journal, host.run("journalctl --no-pager").said());
            }
        }
        Arena.deleteWorkDirectory(work);
    }

    private static String script(String name) throws IOException {
        try (var stream = SystemdIT.class.getResourceAsStream("/systemd/" + name)) {
            return new String(stream.readAllBytes(), java.nio.charset.StandardCharsets.UTF_8);
        }
    }

    private static long now() {
        return System.currentTimeMillis();
    }

    private static List<Write> after(Path writes, long millis) throws IOException {
        // The last line may be half written.
        return Files.readString(writes)
                .lines()
                .filter(line -> line.matches("\\d+ (yes|no)"))
                .map(line -> new Write(Long.parseLong(line.substring(0, line.indexOf(' '))), line.endsWith("yes")))
                .filter(write -> write.millis() >= millis)
                .toList();
    }

    private static long awaitWriteAfter(Path writes, long millis) throws IOException {
        return await(writes, millis, true);
    }

    private static long awaitRefusalAfter(Path writes, long millis) throws IOException {
        return await(writes, millis, false);
    }

    /** When the first write after that moment was acknowledged, or wasn't. */
    private static long await(Path writes, long millis, boolean acknowledged) throws IOException {
        long end = System.nanoTime() + LIMIT_NANOS;
        while (System.nanoTime() - end < 0) {
            for (Write write : after(writes, millis)) {
                if (write.acknowledged() == acknowledged) {
                    return write.millis();
                }
            }
            LockSupport.parkNanos(20_000_000);
        }
        throw new AssertionError("no write was " + (acknowledged ? "acknowledged" : "refused") + " within "
                + LIMIT_NANOS / 1_000_000_000L + " s: " + after(writes, millis));
    }

    /** A MySQL group with replicas that is not lossless. A fake systemd reports when each step of the watchdog happens. */
    @Test
    void aFrozenAgentsServerIsFencedAndAnUpgradeIsNotNoticed() throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-guard-");
        System.out.println("evidence is kept in " + work + " if this fails");
        ArenaPlan plan =
                new ArenaPlan(ArenaPlan.Engine.MYSQL, MEMBERS, work, false, 3, ArenaPlan.PATIENT, "available", "");
        try (Arena arena = Arena.open(plan)) {
            arena.makeWhole(LIMIT);
            SqlServer primary = arena.awaitSteady(LIMIT);
            Path settings = work.resolve("agent-" + primary.name()).resolve("ha-agent.yaml");
            WriteLoad load = WriteLoad.start(
                    arena.byName(),
                    WriteLoad.Behaviour.of(4, WRITES)
                            .patient()
                            .warming(arena.addresses())
                            .on(arena.clients()));
            try (load;
                    PlayedSystemd systemd = new PlayedSystemd(primary.name(), settings, work.resolve("systemd"))) {
                // An agent that opened its server less than a lease ago would fence it before it stops.
                load.awaitAcknowledged(WRITES * (ArenaPlan.PATIENT_LEASE_MILLIS / 1_000 + 2), LIMIT);
                assertThat(agentLost(arena)).contains("not guarded in time", "no service manager fences it");
                isUpgradedUnnoticed(arena, load, systemd, primary);
                isFencedWhenItStandsStill(arena, load, systemd, primary);
            }
        }
        Arena.deleteWorkDirectory(work);
    }

    /**
     * Without the questions to the name server that timed out: a client asks again, and while Java starts twice on two
     * processors a name server is late as well.
     */
    private static Map<String, Long> failedWrites(WriteLoad load) {
        return load.failures().entrySet().stream()
                .filter(failure -> !failure.getKey().startsWith("lookup: "))
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    }

    private static String agentLost(Arena arena) {
        return arena.api()
                .await(Arena.GROUP, "is known", LIMIT, g -> true)
                .promise()
                .agentLost();
    }

    /** From an agent that nobody supervises to one that systemd does, and then to another such. */
    private static void isUpgradedUnnoticed(Arena arena, WriteLoad load, PlayedSystemd systemd, SqlServer primary)
            throws Exception {
        Map<String, Long> failures = failedWrites(load);
        int switches = arena.api().switches(Arena.GROUP).size();
        long before = System.nanoTime();
        arena.agent(primary.name()).terminate();
        arena.agent(primary.name()).awaitEnd(LIMIT);
        systemd.start();
        systemd.await("ready");
        GroupView guarded = arena.api()
                .await(
                        Arena.GROUP,
                        "is guarded",
                        LIMIT,
                        g -> g.promise().agentLost().startsWith("not lossless, and guarded"));
        String within =
                "the service manager fences it within " + (systemd.watchdog().toMillis() + 1_000) + " ms";
        assertThat(guarded.promise().agentLost())
                .contains(within + " of its agent's last sign of life, before its")
                .contains("less so of ");
        assertThat(Hactl.ended(arena, "why", Arena.GROUP).out())
                .contains("agent lost: not lossless, and guarded: " + within);

        long stopped = System.nanoTime();
        systemd.stop();
        systemd.start();
        long ready = systemd.await("ready").nanos();
        int feeds = systemd.feeds();
        load.awaitAcknowledged(load.history().ids().size() + 4 * WRITES, LIMIT);
        WriteHistory during = load.history().between(before, System.nanoTime());
        System.out.printf(
                "%s: restarted, ready %d ms after the stop began; longest silence of writes %.0f ms;"
                        + " longest time between two feeds %d ms%n",
                arena.plan().engine(),
                (ready - stopped) / 1_000_000,
                during.longestSilenceMillis(),
                systemd.longestGapMillis());
        assertThat(failedWrites(load)).as("writes that failed").isEqualTo(failures);
        assertThat(arena.api().group(Arena.GROUP)).isNotNull();
        assertThat(arena.awaitSteady(LIMIT).name()).isEqualTo(primary.name());
        assertThat(arena.api().switches(Arena.GROUP)).as("switches on record").hasSize(switches);
        assertThat(systemd.feeds()).isGreaterThan(feeds + 4);
        assertThat(systemd.longestGapMillis()).isLessThan(systemd.watchdog().toMillis());
    }

    private static void isFencedWhenItStandsStill(Arena arena, WriteLoad load, PlayedSystemd systemd, SqlServer primary)
            throws Exception {
        long frozen = systemd.freeze();
        long verdict = systemd.await("watchdog").nanos();
        long hooked = systemd.await("hook watchdog 0").nanos();
        long restarted = systemd.await("started").nanos();
        long ready = systemd.await("ready").nanos();
        List<WriteHistory.Acknowledgement> old = load.history().acknowledgements().stream()
                .filter(a -> a.server().equals(primary.address()) && a.ackedNanos() > frozen)
                .toList();
        long last = old.stream()
                .mapToLong(WriteHistory.Acknowledgement::ackedNanos)
                .filter(nanos -> nanos < hooked)
                .max()
                .orElse(frozen);
        assertThat(old)
                .as("acknowledged between the hook and the next agent")
                .noneMatch(a -> a.sentNanos() > hooked && a.ackedNanos() < restarted);
        GroupView after = arena.api()
                .await(
                        Arena.GROUP,
                        "is open, and every agent is heard",
                        LIMIT,
                        g -> g.phase().equals("steady")
                                && g.members().stream().noneMatch(m -> m.state().equals("silent"))
                                && g.members().stream()
                                        .allMatch(m -> m.name().equals(g.primary())
                                                == (m.writes().openEpoch() == g.epoch())));
        load.awaitAcknowledged(load.history().ids().size() + 2 * WRITES, LIMIT);
        assertThat(load.history().provenTwoWritersMillis()).isZero();
        System.out.printf(
                "%s: frozen; after %d ms the watchdog's verdict, %d ms the last write, %d ms the hook's end, %d ms the agent"
                        + " back; then epoch %d, primary %s (was %s)%n",
                arena.plan().engine(),
                (verdict - frozen) / 1_000_000,
                (last - frozen) / 1_000_000,
                (hooked - frozen) / 1_000_000,
                (ready - frozen) / 1_000_000,
                after.epoch(),
                after.primary(),
                primary.name());
        assertThat((last - frozen) / 1_000_000)
                .as("the last write after the freeze, in ms")
                .isLessThan(ArenaPlan.PATIENT_LEASE_MILLIS);
    }
}
