package org.haarbiter.dns.server;

import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.haarbiter.time.Ticker;
import org.slf4j.Logger;

/** Logs the mistakes of other parties: for each kind one line in ten seconds, with the number of lines left out. Any thread. */
final class Warnings {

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

    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final class Told {
        long atNanos;
        long leftOut;
    }

    private final Logger log;
    private final Ticker ticker;
    private final Map<Kind, Told> told = new EnumMap<>(Kind.class);

    Warnings(Logger log, Ticker ticker) {
        this.log = log;
        this.ticker = ticker;
    }

    /** Logs the sentence, or only counts it; the sentence is built only if it is logged. */
    void warn(Kind kind, Supplier<String> sentence) {
        long leftOut = due(kind);
        if (leftOut >= 0) {
            log.warn("dns server: {}{}", sentence.get(), more(leftOut));
        }
    }

    /** Logs a defect of this program, with its stack. It is logged as rarely as other warnings, since a packet can trigger it. */
    void defect(String where, Throwable error) {
        long leftOut = due(Kind.DEFECT);
        if (leftOut >= 0) {
            log.error("dns server: {}: a defect{}", where, more(leftOut), error);
        }
    }

    private static String more(long leftOut) {
        return leftOut == 0 ? "" : " (" + leftOut + " more of this kind since the last line)";
    }

    /** The number of warnings left out since the last line; -1 if this warning is left out, too. */
    private long due(Kind kind) {
        long now = ticker.nanos();
        synchronized (told) {
            Told last = told.get(kind);
            if (last == null) {
                last = new Told();
                told.put(kind, last);
            } else if (now - last.atNanos < QUIET_NANOS) {
                last.leftOut++;
                return -1;
            }
            last.atNanos = now;
            long leftOut = last.leftOut;
            last.leftOut = 0;
            return leftOut;
        }
    }
}
