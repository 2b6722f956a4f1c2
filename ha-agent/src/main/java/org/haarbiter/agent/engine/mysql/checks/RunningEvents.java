package org.haarbiter.agent.engine.mysql.checks;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Remembers which scheduled events run on the group's primary, so that a promotion starts no event that was dormant. A
 * replica must ask its source, because it gives every replicated event the same status. The result is kept in the state
 * directory. Changes nothing on any server. One thread calls {@link #refresh}; any thread may read.
 */
public final class RunningEvents {
    private static final Logger LOG = LoggerFactory.getLogger(RunningEvents.class);

    private static final String STATE_SQL = "SELECT @@global.read_only, @@global.event_scheduler;";

    /** The key of the scheduler itself. The keys of events contain a dot. */
    private static final String SCHEDULER = "scheduler";

    private static final Duration SOURCE_TIMEOUT = Duration.ofSeconds(2);

    private final LocalServer local;
    private final Path file;
    private volatile Map<String, Boolean> running = Map.of();
    private Map<String, Boolean> stored = Map.of();
    private @Nullable HostPort askedSource;

    /**
     * False once this server's own scheduler has been seen running, since when its events' states are the operator's.
     */
    private boolean inherited = true;

    /** Loads what an earlier agent process has seen. */
    public RunningEvents(LocalServer local) {
        this.local = local;
        this.file = local.settings().rebuild().stateDirectory().resolve("running-events");
        try {
            if (isManaged() && Files.exists(file)) {
                Map<String, Boolean> loaded = new TreeMap<>();
                Files.readAllLines(file)
                        .forEach(line -> loaded.put(line.replaceFirst("=.*", ""), line.endsWith("=true")));
                running = loaded;
                stored = loaded;
            }
        } catch (IOException e) {
            LOG.warn(
                    "cannot read {} ({}); no event is enabled until the primary has been seen again",
                    file,
                    ErrorText.of(e));
        }
    }

    /** The setting {@code server.manage-events}. Without it no event is known to run. */
    public boolean isManaged() {
        return local.settings().manageEvents();
    }

    /** True if the server is a replica. Before its adoption a replica may be writable. */
    public boolean hasSource() {
        Observation observation = local.monitor().last();
        return observation != null && observation.source() != null;
    }

    /** True if the primary's scheduler should run. */
    public boolean schedulerRuns() {
        return running.getOrDefault(SCHEDULER, false);
    }

    /** True if the event has been seen on the primary. The row begins with its schema and name. */
    boolean isKnown(QueryResult events, int row) {
        return running.containsKey(key(events, row));
    }

    /** True if the event ran when it was last seen on the primary. */
    boolean runs(QueryResult events, int row) {
        return running.getOrDefault(key(events, row), false);
    }

    private static String key(QueryResult events, int row) {
        return URLEncoder.encode(events.text(row, 0), StandardCharsets.UTF_8).replace(".", "%2E") + "."
                + URLEncoder.encode(events.text(row, 1), StandardCharsets.UTF_8);
    }

    /**
     * Reads the events of this server if it is the primary, and otherwise of its source, which may take 2 s beyond the
     * deadline.
     */
    void refresh(MysqlConnection session, Deadline deadline) throws MysqlException {
        Observation observation = local.monitor().last();
        if (!isManaged() || observation == null || observation.state() != ServerState.RUNNING) {
            return;
        }
        List<QueryResult> own = session.run(STATE_SQL + SqlAccounts.EVENTS_SQL, deadline);
        HostPort source = observation.source();
        if (source == null) {
            update(own, false);
        } else if (local.settings().replicationAccount().hasPassword()
                && (!own.get(1).isEmpty() || !source.equals(askedSource))) {
            Deadline sourceDeadline = Deadline.after(SOURCE_TIMEOUT);
            try (MysqlConnection remote =
                    local.openRemoteSession(source, local.settings().replication(), sourceDeadline)) {
                if (update(
                        remote.run(STATE_SQL + "CALL " + SqlAccounts.EVENTS_PROCEDURE + "()", sourceDeadline), true)) {
                    askedSource = source;
                }
            } catch (IOException | MysqlException e) {
                // The connectivity check reports a failed login, and EventScheduler the events that stay unknown.
                LOG.debug("reading the events of {}", source, e);
            }
        }
    }

    /** Returns false if the server is read-only, so that its events say nothing. */
    boolean update(List<QueryResult> results, boolean fromSource) {
        if (!results.get(0).text(0, 0).equals("0")) {
            return false;
        }
        // The agents themselves turn MariaDB's scheduler off during a switch.
        boolean schedulerIsOn = results.get(0).text(0, 1).equals("ON");
        inherited = fromSource || (inherited && !schedulerIsOn);
        boolean scheduler =
                schedulerIsOn || (local.dialect() == SqlDialect.MARIADB && local.isAdopted() && schedulerRuns());
        Map<String, Boolean> seen = new TreeMap<>(Map.of(SCHEDULER, scheduler));
        QueryResult events = results.get(1);
        for (int i = 0; i < events.size(); i++) {
            String status = events.text(i, 2);
            if (!status.endsWith("SIDE_DISABLED")) {
                // A former primary may still have an event enabled that was dormant on its predecessor.
                boolean dormant = inherited && !schedulerIsOn && isKnown(events, i) && !runs(events, i);
                seen.put(key(events, i), scheduler && status.equals("ENABLED") && !dormant);
            } else if (fromSource || isKnown(events, i)) {
                // A new primary may not have enabled its events yet.
                seen.put(key(events, i), runs(events, i));
            }
        }
        running = seen;
        if (!seen.equals(stored)) {
            try {
                DurableFiles.replace(
                        file,
                        seen.entrySet().stream()
                                .map(entry -> entry.getKey() + "=" + entry.getValue() + "\n")
                                .collect(Collectors.joining()));
                stored = seen;
            } catch (IOException e) {
                LOG.warn("cannot write {}: {}", file, ErrorText.of(e));
            }
        }
        return true;
    }
}
