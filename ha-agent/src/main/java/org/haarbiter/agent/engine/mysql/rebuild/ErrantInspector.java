package org.haarbiter.agent.engine.mysql.rebuild;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads a MySQL server's errant transactions from its binary logs, on its own thread. Thread-safe. */
public final class ErrantInspector implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ErrantInspector.class);

    /** Transactions of another channel look errant for a moment if the primary's report is older than this member's. */
    private static final long START_DELAY_MILLIS = 1_000;

    private static final long RETRY_MILLIS = 600_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final RebuildCoordinator rebuilds;
    private final Query<List<Path>> binaryLogs;
    private final ScheduledThreadPoolExecutor executor =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("errant-inspector"));
    private volatile ErrantInspection result = ErrantInspection.NONE;
    private @Nullable Future<?> scheduled;

    /**
     * Starts no thread until there is something to read.
     *
     * @param binaryLogs lists the server's binary logs, oldest first
     */
    public ErrantInspector(RebuildCoordinator rebuilds, Query<List<Path>> binaryLogs) {
        this.binaryLogs = binaryLogs;
        this.rebuilds = rebuilds;
        executor.setRemoveOnCancelPolicy(true);
    }

    /** Sets the transactions to read; empty for none. Does not block. */
    public synchronized void request(String gtids) {
        if (!gtids.equals(result.gtids())) {
            result = ErrantInspection.running(gtids);
            schedule(gtids, START_DELAY_MILLIS);
        }
    }

    /** The state of the latest request. */
    public ErrantInspection result() {
        return result;
    }

    private synchronized void schedule(String gtids, long delayMillis) {
        if (scheduled != null) {
            scheduled.cancel(false);
        }
        scheduled = gtids.isEmpty() || executor.isShutdown()
                ? null
                : executor.schedule(() -> onFinished(inspect(gtids)), delayMillis, TimeUnit.MILLISECONDS);
    }

    private synchronized void onFinished(ErrantInspection inspection) {
        if (inspection.gtids().equals(result.gtids())) {
            result = inspection;
            if (!inspection.failure().isEmpty()) {
                schedule(inspection.gtids(), RETRY_MILLIS);
            }
        }
    }

    private ErrantInspection inspect(String gtids) {
        Deadline deadline = Deadline.after(TIMEOUT);
        try {
            List<Path> logs;
            try (MysqlConnection session = rebuilds.local().openSession(deadline)) {
                logs = session.run(binaryLogs, deadline);
            }
            MysqlGtidSet wanted = MysqlGtidSet.parse(gtids);
            BinlogTextParser parser = new BinlogTextParser(wanted);
            rebuilds.exporter(new MysqlErrantTransactions(wanted))
                    .read(
                            logs,
                            List.of("--base64-output=DECODE-ROWS", "--include-gtids=" + wanted),
                            parser::onLine,
                            deadline);
            return parser.result();
        } catch (EngineException | MysqlException e) {
            LOG.warn("cannot read the errant transactions {}: {}", gtids, e.getMessage());
            return ErrantInspection.failed(gtids, String.valueOf(e.getMessage()));
        } catch (RuntimeException e) {
            // An automatic rebuild waits for a result.
            LOG.error("cannot read the errant transactions {}", gtids, e);
            return ErrantInspection.failed(gtids, "internal error in the agent: " + ErrorText.of(e));
        }
    }

    @Override
    public synchronized void close() {
        executor.shutdownNow();
    }
}
