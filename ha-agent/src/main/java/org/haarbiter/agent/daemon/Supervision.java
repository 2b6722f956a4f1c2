package org.haarbiter.agent.daemon;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Guard;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One agent's side of its {@link ServiceUnit}: what it tells the service manager, and how its server is guarded. Any thread.
 */
public final class Supervision {
    private static final Logger LOG = LoggerFactory.getLogger(Supervision.class);

    /**
     * The time from the watchdog's verdict until the server is fenced, in ms. It covers a kill, a Java start, a login and a fence, on a
     * busy machine.
     */
    static final int HOOK_MILLIS = 1_000;

    private final ServiceUnit unit;
    private final Timing timing;
    private final Consumer<String> status;
    private final AtomicBoolean turned = new AtomicBoolean();
    private volatile long turnedNanos;
    private volatile ServiceUnit.@Nullable Hook said;

    /** The status goes to whoever speaks for the whole process. */
    Supervision(ServiceUnit unit, Timing timing, Consumer<String> status) {
        this.unit = unit;
        this.timing = timing;
        this.status = status;
    }

    /** The supervision of an agent without a service manager. */
    public static Supervision none() {
        return new Supervision(ServiceUnit.none(), Timing.Profile.NORMAL.timing(), sentence -> {});
    }

    /** Reports the agent's status in one sentence, which is made only if there is a service manager. */
    void status(Supplier<String> sentence) {
        if (unit.supervisor().present()) {
            status.accept(sentence.get());
        }
    }

    /** Notes that the agent's loop has done its work. */
    void turned(long nowNanos) {
        turnedNanos = nowNanos;
        turned.set(true);
        unit.supervisor().turned(nowNanos);
    }

    /** True if the loop has done its work since this was last asked. */
    boolean hasTurned() {
        return turned.getAndSet(false);
    }

    /** The time when the next {@link #turned} is needed; {@link Long#MAX_VALUE} if none is, or if it is overdue. */
    long dueNanos(long nowNanos) {
        long feed = unit.supervisor().dueNanos(nowNanos);
        // Another agent of this process may have fed the watchdog. This one must show its own life as well.
        long own = turnedNanos + TimeUnit.MILLISECONDS.toNanos(unit.supervisor().watchdogMillis()) / 2;
        return own - nowNanos > 0 ? Math.min(feed, own) : feed;
    }

    /** The guard of the server, as far as there is evidence of it. Logs it when it has changed. */
    Guard guard() {
        ServiceUnit.Hook hook = unit.hook();
        if (hook == null) {
            return Guard.NONE;
        }
        long watchdogMillis = unit.supervisor().watchdogMillis();
        Guard guard = guard(watchdogMillis, hook.missing() == null, timing);
        if (!hook.equals(said)) {
            said = hook;
            String sentence = sentence(guard, watchdogMillis, hook.missing(), timing);
            if (guard.kind().compareTo(Guard.Kind.IN_TIME) >= 0) {
                LOG.info(sentence);
            } else {
                LOG.warn(sentence);
            }
        }
        return guard;
    }

    /** The guard that results from the watchdog's time and the stop hook. */
    static Guard guard(long watchdogMillis, boolean hook, Timing timing) {
        if (watchdogMillis == 0 || !hook) {
            return new Guard(
                    hook ? Guard.Kind.STOP_HOOK : watchdogMillis > 0 ? Guard.Kind.WATCHDOG : Guard.Kind.NONE, 0);
        }
        long within = watchdogMillis + HOOK_MILLIS;
        Guard.Kind kind = Guard.Kind.LATE;
        if (within <= timing.fenceBudgetMillis()) {
            kind = Guard.Kind.ALWAYS;
        } else if (timing.heartbeatMillis() + within <= timing.leaseMillis()) {
            // Masters count a lease from the last heartbeat, which may be older than the last sign of life.
            kind = Guard.Kind.IN_TIME;
        }
        return new Guard(kind, (int) Math.min(within, Integer.MAX_VALUE));
    }

    /** The sentence that an agent logs at its start about how its server is guarded. */
    static String sentence(Guard guard, long watchdogMillis, @Nullable String hookMissing, Timing timing) {
        String fenced = "if this agent ends or stands still its server is fenced within " + guard.withinMillis()
                + " ms (watchdog " + watchdogMillis + ", hook " + HOOK_MILLIS + ")";
        return switch (guard.kind()) {
            case NONE -> "not guarded: the unit has no WatchdogSec; " + hookMissing;
            case STOP_HOOK -> "not guarded against a standstill of this agent: its unit has no WatchdogSec";
            case WATCHDOG -> "not guarded against the end of this agent: " + hookMissing;
            case LATE ->
                "guarded too late: " + fenced + ", which with the time between heartbeats, " + timing.heartbeatMillis()
                        + " ms, is longer than the permission of " + timing.leaseMillis()
                        + " ms: lower WatchdogSec in the unit, or take a timing profile with a longer lease";
            case IN_TIME ->
                "guarded: " + fenced + ", before its permission of " + timing.leaseMillis()
                        + " ms ends where the masters have answered up to then";
            case ALWAYS -> "guarded: " + fenced + ", which is no longer than fence-budget-millis";
        };
    }
}
