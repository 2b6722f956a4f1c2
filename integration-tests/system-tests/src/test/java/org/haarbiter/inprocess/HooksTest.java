package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.hooks.HookSettings;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs real hook executables with real masters, Raft and agents. Servers and DNS are in memory. */
@Tag("full-only")
class HooksTest {
    private static final String PRINT_ENVIRONMENT = "env | grep -E '^(HA|ORC)_' | sort";

    @TempDir
    Path directory;

    private MemoryArbiter arbiter;

    @BeforeEach
    void prepare() throws IOException {
        arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 3);
    }

    @AfterEach
    void stop() {
        arbiter.close();
        assertThat(arbiter.errors).isEmpty();
    }

    private void start(HookSettings hooks) throws Exception {
        arbiter.setInitially("hooks.before", Objects.toString(hooks.before(), ""));
        arbiter.setInitially("hooks.after", Objects.toString(hooks.after(), ""));
        arbiter.setInitially("hooks.timeout-millis", Integer.toString(hooks.timeoutMillis()));
        arbiter.setInitially("hooks.veto", Boolean.toString(hooks.veto()));
        arbiter.setInitially("hooks.failover-wait-millis", Integer.toString(hooks.failoverWaitMillis()));
        arbiter.startMasters();
        arbiter.startAgents("a", "b", "c", "d");
        arbiter.awaitPrimary();
    }

    private Path script(String name, String... lines) throws IOException {
        Path file = directory.resolve(name);
        Files.writeString(file, "#!/bin/sh\ncd " + directory + "\n" + String.join("\n", lines) + "\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
        return file;
    }

    private List<String> lines(String file) {
        try {
            Path path = directory.resolve(file);
            return Files.exists(path) ? Files.readAllLines(path) : List.of();
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }

    private List<AuditEvent> recentEvents() {
        return arbiter.master(arbiter.awaitLeader()).loop().state().recentEvents();
    }

    private List<String> eventMessages(String kind) {
        return recentEvents().stream()
                .filter(event -> event.kind().equals(kind))
                .map(AuditEvent::message)
                .toList();
    }

    @Test
    void switchoverHonorsBeforeHookVetoAndRunsAfterHook() throws Exception {
        start(new HookSettings(
                script(
                        "before",
                        "if [ -e no ]; then echo the backup runs; exit 3; fi",
                        PRINT_ENVIRONMENT + " > before.txt"),
                script("after", PRINT_ENVIRONMENT + " > after.tmp; mv after.tmp after.txt", "echo done"),
                10_000,
                true,
                0));
        Files.createFile(directory.resolve("no"));
        promote("c");
        arbiter.await("the veto", () -> eventMessages("preparation-aborted").size() == 1);
        assertThat(eventMessages("preparation-aborted").get(0))
                .contains("a stays primary", "vetoed", "exited with code 3", "the backup runs");
        arbiter.await("the post-switch hook", () -> lines("after.txt").contains("HA_OUTCOME=aborted"));
        Files.delete(directory.resolve("no"));
        Files.delete(directory.resolve("after.txt"));
        promote("c");
        assertThat(arbiter.awaitPrimary("a")).isEqualTo("c");
        arbiter.await("the post-switch hook", () -> !lines("after.txt").isEmpty());
        assertThat(lines("before.txt"))
                .contains(
                        "HA_HOOK=before",
                        "HA_KIND=switchover",
                        "HA_EPOCH=2",
                        "HA_OLD_PRIMARY=a",
                        "HA_NEW_PRIMARY=c",
                        "HA_ACTOR=me@here",
                        "HA_REASON=rehearsal; echo $(id)",
                        "HA_OUTCOME=");
        assertThat(lines("after.txt"))
                .contains(
                        "HA_HOOK=after",
                        "HA_GROUP=orders",
                        "HA_OUTCOME=completed",
                        "HA_PROOF=drained",
                        "HA_DATA_LOSS=none",
                        "HA_NEW_PRIMARY_HOST=" + MemoryArbiter.host(3),
                        "HA_NEW_PRIMARY_PORT=3306",
                        "ORC_COMMAND=graceful-master-takeover",
                        "ORC_FAILED_HOST=" + MemoryArbiter.host(1),
                        "ORC_SUCCESSOR_HOST=" + MemoryArbiter.host(3),
                        "ORC_IS_SUCCESSFUL=true");
        arbiter.await(
                "all hooks are in the audit log",
                () -> eventMessages("hook-finished").size() == 4);
        assertThat(eventMessages("hook-finished").get(3)).contains("succeeded after", "done");
    }

    @Test
    void failoverDoesNotWaitForHookAndHungHookIsKilled() throws Exception {
        start(new HookSettings(script("before", "echo waiting", "sleep 60"), null, 5_000, true, 0));
        arbiter.server("a").kill();
        arbiter.awaitPrimary("a");
        arbiter.await(
                "its result in the audit log",
                () -> !eventMessages("hook-finished").isEmpty());
        assertThat(eventMessages("hook-finished").get(0)).contains("timed out after 5000 ms and was killed", "waiting");
        assertThat(recentEvents())
                .extracting(AuditEvent::kind)
                .containsSubsequence("switch-completed", "hook-finished");
    }

    @Test
    void newLeaderRerunsUnfinishedHook() throws Exception {
        start(new HookSettings(
                null,
                script("after", "echo $HA_OUTCOME $HA_EPOCH >> runs.txt", "[ $(wc -l < runs.txt) -gt 1 ] || sleep 60"),
                60_000,
                true,
                0));
        arbiter.server("a").kill();
        arbiter.await("the hook to start", () -> lines("runs.txt").size() == 1);
        arbiter.stopMaster(arbiter.awaitLeader());
        arbiter.await("the next leader to run it", () -> lines("runs.txt").size() == 2);
        assertThat(lines("runs.txt")).containsOnly("completed 2");
        arbiter.await(
                "its result in the audit log",
                () -> eventMessages("hook-finished").size() == 1);
    }

    @Test
    void failedHookIsCriticalUntilARetrySucceedsOrItIsAcknowledged() throws Exception {
        start(new HookSettings(null, script("after", "echo $HA_EPOCH >> runs.txt", "[ -e works ]"), 10_000, true, 0));
        arbiter.server("a").kill();
        awaitFailedHooks(1);
        arbiter.await("two retries", () -> lines("runs.txt").size() >= 3);
        Path works = Files.createFile(directory.resolve("works"));
        awaitFailedHooks(0);
        assertThat(lines("runs.txt")).containsOnly("2");
        assertThat(eventMessages("hook-finished")).hasSize(2);

        Files.delete(works);
        promote(arbiter.awaitPrimary("a").equals("b") ? "c" : "b");
        awaitFailedHooks(1);
        arbiter.command(new AdminCommand.AckWarning(MemoryArbiter.GROUP, "HOOK_FAILED", false, "me@here", "by hand"));
        awaitFailedHooks(0);
    }

    private void awaitFailedHooks(int count) {
        arbiter.await(
                count + " failed hook(s) in the metrics",
                () -> arbiter.problemCount(
                                arbiter.awaitLeader(), MemoryArbiter.GROUP, ProblemCode.HOOK_FAILED, "critical")
                        == count);
    }

    private void promote(String member) {
        arbiter.command(
                new AdminCommand.Promote(MemoryArbiter.GROUP, member, false, 0, "me@here", "rehearsal; echo $(id)"));
    }
}
