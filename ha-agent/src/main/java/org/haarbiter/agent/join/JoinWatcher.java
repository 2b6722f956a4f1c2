package org.haarbiter.agent.join;

import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.join.JoinProgress;
import org.haarbiter.common.join.JoinProgress.State;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;

/** Shows the progress of a new member until it is a replica. Stateless. */
final class JoinWatcher {
    private static final Duration POLL = Duration.ofMillis(500);
    private static final Duration BLOCKED_LIMIT = Duration.ofSeconds(30);
    private static final Duration UNCHANGED_LIMIT = Duration.ofMinutes(10);

    /** Most obstacles end without an operator, such as the wait for a certificate, so their advice is held back. */
    private static final Duration BLOCKED_GRACE = Duration.ofSeconds(15);

    /** A copy reports twice a second, and may take hours. */
    private static final Duration COUNTER_INTERVAL = Duration.ofSeconds(5);

    private static final int TIMEOUT_MILLIS = 5_000;
    private static final int MAX_RESPONSE_BYTES = 8_192;

    private JoinWatcher() {}

    /** Watches the agent with this metrics address. */
    static void watch(String group, HostPort metrics, Consumer<String> out) throws JoinException {
        watch(group, () -> fetch(metrics), () -> LockSupport.parkNanos(POLL.toNanos()), out);
    }

    /**
     * Returns once the member is a replica, and throws once its progress has stopped.
     *
     * @param pause waits between two polls; time is counted in polls
     */
    static void watch(String group, Supplier<JoinProgress> agent, Runnable pause, Consumer<String> out)
            throws JoinException {
        JoinProgress last = null;
        String printed = "";
        Duration unchanged = Duration.ZERO;
        Duration sincePrinted = Duration.ZERO;
        while (true) {
            JoinProgress progress = agent.get();
            String message = progress.message();
            if (progress.state() == State.DONE) {
                out.accept("Joined the group " + group + ". " + message);
                return;
            }
            unchanged = progress.equals(last) ? unchanged.plus(POLL) : Duration.ZERO;
            last = progress;
            boolean sameStep =
                    message.replaceAll("\\d+( of \\d+)? MB", "").equals(printed.replaceAll("\\d+( of \\d+)? MB", ""));
            boolean passing = progress.state() == State.BLOCKED && unchanged.compareTo(BLOCKED_GRACE) < 0;
            if (!passing
                    && (!sameStep || (!message.equals(printed) && sincePrinted.compareTo(COUNTER_INTERVAL) >= 0))) {
                out.accept("  " + message);
                printed = message;
                sincePrinted = Duration.ZERO;
            }
            if (unchanged.compareTo(progress.state() == State.BLOCKED ? BLOCKED_LIMIT : UNCHANGED_LIMIT) >= 0) {
                throw new JoinException(
                        message + " The agent keeps running, and continues once that is resolved. See 'hactl check "
                                + group + "' and 'hactl why " + group + "'.");
            }
            pause.run();
            sincePrinted = sincePrinted.plus(POLL);
        }
    }

    private static JoinProgress fetch(HostPort metrics) {
        try {
            URLConnection connection =
                    URI.create("http://" + metrics + JoinProgress.PATH).toURL().openConnection(Proxy.NO_PROXY);
            connection.setConnectTimeout(TIMEOUT_MILLIS);
            connection.setReadTimeout(TIMEOUT_MILLIS);
            try (InputStream in = connection.getInputStream()) {
                // The server's user controls this text, and root's terminal shows it.
                return JoinProgress.parse(TextSanitizer.sanitize(
                        new String(in.readNBytes(MAX_RESPONSE_BYTES), StandardCharsets.UTF_8).strip()));
            }
        } catch (IOException | IllegalArgumentException e) {
            return new JoinProgress(
                    State.BLOCKED, "The agent does not respond at " + metrics + " (" + ErrorText.of(e) + ").");
        }
    }
}
