package org.haarbiter.agent.engine.mysql;

import java.util.List;
import java.util.stream.Collectors;
import org.haarbiter.words.DomainGtids;
import org.haarbiter.words.GtidSet;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/**
 * Every transaction in binary logs that were reset. Their GTIDs were used before, so no comparison with the primary can select them.
 *
 * @param format the engine's way to print and recognize transactions; its own selection is not used
 */
record ResetLogTransactions(SurplusFile.Contents format, List<String> options, String key)
        implements SurplusFile.Contents {
    /**
     * Selects all transactions of a MySQL or MariaDB server's logs.
     *
     * @param lastWrite the time of the last write to the logs. It distinguishes two resets, whose GTIDs may be equal
     */
    static ResetLogTransactions of(PositionKind kind, String lastWrite) {
        String key = "all from the reset of its binary log until " + lastWrite;
        if (kind == PositionKind.MYSQL_GTID) {
            return new ResetLogTransactions(
                    new MysqlSurplus((GtidSet) kind.parse("")), List.of("--no-defaults", "-vv"), key);
        }
        DomainGtids none = (DomainGtids) kind.parse("");
        return new ResetLogTransactions(
                new MariadbSurplus(none, none, none), List.of("--no-defaults", "-vv", "--gtid-strict-mode=0"), key);
    }

    @Override
    public String program() {
        return format.program();
    }

    @Override
    public @Nullable String before(List<String> lines) {
        return null;
    }

    @Override
    public boolean noneIn(String before) {
        return false;
    }

    @Override
    public @Nullable String gtid(String line) {
        return format.gtid(line);
    }

    @Override
    public String domain(String gtid) {
        return format.domain(gtid);
    }

    @Override
    public String positions(SurplusFile.Found found) {
        return found.first().entrySet().stream()
                .map(first -> first.getValue() + ".." + found.last().get(first.getKey()))
                .collect(Collectors.joining(",", "written after the log reset: ", ""));
    }
}
