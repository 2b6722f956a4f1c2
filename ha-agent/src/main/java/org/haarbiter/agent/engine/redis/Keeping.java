package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.disk.Durable;
import org.haarbiter.words.PriorPosition;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates the writes that a restart can have cost the server. An append-only file holds all acknowledged writes only if it was
 * written to the end, which the restarted server can't tell. So the agent notes that while the server runs, in a file, since a power
 * cut restarts both.
 */
final class Keeping {
    private static final Logger LOG = LoggerFactory.getLogger(Keeping.class);

    /** The most time lost with {@code everysec}: a slow flush holds the next write back for up to two seconds. */
    private static final long EVERY_SECOND_MILLIS = 2_000;

    /** A restarted server that is open for longer than this counts as accepted as it is: an agent would have closed it sooner. */
    private static final long ACCEPTED_NANOS = 5_000_000_000L;

    private static final String NOTHING = "nothing";

    /**
     * The note about one run of the server.
     *
     * @param lostMillis the cost of this run's start, as {@link org.haarbiter.words.Fitness#lostMillis}
     * @param keeps {@code appendfsync}, while the append-only file holds everything; else {@link #NOTHING}
     * @param caughtUp true if the server has followed a source or taken writes since its start: the loss is made good, or accepted
     */
    private record Note(String instance, long lostMillis, String keeps, boolean caughtUp) {}

    private final Path directory;
    private final Path file;
    private final AofRollbackDetector rollbacks;
    private volatile @Nullable Note note;
    private @Nullable Note saved;

    /** The run of the server that takes writes, and since when: {@link System#nanoTime}. */
    private String open = "";

    private long openNanos;

    private boolean urgent;

    /** @param dataDirectory supplies the server's working directory; null while it is unknown */
    Keeping(Path stateDirectory, Supplier<@Nullable Path> dataDirectory) {
        this.rollbacks = new AofRollbackDetector(stateDirectory, dataDirectory);
        this.directory = stateDirectory;
        this.file = stateDirectory.resolve("persistence");
        this.note = read();
        this.saved = note;
    }

    private @Nullable Note read() {
        try {
            List<String> lines = Files.readAllLines(file, StandardCharsets.UTF_8);
            return lines.size() == 4
                    ? new Note(
                            lines.get(0),
                            Long.parseLong(lines.get(1)),
                            lines.get(2),
                            Boolean.parseBoolean(lines.get(3)))
                    : null;
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException | NumberFormatException e) {
            // Not knowing is safe: then a person may be asked.
            LOG.warn("{} can't be read, so it isn't known what a restart costs the server: {}", file, e.toString());
            return null;
        }
    }

    /**
     * Takes in a probe of the server.
     *
     * @param nanos the probe's time, by {@link System#nanoTime}
     * @return {@link org.haarbiter.words.Fitness#lostMillis} of this run of the server
     */
    synchronized long saw(String instance, ServerInfo info, @Nullable LiveSettings live, long nanos) {
        Note before = note;
        boolean same = before != null && before.instance().equals(instance);
        if (info.loading() || live == null) {
            return before != null && same ? before.lostMillis() : -1;
        }
        long lost = before == null ? -1 : same ? before.lostMillis() : lost(before, info);
        boolean wholeBefore = before != null && !before.keeps().equals(NOTHING);
        boolean unflushed =
                live.flushesLater() && (info.files().saving() || info.files().rewritesLog());
        // While the file is written anew after a copy, or since it was switched on, the one on the disk is an old one.
        boolean whole = info.files().logEnabled()
                && !info.files().logFailed()
                && !info.syncing()
                && !unflushed
                && (!info.files().rewritesLog() || wholeBefore);
        boolean follows = info.source() != null && info.link().up() && !info.syncing();
        String opened = info.closed() ? "" : instance;
        if (!opened.equals(open)) {
            open = opened;
            openNanos = nanos;
        }
        boolean accepted = !info.closed() && nanos - openNanos > ACCEPTED_NANOS;
        boolean caughtUp = (before != null && same && before.caughtUp()) || follows || accepted;
        rollbacks.observe(instance, info, whole ? live.flushes() : null, caughtUp, nanos);
        if (rollbacks.prior(instance).rolledBack()) {
            lost = -1;
        }
        Note now = new Note(instance, lost, whole ? live.flushes() : NOTHING, caughtUp);
        if (!now.equals(before)) {
            note = now;
        }
        urgent |= wholeBefore && !whole;
        return lost;
    }

    /** The position of this server process's data before its start; see {@link AofRollbackDetector}. */
    PriorPosition prior(String instance) {
        return rollbacks.prior(instance);
    }

    /** True if the saved note has come to promise too much since the last call. It must be saved soon: a power cut may be next. */
    synchronized boolean mustBeSaved() {
        boolean was = urgent;
        urgent = false;
        return was;
    }

    /** The time that a restart has cost. If the server was restarted again before it had caught up, both restarts count. */
    private static long lost(Note before, ServerInfo restarted) {
        long already = before.caughtUp() ? 0 : before.lostMillis();
        long now = lost(before.keeps(), restarted);
        return already < 0 || now < 0 ? -1 : already + now;
    }

    private static long lost(String kept, ServerInfo restarted) {
        // Where nothing was there to be read, nothing was kept, whatever the settings say.
        // What failed while the file was read isn't there either.
        if (!restarted.files().logEnabled()
                || restarted.memory().keys() == 0
                || restarted.link().failedChanges() > 0) {
            return -1;
        }
        return switch (kept) {
            case "always" -> 0;
            case "everysec" -> EVERY_SECOND_MILLIS;
            default -> -1;
        };
    }

    /** Saves the note if it has changed. Call it on a thread that may wait for the disk. */
    void save() {
        rollbacks.save();
        Note now = note;
        if (now == null || now.equals(saved)) {
            return;
        }
        try {
            Files.createDirectories(directory);
            Durable.replace(
                    file, now.instance() + "\n" + now.lostMillis() + "\n" + now.keeps() + "\n" + now.caughtUp() + "\n");
            saved = now;
        } catch (IOException e) {
            LOG.warn(
                    "{} can't be written, so it won't be known what a restart costs the server: {}",
                    file,
                    e.toString());
        }
    }
}
