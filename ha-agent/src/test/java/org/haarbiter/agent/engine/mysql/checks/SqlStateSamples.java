package org.haarbiter.agent.engine.mysql.checks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.daemon.DaemonStateSamples;
import org.haarbiter.agent.daemon.SqlEngineSettings;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.mariadb.PrivilegedWriteGuard;
import org.haarbiter.agent.engine.mysql.mariadb.ServerIdReplacer;
import org.haarbiter.agent.engine.mysql.mariadb.UnackedCommitTracker;
import org.haarbiter.agent.engine.mysql.replication.CancelledCommitTracker;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.formats.StateSample;
import org.haarbiter.agent.formats.StateSample.Growth;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.time.Deadline;

/** The files of the SQL engines' checks and workarounds. */
public final class SqlStateSamples {
    private static final QueryResult EVENTS =
            rows(List.of(List.of("shop.eu", "purge carts", "ENABLED"), List.of("shop", "archive", "DISABLED")));

    private SqlStateSamples() {}

    public static List<StateSample> all() {
        return List.of(
                new StateSample(
                        "running-events",
                        Growth.KEYS,
                        directory -> new RunningEvents(server(directory))
                                .update(List.of(rows(List.of(List.of("0", "ON"))), EVENTS), true),
                        directory -> {
                            RunningEvents events = new RunningEvents(server(directory));
                            assertThat(List.of(
                                            events.schedulerRuns(),
                                            events.runs(EVENTS, 0),
                                            events.isKnown(EVENTS, 1),
                                            events.runs(EVENTS, 1)))
                                    .containsExactly(true, true, true, false);
                        }),
                new StateSample(
                        "cancelled-commits",
                        Growth.KEYS,
                        directory -> new CancelledCommitTracker(directory, ReplicationProtocol.MARIADB)
                                .update(1, () -> MariadbGtidSet.parse("0-11-500"), true, true),
                        directory -> assertThat(new CancelledCommitTracker(directory, ReplicationProtocol.MARIADB)
                                        .recorded()
                                        .upTo())
                                .isEqualTo("0-11-500")),
                new StateSample(
                        "unacked-commits",
                        Growth.KEYS,
                        directory -> {
                            UnackedCommitTracker tracker = new UnackedCommitTracker(directory);
                            tracker.update("binlog.000007", 4711, () -> MariadbGtidSet.parse("0-11-500"), true, true);
                            tracker.store();
                        },
                        directory -> {
                            UnackedCommitTracker tracker = new UnackedCommitTracker(directory);
                            tracker.verify(
                                    new UnackedCommitTracker.Boundary("binlog.000007", 4711, "0-11-500")::equals);
                            assertThat(tracker.position()).isEqualTo("0-11-500");
                        }),
                new StateSample(
                        "server-id",
                        Growth.KEYS,
                        directory -> {
                            ServerIdReplacer replacer = new ServerIdReplacer(directory, "ha_agent");
                            replacer.onWriter("crashed", "11");
                            replacer.onWriter(StateSample.INSTANCE, replacer.writerId("restarted", "11", false));
                            replacer.store();
                        },
                        directory -> assertThat(new ServerIdReplacer(directory, "ha_agent"))
                                .extracting(
                                        "replacement.configuredId",
                                        "replacement.id",
                                        "replacement.appliedInstance",
                                        "writer.instance",
                                        "writer.id",
                                        "changingInstance")
                                .containsExactly("11", "1141620974", "", StateSample.INSTANCE, "1141620974", "")),
                new StateSample(
                        "read-only-sessions",
                        Growth.KEYS,
                        // It writes the file before its first statement, which fails without a server.
                        directory -> assertThatThrownBy(
                                        () -> guard(directory).block(StateSample.INSTANCE, Deadline.now()))
                                .isInstanceOf(EngineException.class),
                        directory -> assertThat(guard(directory))
                                .extracting("block.instance", "block.endId")
                                .containsExactly(StateSample.INSTANCE, Long.MAX_VALUE)));
    }

    private static PrivilegedWriteGuard guard(Path directory) throws IOException {
        LocalServer server = server(directory);
        return new PrivilegedWriteGuard(
                new CommandRunner(server), server.settings(), new PrivilegedSessions(server.settings()));
    }

    private static LocalServer server(Path directory) throws IOException {
        MysqlSettings settings =
                ((SqlEngineSettings) DaemonStateSamples.settings(directory).server()).settings();
        return new LocalServer(settings, SqlDialect.MARIADB, new UnusedProbe());
    }

    private static QueryResult rows(List<List<String>> rows) {
        QueryResult result = new QueryResult();
        rows.forEach(row -> result.addRow(new ArrayList<>(row)));
        return result;
    }

    private static final class UnusedProbe implements ServerProbe<ServerProcess> {
        @Override
        public WatchedProcess process(ServerProcess server) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void send() {}

        @Override
        public Observation read(long deadlineNanos) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void disconnect() {}

        @Override
        public void recheckProcess() {}

        @Override
        public long sourceLastSeenMillis(Observation last) {
            return -1;
        }
    }
}
