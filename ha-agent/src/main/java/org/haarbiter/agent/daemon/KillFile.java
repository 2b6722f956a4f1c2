package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.ServerKill;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The latest kills of the server, for the masters' audit log. They are persisted, because the stop hook and the watchdog have no
 * connection to a master, and leave the report to the next agent. Thread-safe.
 */
final class KillFile {
    private static final Logger LOG = LoggerFactory.getLogger(KillFile.class);
    private static final int WRITE_TIMEOUT_MILLIS = 1_000;

    private final StateFile file;
    private final Object writeLock = new Object();
    private volatile List<ServerKill> kills = List.of();
    private volatile @Nullable Thread writer;
    private boolean loaded;

    /** Does not access the disk. */
    KillFile(Path directory) {
        this.file = new StateFile(directory, "server-kills");
    }

    /** Adds the kills of earlier processes, once. */
    void load() {
        synchronized (writeLock) {
            if (loaded) {
                return;
            }
            loaded = true;
            List<ServerKill> stored = new ArrayList<>();
            try {
                StateFile.Values values = file.read();
                if (values != null) {
                    values.byName()
                            .forEach(
                                    (time, reason) -> stored.add(new ServerKill(Long.parseUnsignedLong(time), reason)));
                }
            } catch (IOException | NumberFormatException e) {
                LOG.warn("cannot read {}, so earlier kills of the server are not reported: {}", file, e.toString());
            }
            synchronized (this) {
                List<ServerKill> newer = kills;
                kills = List.of();
                stored.forEach(this::append);
                newer.forEach(this::append);
            }
        }
    }

    /** The latest kills, oldest first. */
    List<ServerKill> kills() {
        return kills;
    }

    /** Records a kill, and persists it in the background: a hung disk must not block a fence. */
    void record(long atMillis, String reason) {
        append(new ServerKill(atMillis, reason));
        Thread thread = DaemonThreads.create("agent-kill-file", this::write);
        writer = thread;
        thread.start();
    }

    private synchronized void append(ServerKill kill) {
        List<ServerKill> all = new ArrayList<>(kills);
        long afterMillis = all.isEmpty() ? 0 : all.get(all.size() - 1).atMillis();
        all.add(new ServerKill(Math.max(kill.atMillis(), afterMillis + 1), kill.reason()));
        kills = List.copyOf(all.subList(Math.max(0, all.size() - ServerKill.MAX_REPORTED), all.size()));
    }

    private void write() {
        synchronized (writeLock) {
            load();
            Map<String, String> values = new TreeMap<>();
            kills.forEach(kill -> values.put(Long.toString(kill.atMillis()), kill.reason()));
            try {
                file.write(values);
            } catch (IOException e) {
                LOG.warn("cannot write {}, so the next agent will not report the kill: {}", file, e.toString());
            }
        }
    }

    /** Waits up to a second until the latest kill is persisted. */
    void awaitWritten() {
        Thread thread = writer;
        if (thread != null) {
            DaemonThreads.join(thread, WRITE_TIMEOUT_MILLIS);
        }
    }
}
