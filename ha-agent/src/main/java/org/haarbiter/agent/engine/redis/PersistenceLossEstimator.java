package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.report.PriorPosition;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates how many writes a restart may have lost. An append-only file has all acknowledged writes only if it was
 * complete, which the restarted server cannot determine. The agent therefore records that while the server runs, and
 * persists it because a power failure restarts both.
 */
final class PersistenceLossEstimator {
    private static final Logger LOG = LoggerFactory.getLogger(PersistenceLossEstimator.class);

    /** The maximum loss with {@code everysec}: a slow fsync delays the next write by up to two seconds. */
    private static final long EVERY_SECOND_MILLIS = 2_000;

    /**
     * If a restarted server stays writable for longer than this, its data counts as accepted: an agent would have
     * fenced it sooner.
     */
    private static final long ACCEPTED_NANOS = 5_000_000_000L;

    private static final String NO_AOF = "no-aof";

    /**
     * The recorded state of one server process.
     *
     * @param lostMillis the loss at this process's start, as {@link org.haarbiter.agent.engine.ObservedData#lostMillis}
     * @param fsyncPolicy {@code appendfsync} while the append-only file is complete; otherwise {@link #NO_AOF}
     * @param caughtUp true if the server has replicated or been writable since its start, so the loss is repaired or
     *     accepted
     */
    private record State(String instance, long lostMillis, String fsyncPolicy, boolean caughtUp) {}

    private final StateFile file;
    private final AofRollbackDetector rollbackDetector;
    private volatile @Nullable State state;
    private @Nullable State saved;

    /**
     * The writable server process; {@code writableSinceNanos} is when it became writable, from {@link System#nanoTime}.
     */
    private String writableInstance = "";

    private long writableSinceNanos;

    private boolean saveUrgent;

    /** @param dataDirectory supplies the server's working directory; null while it is unknown */
    PersistenceLossEstimator(Path stateDirectory, Supplier<@Nullable Path> dataDirectory) {
        this.rollbackDetector = new AofRollbackDetector(stateDirectory, dataDirectory);
        this.file = new StateFile(stateDirectory, "persistence");
        this.state = read();
        this.saved = state;
    }

    private @Nullable State read() {
        try {
            StateFile.Values values = file.read();
            return values == null
                    ? null
                    : new State(
                            values.text("instance"),
                            values.number("lost-millis"),
                            values.text("fsync-policy"),
                            values.flag("caught-up"));
        } catch (IOException e) {
            // An unknown state is safe: at worst an operator has to decide.
            LOG.warn("cannot read {}, so the data loss from a server restart is unknown: {}", file, ErrorText.of(e));
            return null;
        }
    }

    /**
     * Processes a probe of the server.
     *
     * @param nanos the probe's time, from {@link System#nanoTime}
     * @return {@link org.haarbiter.agent.engine.ObservedData#lostMillis} of this server process
     */
    synchronized long update(String instance, ServerInfo info, @Nullable LiveSettings config, long nanos) {
        State before = state;
        boolean sameInstance = before != null && before.instance().equals(instance);
        if (info.loading() || config == null) {
            return before != null && sameInstance ? before.lostMillis() : -1;
        }
        long lostMillis = before == null ? -1 : sameInstance ? before.lostMillis() : estimateLoss(before, info);
        boolean wasAofComplete = before != null && !before.fsyncPolicy().equals(NO_AOF);
        boolean unflushed = config.noFsyncOnRewrite()
                && (info.persistence().saving() || info.persistence().aofRewriting());
        // While the AOF is rewritten after a full resync or after being enabled, the file on disk is stale.
        boolean aofComplete = info.persistence().aofEnabled()
                && !info.persistence().aofFailed()
                && !info.syncing()
                && !unflushed
                && (!info.persistence().aofRewriting() || wasAofComplete);
        boolean replicating = info.source() != null && info.link().up() && !info.syncing();
        boolean writable = !info.rejectsWrites() && !config.isDrained();
        String nowWritable = writable ? instance : "";
        if (!nowWritable.equals(writableInstance)) {
            writableInstance = nowWritable;
            writableSinceNanos = nanos;
        }
        boolean accepted = writable && nanos - writableSinceNanos > ACCEPTED_NANOS;
        boolean caughtUp = (before != null && sameInstance && before.caughtUp()) || replicating || accepted;
        rollbackDetector.observe(instance, info, aofComplete ? config.appendFsync() : null, caughtUp, nanos);
        if (rollbackDetector.prior(instance).rolledBack()) {
            lostMillis = -1;
        }
        State current = new State(instance, lostMillis, aofComplete ? config.appendFsync() : NO_AOF, caughtUp);
        if (!current.equals(before)) {
            state = current;
        }
        saveUrgent |= wasAofComplete && !aofComplete;
        return lostMillis;
    }

    /** The position of this server process's data before its start; see {@link AofRollbackDetector}. */
    PriorPosition prior(String instance) {
        return rollbackDetector.prior(instance);
    }

    /**
     * True if the saved state has come to overstate durability since the last call. It must then be saved soon, before
     * a power failure.
     */
    synchronized boolean pollSaveUrgent() {
        boolean wasUrgent = saveUrgent;
        saveUrgent = false;
        return wasUrgent;
    }

    /**
     * The time span of writes lost in a restart. If the server restarted again before it caught up, both restarts
     * count.
     */
    private static long estimateLoss(State before, ServerInfo restarted) {
        long earlier = before.caughtUp() ? 0 : before.lostMillis();
        long latest = estimateLoss(before.fsyncPolicy(), restarted);
        return earlier < 0 || latest < 0 ? -1 : earlier + latest;
    }

    private static long estimateLoss(String fsyncPolicy, ServerInfo restarted) {
        // If no data was loaded, none was persisted, regardless of the settings. Commands that failed during loading
        // are lost too.
        if (!restarted.persistence().aofEnabled()
                || restarted.memory().keys() == 0
                || restarted.link().failedCommands() > 0) {
            return -1;
        }
        return switch (fsyncPolicy) {
            case "always" -> 0;
            case "everysec" -> EVERY_SECOND_MILLIS;
            default -> -1;
        };
    }

    /** Saves the state if it has changed. May block on the disk. */
    void save() {
        rollbackDetector.save();
        State current = state;
        if (current == null || current.equals(saved)) {
            return;
        }
        try {
            file.write(Map.of(
                    "instance",
                    current.instance(),
                    "lost-millis",
                    current.lostMillis(),
                    "fsync-policy",
                    current.fsyncPolicy(),
                    "caught-up",
                    current.caughtUp()));
            saved = current;
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}, so the data loss from a server restart will be unknown: {}",
                    file,
                    ErrorText.of(e));
        }
    }
}
