package org.haarbiter.agent.engine.mysql.prepare;

import java.util.stream.Stream;

/**
 * The applier threads that an adoption gives a server, so that it keeps up as a replica. They commit in the primary's
 * order. Stateless.
 */
final class ParallelApply {
    /**
     * An applier thread mostly waits for flushes, which concurrent commits share, so the number does not depend on the
     * CPUs. The column "replica lag" of {@code scripts/bench.sh overhead} shows the effect.
     */
    static final String THREADS = "16";

    private ParallelApply() {}

    static String variable(SqlServerState server) {
        return server.isMysql() ? "replica_parallel_workers" : "slave_parallel_threads";
    }

    /** True if the applier has the vendor's defaults, and more threads would keep the order of commits. */
    static boolean isNeeded(SqlServerState server) {
        String threads = server.variable(variable(server));
        if (server.hasConfiguredApplier() || server.hasOtherChannels()) {
            return false;
        }
        return server.isMysql()
                ? threads.equals("4") && server.isOn("replica_preserve_commit_order")
                : threads.equals("0")
                        && server.variable("slave_parallel_mode").equals("optimistic")
                        && usesOnlyDefaultDomain(server);
    }

    /**
     * MariaDB applies GTID domains in any order. If each server has its own, the writes of successive primaries could
     * overtake each other.
     */
    private static boolean usesOnlyDefaultDomain(SqlServerState server) {
        String gtids = server.variable("gtid_binlog_pos") + "," + server.variable("gtid_slave_pos");
        return server.variable("gtid_domain_id").equals("0")
                && Stream.of(gtids.split(",", -1)).allMatch(gtid -> gtid.isEmpty() || gtid.startsWith("0-"));
    }

    /** True if the server has its threads from the adoption, and not from an operator. */
    static boolean wasSetUp(SqlServerState server, SqlOriginals originals) {
        return originals.has(SqlOriginals.VARIABLE + variable(server))
                && server.variable(variable(server)).equals(THREADS);
    }

    static String configLine(SqlServerState server) {
        return variable(server) + "=" + THREADS;
    }
}
