package org.haarbiter.agent.state;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.report.KillReason;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The latest kills of the server, for the masters' audit log. They are persisted, because the stop hook and the
 * watchdog have no connection to a master, and leave the report to the next agent. Thread-safe.
 */
public final class KillFile {
    private static final Logger LOG = LoggerFactory.getLogger(KillFile.class);
    private static final int WRITE_TIMEOUT_MILLIS = 1_000;

    private final StateFile file;
    private final Object writeLock = new Object();
    private volatile List<ServerKill> kills = List.of();
    private volatile @Nullable Thread writer;
    /** Guarded by {@link #writeLock}. */
    private boolean unreadable;
    /** Guarded by this. */
    private final List<ServerKill> unwritten = new ArrayList<>();

    /** Does not access the disk. */
    public KillFile(Path directory) {
        this.file = new StateFile(directory, "server-kills");
    }

    /** Reads the file, to which other processes may have added. */
    public void load() {
        synchronized (writeLock) {
            List<ServerKill> stored = new ArrayList<>();
            try {
                StateFile.Values values = file.read();
                if (values != null) {
                    values.byName().forEach((time, text) -> stored.add(parse(time, text)));
                }
            } catch (IOException | IllegalArgumentException e) {
                if (!unreadable) {
                    LOG.warn(
                            "cannot read {}, so earlier kills of the server are not reported: {}",
                            file,
                            ErrorText.of(e));
                }
                unreadable = true;
                return;
            }
            synchronized (this) {
                List<ServerKill> all = List.of();
                stored.addAll(unwritten);
                for (ServerKill kill : stored) {
                    all = append(all, kill);
                }
                kills = all;
            }
        }
    }

    /** The text is the reason, a space and the detail. */
    private static ServerKill parse(String time, String text) {
        String[] words = text.split(" ", 2);
        return new ServerKill(
                Long.parseUnsignedLong(time), KillReason.valueOf(words[0]), words.length > 1 ? words[1] : "");
    }

    /** Forgets all kills, so that they are not logged again after another adoption. */
    public void delete() throws IOException {
        synchronized (writeLock) {
            file.delete();
            synchronized (this) {
                unwritten.clear();
                kills = List.of();
            }
        }
    }

    /** The latest kills, oldest first. */
    public List<ServerKill> kills() {
        return kills;
    }

    /** Records a kill, and persists it in the background: a hung disk must not block a fence. */
    public void record(long atMillis, KillReason reason, String detail) {
        synchronized (this) {
            kills = append(kills, new ServerKill(atMillis, reason, detail));
            unwritten.add(kills.getLast());
            if (unwritten.size() > ServerKill.MAX_REPORTED) {
                unwritten.remove(0);
            }
        }
        Thread thread = DaemonThreads.create("agent-kill-file", this::write);
        writer = thread;
        thread.start();
    }

    private static List<ServerKill> append(List<ServerKill> kills, ServerKill kill) {
        List<ServerKill> all = new ArrayList<>(kills);
        long afterMillis = all.isEmpty() ? 0 : all.getLast().atMillis();
        all.add(new ServerKill(Math.max(kill.atMillis(), afterMillis + 1), kill.reason(), kill.detail()));
        return List.copyOf(all.subList(Math.max(0, all.size() - ServerKill.MAX_REPORTED), all.size()));
    }

    private void write() {
        synchronized (writeLock) {
            load();
            Map<String, String> values = new TreeMap<>();
            List<ServerKill> written;
            synchronized (this) {
                kills.forEach(kill -> values.put(Long.toString(kill.atMillis()), kill.reason() + " " + kill.detail()));
                written = List.copyOf(unwritten);
            }
            try {
                file.write(values);
                synchronized (this) {
                    unwritten.removeAll(written);
                }
            } catch (IOException e) {
                LOG.warn("cannot write {}, so the next agent will not report the kill: {}", file, ErrorText.of(e));
            }
        }
    }

    /** Waits up to a second until the latest kill is persisted. */
    public void awaitWritten() {
        Thread thread = writer;
        if (thread != null) {
            DaemonThreads.join(thread, WRITE_TIMEOUT_MILLIS);
        }
    }
}
