package org.haarbiter.agent.engine.mysql.rebuild;

import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.jspecify.annotations.Nullable;

/** A set of GTIDs in MySQL's binary logs, as {@code mysqlbinlog} prints them. */
public record MysqlErrantTransactions(MysqlGtidSet gtids) implements ErrantTransactionExporter.Selection {
    private static final String GTID_NEXT_PREFIX = "SET @@SESSION.GTID_NEXT= '";
    private static final String GTID_NEXT_AUTOMATIC = GTID_NEXT_PREFIX + "AUTOMATIC'";

    @Override
    public String program() {
        return "mysqlbinlog";
    }

    @Override
    public List<String> options() {
        return List.of("-vv", "--include-gtids=" + gtids);
    }

    @Override
    public String key() {
        return gtids.toString();
    }

    @Override
    public @Nullable String previousGtids(List<String> lines) {
        StringBuilder set = null;
        for (String line : lines) {
            if (line.contains("Previous-GTIDs")) {
                set = new StringBuilder();
            } else if (set != null) {
                if (!line.startsWith("# ") || line.startsWith("# at ")) {
                    break;
                }
                set.append(line.contains("[empty]") ? "" : line.substring(2));
            }
        }
        return set == null ? null : set.toString();
    }

    @Override
    public boolean isDisjointFrom(String previousGtids) {
        return gtids.minus(MysqlGtidSet.parse(previousGtids)).equals(gtids);
    }

    /**
     * {@code gtid_purged} is no substitute: a restart adds a GTID of {@link #mayBeInEarlierLog} to it, although its log
     * exists.
     */
    @Override
    public void requireNotPurged(String previousGtids) throws EngineException {
        MysqlGtidSet purged = gtids.intersect(MysqlGtidSet.parse(previousGtids));
        if (!purged.isEmpty()) {
            throw new EngineException(
                    "exporting the errant transactions " + gtids + ": " + purged + " were purged from the binary logs");
        }
    }

    /**
     * A rotation does not wait for an {@code XA COMMIT}, whose GTID is then missing from the next log's header (seen on
     * MySQL 9.7.4).
     */
    @Override
    public boolean mayBeInEarlierLog(ErrantTransactionExporter.Summary summary) {
        return summary.transactions() < gtids.transactions();
    }

    @Override
    public @Nullable String parseGtid(String line) {
        return line.startsWith(GTID_NEXT_PREFIX) && !line.startsWith(GTID_NEXT_AUTOMATIC)
                ? line.substring(GTID_NEXT_PREFIX.length(), line.indexOf('\'', GTID_NEXT_PREFIX.length()))
                : null;
    }

    @Override
    public String domain(String gtid) {
        return gtid.substring(0, gtid.lastIndexOf(':'));
    }

    @Override
    public String verifiedPositions(ErrantTransactionExporter.Summary summary) throws EngineException {
        if (summary.transactions() < gtids.transactions()) {
            throw new EngineException("exporting the errant transactions " + gtids + ": only " + summary.transactions()
                    + " of " + gtids.transactions() + " are in the binary logs");
        }
        return gtids.toString();
    }
}
