package org.haarbiter.agent.engine.mysql;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.words.DomainGtids;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers the changes that a MariaDB replica had received but not applied when its server ended. They are in the relay logs, and
 * the next START SLAVE drops them, though they were acknowledged. After an outage of all servers they may be all that is left of the
 * newest writes. So they are applied first, from the place in the logs where the server stopped. That works by files only, not by
 * GTIDs (as {@link MariadbDelay} says, too).
 *
 * <p>One command at a time; {@link #received} and {@link #lostMillis} from any thread.
 */
final class MariadbRelay {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbRelay.class);
    private static final String AIM = "applying what was received before the restart";
    private static final DomainGtids NOTHING = parse("");

    /** Relay logs larger than this are read only from where the applier stopped: reading a whole log takes too long. */
    private static final long SHORT_BYTES = 64 << 20;

    private static final int PAGE = 5_000;
    private static final int FIRST = 4;
    private static final int NO_SUCH_LOG = 1220;
    private static final Pattern LIST = Pattern.compile("\\d+-\\d+-\\d+");
    private static final Pattern NAME = Pattern.compile("(.*\\.)(\\d+)");

    private volatile String instance = "";
    private volatile DomainGtids received = NOTHING;
    private volatile boolean whole;

    /** The findings of one read through the relay logs. */
    private static final class Found {
        /** True if the logs connect to what the server has applied: nothing is missing before the rest. */
        private boolean joins;

        private DomainGtids beyond = NOTHING;
        private String file = "";
        private long position;
        private int logs;

        /** True if the current transaction is a single statement, which no COMMIT follows. */
        private boolean alone;

        /** True if the newest log holds only what the server writes into it at its start. */
        private boolean untouched;

        /** The unapplied transaction that has begun. The logs may hold only a part of the last one, which was never acknowledged. */
        private DomainGtids begun = NOTHING;

        private void saw(DomainGtids gtids, DomainGtids applied, String log, long at) {
            ended();
            if (applied.covers(gtids)) {
                joins = true;
                return;
            }
            if (beyond.isEmpty()) {
                // It is the next.
                joins |= applied.reaches(gtids.before()) && !applied.reaches(gtids);
                file = log;
                position = at;
            }
            begun = gtids;
        }

        private void ended() {
            beyond = beyond.plus(begun);
            begun = NOTHING;
        }
    }

    /** The changes in the relay logs that will be applied in this run of the server; empty if unknown. */
    Position received() {
        return received;
    }

    /** {@link org.haarbiter.words.Fitness#lostMillis} of this run of the server: 0 if the server was a replica and its logs are complete. */
    long lostMillis() {
        return whole ? 0 : -1;
    }

    /** Resets the state, because the server has a new process. */
    void restarted() {
        whole = false;
        received = NOTHING;
        instance = "";
    }

    /** Notes that the received changes are dropped now, since they can't be applied. */
    void dropped(DomainGtids applied) {
        if (!applied.covers(received)) {
            whole = false;
        }
        received = NOTHING;
    }

    /** True if the relay logs were already taken up in this run of the server. */
    boolean knows(String run) {
        return instance.equals(run);
    }

    /**
     * Starts applying the relay logs; called once for each run of the server. Does nothing if somebody has started replication already.
     *
     * @param run the server's current run
     * @param applied the position that the server has applied
     */
    void takeUp(MariadbEngine engine, String run, DomainGtids applied, long deadline) throws EngineException {
        Rows status = engine.run(AIM, "SHOW SLAVE STATUS", deadline).get(0);
        boolean applies =
                !status.isEmpty() && status.text(0, "Slave_SQL_Running").equals("Yes");
        if (!status.isEmpty()
                && status.text(0, "Slave_IO_Running").equals("No")
                // By files: begun by the agent before this one, or by a command that was answered too late.
                && (!applies || status.text(0, "Using_Gtid").equals("No"))
                && !status.text(0, "Master_Host").isEmpty()) {
            try {
                Found found = read(engine, status, applied, deadline);
                if (found.untouched && found.joins) {
                    if (!applies && !found.beyond.isEmpty()) {
                        start(engine, found.beyond, found.file, found.position, deadline);
                    }
                    received = found.beyond;
                    whole = true;
                }
            } catch (SqlProblem e) {
                if (e.kind() != SqlProblem.Kind.REFUSED) {
                    throw engine.failed(AIM, e);
                }
                // A log that ends in the middle of an event, for one.
                LOG.warn("{}: the relay logs can't be read ({})", AIM, e.getMessage());
            }
        }
        instance = run;
    }

    /**
     * Starts applying the relay logs of a running server whose applier somebody has stopped. The received position is known without
     * reading the logs.
     *
     * @param status the replication status
     */
    void goOn(MariadbEngine engine, String run, Rows status, long deadline) throws EngineException {
        DomainGtids all = parse(status.text(0, "Gtid_IO_Pos"));
        start(engine, all, status.text(0, "Relay_Log_File"), status.number(0, "Relay_Log_Pos", FIRST), deadline);
        received = all;
        instance = run;
    }

    private static void start(MariadbEngine engine, DomainGtids what, String file, long position, long deadline)
            throws EngineException {
        LOG.info("{}: {}", AIM, what);
        engine.run(
                AIM,
                "CHANGE MASTER TO MASTER_USE_GTID=no, RELAY_LOG_FILE=" + SqlEngine.quoted(file) + ", RELAY_LOG_POS="
                        + position + ";START SLAVE SQL_THREAD",
                deadline);
    }

    private static Found read(MariadbEngine engine, Rows status, DomainGtids applied, long deadline)
            throws EngineException, SqlProblem {
        Found found = new Found();
        String log = status.text(0, "Relay_Log_File");
        Matcher name = NAME.matcher(log);
        long from = status.number(0, "Relay_Log_Space", 0) <= SHORT_BYTES
                ? FIRST
                : status.number(0, "Relay_Log_Pos", FIRST);
        while (name.matches()) {
            try {
                found.untouched = read(engine, log, from, applied, found, deadline) && found.logs > 0;
            } catch (SqlProblem e) {
                if (e.code() == NO_SUCH_LOG && found.logs > 0) {
                    return found;
                }
                throw e;
            }
            found.logs++;
            from = FIRST;
            String next = Long.toString(Long.parseLong(name.group(2)) + 1);
            log = name.group(1) + "0".repeat(Math.max(0, name.group(2).length() - next.length())) + next;
            name = NAME.matcher(log);
        }
        return found;
    }

    /** Reads one relay log. Returns whether the log holds nothing but descriptions of its format. */
    private static boolean read(
            MariadbEngine engine, String log, long from, DomainGtids applied, Found found, long deadline)
            throws EngineException, SqlProblem {
        boolean bare = true;
        long next = from;
        while (true) {
            Rows events = engine.tryRun(
                            "SHOW RELAYLOG EVENTS IN " + SqlEngine.quoted(log) + " FROM " + next + " LIMIT " + PAGE,
                            deadline)
                    .get(0);
            if (events.isEmpty() && next == FIRST) {
                // Each log begins with a description: the server was killed while it dropped this one, and doesn't say
                // so.
                throw SqlProblem.refused(NO_SUCH_LOG, log + " is empty");
            }
            for (int i = 0; i < events.size(); i++) {
                String type = events.text(i, "Event_type");
                bare &= type.equals("Format_desc");
                if (type.startsWith("X") || (type.equals("Query") && ends(events.text(i, "Info"), found.alone))) {
                    found.ended();
                }
                if (type.equals("Gtid") || type.equals("Gtid_list")) {
                    Matcher gtids = LIST.matcher(events.text(i, "Info"));
                    DomainGtids all = NOTHING;
                    while (gtids.find()) {
                        all = all.plus(parse(gtids.group()));
                    }
                    if (type.equals("Gtid")) {
                        found.alone = !events.text(i, "Info").startsWith("BEGIN");
                        found.saw(all, applied, log, events.number(i, "Pos", 0));
                    } else {
                        found.joins |= applied.covers(all);
                    }
                }
            }
            long last = events.isEmpty() ? next : events.number(events.size() - 1, "Pos", next);
            if (events.size() < PAGE || last <= next) {
                return bare;
            }
            next = last;
        }
    }

    /** True if the statement ends its transaction. An InnoDB transaction ends with an event of its own. */
    private static boolean ends(String statement, boolean alone) {
        return alone || statement.endsWith("COMMIT") || statement.endsWith("ROLLBACK");
    }

    private static DomainGtids parse(String text) {
        return (DomainGtids) PositionKind.MARIADB_GTID.parse(text);
    }
}
