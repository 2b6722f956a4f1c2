package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import org.haarbiter.agent.process.SqlProcessLocator;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that a rebuilt server does not start, so that the rebuild fails and frees its slot. A process that stays
 * alive is never a failure, because the recovery of a large server can take hours. Not thread-safe.
 */
final class StartFailureDetector {
    private static final Logger LOG = LoggerFactory.getLogger(StartFailureDetector.class);

    /**
     * An ordinary restart shows a few exits: the old process, a wrapper's trial run, and the fork of
     * {@code --daemonize}.
     */
    private static final int MAX_EXITS = 10;

    /** Far above the restart delay of the packaged systemd units, which is 5 s at most. */
    private static final long NO_PROCESS_TIMEOUT_SECONDS = 120;

    private int pid = -1;
    private int exits;
    private long lastSeenNanos;

    StartFailureDetector(long nowNanos) {
        this.lastSeenNanos = nowNanos;
    }

    /** Looks up the server's process, and returns why its start has failed; null if it may still succeed. */
    @Nullable
    String check(SqlProcessLocator locator) {
        try {
            return update(locator.findByDataDirectory(), System.nanoTime());
        } catch (IOException e) {
            LOG.debug("cannot find the starting server's process: {}", ErrorText.of(e));
            return null;
        }
    }

    /** As {@link #check}, for the pid of the server's process at the given time; -1 if there is none. */
    @Nullable
    String update(int currentPid, long nowNanos) {
        if (pid > 0 && currentPid != pid) {
            exits++;
        }
        pid = currentPid;
        if (pid > 0) {
            lastSeenNanos = nowNanos;
        }
        if (exits >= MAX_EXITS) {
            return "its process has exited " + exits + " times";
        }
        return nowNanos - lastSeenNanos >= NO_PROCESS_TIMEOUT_SECONDS * 1_000_000_000L
                ? "no process has run for " + NO_PROCESS_TIMEOUT_SECONDS + " s"
                : null;
    }
}
