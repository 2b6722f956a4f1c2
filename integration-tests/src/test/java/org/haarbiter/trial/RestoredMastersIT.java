package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.MemberView;
import org.haarbiter.lab.DnsQuestion;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteLoad;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A master whose log goes back in time, beside real servers and BIND that know later epochs. */
@Tag("servers")
class RestoredMastersIT {
    private static final Duration LIMIT = Duration.ofSeconds(90);
    private static final int MEMBERS = 3;

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("restored-masters");

    @Test
    void restoredAndEmptyMastersContinueAboveTheEpochsOfAgentsAndDns() throws Exception {
        Path work = Files.createDirectory(RESOURCES.work().resolve("a"));
        try (Arena arena = Arena.open(
                new ArenaPlan(ArenaPlan.Engine.MARIADB, MEMBERS, work, false, 1, "normal", "lossless", ""))) {
            restoreAndEmpty(arena, work);
        }
    }

    @Test
    void embeddedDnsServerDoesNotNameTheRestoredLogsPrimary() throws Exception {
        Path work = Files.createDirectory(RESOURCES.work().resolve("b"));
        try (Arena arena = Arena.open(
                new ArenaPlan(ArenaPlan.Engine.REDIS, MEMBERS, work, false, 1, "normal", "bounded", "").withOwnDns())) {
            backUpAndSwitch(arena, work);
            String primary = arena.awaitPrimary(LIMIT).address().host();
            restore(arena, work);
            long deadline = System.nanoTime() + LIMIT.toNanos();
            while (true) {
                try {
                    assertThat(DnsQuestion.ask(arena.mastersDns().get(0), arena.writeName(), "A"))
                            .as("the first answer")
                            .containsExactly(primary);
                    return;
                } catch (IOException notReady) {
                    if (System.nanoTime() - deadline >= 0) {
                        throw notReady;
                    }
                    Thread.sleep(20);
                }
            }
        }
    }

    private static void backUpAndSwitch(Arena arena, Path work) throws Exception {
        arena.api().awaitWhole(Arena.GROUP, MEMBERS, LIMIT);
        arena.master("m1").freeze();
        copy(raftLog(work), work.resolve("backup"));
        arena.master("m1").thaw();
        hactl(arena, "switchover", Arena.GROUP);
        arena.api().awaitWhole(Arena.GROUP, MEMBERS, LIMIT);
    }

    private static void restore(Arena arena, Path work) throws Exception {
        arena.master("m1").kill9();
        arena.master("m1").awaitEnd(LIMIT);
        Arena.deleteWorkDirectory(raftLog(work));
        copy(work.resolve("backup"), raftLog(work));
        arena.master("m1").start();
    }

    private static Path raftLog(Path work) {
        return work.resolve("m1").resolve("raft");
    }

    private static void restoreAndEmpty(Arena arena, Path work) throws Exception {
        backUpAndSwitch(arena, work);
        SqlServer primary = arena.awaitSteady(LIMIT);
        long lostEpoch = awaitServed(arena, 1).epoch();

        WriteLoad load =
                WriteLoad.start(arena.byName(), WriteLoad.Behaviour.of(2, 50).on(arena.clients()));
        try (load) {
            restore(arena, work);
            assertThat(awaitServed(arena, lostEpoch).primary()).isEqualTo(primary.name());
            load.awaitAcknowledged(load.history().ids().size() + 50, LIMIT);
        }
        assertThat(load.verify(primary)).as("acknowledged writes lost").isEmpty();

        // The agents lose their state too, so only the zone knows the newest epoch.
        GroupView recovered = awaitServed(arena, lostEpoch);
        List<String> members =
                recovered.members().stream().map(MemberView::name).toList();
        arena.master("m1").kill9();
        arena.master("m1").awaitEnd(LIMIT);
        Arena.deleteWorkDirectory(raftLog(work));
        for (String member : members) {
            arena.agent(member).kill9();
            arena.agent(member).awaitEnd(LIMIT);
            Arena.deleteWorkDirectory(work.resolve("agent-" + member).resolve("state"));
        }
        arena.master("m1").start();
        for (String member : members) {
            arena.agent(member).start();
        }
        arena.api()
                .await(
                        Arena.GROUP,
                        "is adopted below the zone's epoch",
                        LIMIT,
                        group -> group.epoch() == 1
                                && group.phase().equals("steady")
                                && group.names().detail().contains("newer than 1"));
        hactl(arena, "dns", "repair");
        assertThat(awaitServed(arena, recovered.epoch()).primary()).isEqualTo(primary.name());
    }

    private static GroupView awaitServed(Arena arena, long aboveEpoch) {
        return arena.api()
                .await(
                        Arena.GROUP,
                        "is served above epoch " + aboveEpoch,
                        LIMIT,
                        group -> group.epoch() > aboveEpoch
                                && group.phase().equals("steady")
                                && group.names().state().equals("served"));
    }

    private static void hactl(Arena arena, String command, String argument) throws Exception {
        Ended ended = Hactl.ended(arena, command, argument, "--reason", "test");
        assertThat(ended.code()).as(ended.said()).isZero();
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(from.relativize(file)));
            }
        }
    }
}
