package org.haarbiter.agent.engine.mysql.rebuild;

import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;

/**
 * Every transaction in binary logs that were reset. Their GTIDs were used before, so no comparison with the primary can
 * select them.
 *
 * @param format the engine's way to print and recognize transactions; its own selection is not used
 */
record ResetLogTransactions(ErrantTransactionExporter.Selection format, List<String> options, String key)
        implements ErrantTransactionExporter.Selection {
    /**
     * Selects all transactions of a MySQL or MariaDB server's logs.
     *
     * @param lastWrite the time of the last write to the logs. It distinguishes two resets, whose GTIDs may be equal
     */
    static ResetLogTransactions of(ReplicationProtocol kind, String lastWrite) {
        String key = "all from the reset of its binary log until " + lastWrite;
        if (kind == ReplicationProtocol.MYSQL) {
            return new ResetLogTransactions(new MysqlErrantTransactions(MysqlGtidSet.parse("")), List.of("-vv"), key);
        }
        MariadbGtidSet empty = MariadbGtidSet.parse("");
        return new ResetLogTransactions(
                new MariadbErrantTransactions(empty, empty, empty), List.of("-vv", "--gtid-strict-mode=0"), key);
    }

    @Override
    public String program() {
        return format.program();
    }

    @Override
    public @Nullable String previousGtids(List<String> lines) {
        return null;
    }

    @Override
    public boolean isDisjointFrom(String previousGtids) {
        return false;
    }

    @Override
    public @Nullable String parseGtid(String line) {
        return format.parseGtid(line);
    }

    @Override
    public String domain(String gtid) {
        return format.domain(gtid);
    }

    @Override
    public String verifiedPositions(ErrantTransactionExporter.Summary summary) {
        return summary.first().entrySet().stream()
                .map(first -> first.getValue() + ".." + summary.last().get(first.getKey()))
                .collect(Collectors.joining(",", "written after the log reset: ", ""));
    }
}
