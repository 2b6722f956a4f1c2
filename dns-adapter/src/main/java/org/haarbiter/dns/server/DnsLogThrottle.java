package org.haarbiter.dns.server;

import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.haarbiter.common.time.Ticker;
import org.slf4j.Logger;

/** Logs the mistakes of other parties: for each kind one line in ten seconds, with the number of lines left out. Any thread. */
final class DnsLogThrottle {

    /** The kinds of mistakes, of other parties and of this server. */
    enum Kind {
        MALFORMED,
        REFUSED_TRANSFER,
        BAD_SIGNATURE,
        FAILED_TRANSFER,
        SEND_FAILURE,
        OVERLOAD,
        NOTIFY,
        DEFECT
    }

    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final class KindState {
        long lastLoggedNanos;
        long suppressed;
    }

    private final Logger log;
    private final Ticker ticker;
    private final Map<Kind, KindState> states = new EnumMap<>(Kind.class);

    DnsLogThrottle(Logger log, Ticker ticker) {
        this.log = log;
        this.ticker = ticker;
    }

    /** Logs the sentence, or only counts it; the sentence is built only if it is logged. */
    void warn(Kind kind, Supplier<String> message) {
        long suppressed = tryAcquire(kind);
        if (suppressed >= 0) {
            log.warn("dns server: {}{}", message.get(), suppressedSuffix(suppressed));
        }
    }

    /** Logs a defect of this program, with its stack. It is logged as rarely as other warnings, since a packet can trigger it. */
    void internalError(String context, Throwable error) {
        long suppressed = tryAcquire(Kind.DEFECT);
        if (suppressed >= 0) {
            log.error("dns server: {}: a defect{}", context, suppressedSuffix(suppressed), error);
        }
    }

    private static String suppressedSuffix(long suppressed) {
        return suppressed == 0 ? "" : " (" + suppressed + " more of this kind since the last line)";
    }

    /** The number of warnings left out since the last line; -1 if this warning is left out, too. */
    private long tryAcquire(Kind kind) {
        long now = ticker.nanos();
        synchronized (states) {
            KindState state = states.get(kind);
            if (state == null) {
                state = new KindState();
                states.put(kind, state);
            } else if (now - state.lastLoggedNanos < INTERVAL_NANOS) {
                state.suppressed++;
                return -1;
            }
            state.lastLoggedNanos = now;
            long suppressed = state.suppressed;
            state.suppressed = 0;
            return suppressed;
        }
    }
}
