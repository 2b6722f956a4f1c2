package org.haarbiter.master.core.observed;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * The positions that a group's primaries have reported, with timestamps. They give a replica's time lag using only this
 * master's clock. The newest samples are all kept, and older ones are thinned out. That can overestimate a large lag,
 * but never underestimates it. Confined to one thread.
 */
public final class PositionHistory {
    /**
     * The maximum lag of a replica that counts as caught up. Commits that start to wait for a replica with more lag
     * would block until it catches up. With infrequent reports, no lag is known to be below the heartbeat timeout.
     */
    public static final int MAX_LAG_MILLIS = 2_000;

    /**
     * Under load, a replica without any lag measures three to five heartbeat intervals, because both reports and their
     * probes age.
     */
    private static final int UNCERTAIN_INTERVALS = 6;

    private static final int MAX_SAMPLES = 128;

    /**
     * Maximum total length of all positions in text form. Less history is kept for a primary that has a hundred
     * thousand ranges.
     */
    private static final int MAX_CHARACTERS = 1_000_000;

    /**
     * One position of the primary, with its time.
     *
     * @param probedNanos a lower bound for the start of the probe that read the position
     */
    private record Sample(long probedNanos, Position position, int characters) {}

    private record Exit(String instance, long nanos) {}

    private final List<Sample> samples = new ArrayList<>();
    private int characters;
    private long pausedNanos;
    private @Nullable Sample idleSource;
    private @Nullable Exit exit;

    /** The last primary process that was seen in any state; null for none. */
    private @Nullable String seenInstance;

    /** The last primary process that was seen writable; null for none. */
    private @Nullable String writableInstance;

    /**
     * Records the primary's {@linkplain ReceivedReport#logged position} at the time of a probe. The arrival time is not
     * usable: a heartbeat can be delayed for the duration of a network outage.
     *
     * @param probedNanos a lower bound for the start of the probe; {@link Long#MIN_VALUE} if unknown
     * @param length the length of the position in text form, in characters
     */
    public void add(long probedNanos, Position position, int length) {
        if (position.equals(newest())) {
            Sample last = samples.remove(samples.size() - 1);
            samples.add(new Sample(Math.max(probedNanos, last.probedNanos()), position, last.characters()));
            return;
        }
        samples.add(new Sample(probedNanos, position, length));
        characters += length;
        while (samples.size() > MAX_SAMPLES || (characters > MAX_CHARACTERS && samples.size() > 2)) {
            for (int i = samples.size() / 2; i > 0; i -= 2) {
                characters -= samples.remove(i).characters();
            }
        }
    }

    public void clear() {
        pausedNanos = 0;
        idleSource = null;
        exit = null;
        seenInstance = null;
        writableInstance = null;
        samples.clear();
        characters = 0;
    }

    /**
     * Records the pause or the exit of the process that was made primary. A possible clone says nothing about that
     * process.
     */
    public void onPrimaryReport(ReceivedReport primary, Group group) {
        boolean mayBeClone = primary.mayBeClone(group);
        if (mayBeClone || primary.wasRestarted(group)) {
            if (!mayBeClone || primary.report().writable()) {
                // Clients may have written to this process.
                exit = null;
            }
            return;
        }
        MemberReport report = primary.report();
        seenInstance = report.instance();
        if (report.writableEpoch() == group.epoch()) {
            writableInstance = report.instance();
        }
        // A cluster's instance name outlives its processes.
        exit = report.state() == ServerState.DEAD && report.node() == null
                ? new Exit(report.instance(), primary.sinceNanos(MemberClock.STATE))
                : null;
        long reportedNanos = Nanos.ofMillis(Math.min(report.server().pausedMillis(), Integer.MAX_VALUE));
        // The lag ends at the fence, so a later pause must not shorten it.
        boolean fenced = group.phase() instanceof Phase.Sealing && primary.isFenced(group.epoch());
        pausedNanos = fenced ? Math.min(pausedNanos, reportedNanos) : reportedNanos;
    }

    /** False if this master has missed all reports of the group's primary process since its selection. */
    boolean hasSeen(Group group) {
        return group.primaryInstance().equals(seenInstance);
    }

    /** False if this master has missed all reports in which the group's primary process was writable. */
    public boolean hasSeenWritable(Group group) {
        return group.primaryInstance().equals(writableInstance);
    }

    /**
     * When the exit of the group's primary process was first reported; {@link Long#MAX_VALUE} if it was not, or if a
     * later process may have accepted writes.
     */
    long exitNanos(Group group) {
        Exit last = exit;
        return last != null && last.instance().equals(group.primaryInstance()) ? last.nanos() : Long.MAX_VALUE;
    }

    /**
     * For how long since its last position the primary is known to have executed no write. No replica falls behind
     * meanwhile.
     */
    public long pausedNanos() {
        return pausedNanos;
    }

    /**
     * Records what an SQL replica of the primary shows while the primary's own position is overdue, as when its disk
     * hangs. A source sends a replication heartbeat only if it has nothing else to send, so contact without new data
     * shows that the replica has everything.
     */
    public void onReplicaReport(ReceivedReport replica, long overdueNanos) {
        long lastSeenMillis = replica.report().sourceLastSeenMillis();
        if (samples.isEmpty() || lastSeenMillis < 0 || replica.probedNanos() == Long.MIN_VALUE) {
            return;
        }
        Sample last = samples.getLast();
        long contactNanos = replica.probedNanos() - Nanos.ofMillis(lastSeenMillis);
        if (contactNanos > replica.sinceNanos(MemberClock.RECEIVED)
                && !replica.report().checks().receivingLargeTransaction()
                && contactNanos > last.probedNanos() + overdueNanos
                && (idleSource == null || contactNanos > idleSource.probedNanos())
                && replica.received().covers(last.position())) {
            idleSource = new Sample(contactNanos, replica.received(), 0);
        }
    }

    /**
     * The time from which the position may be missing writes, not counting a pause of the primary;
     * {@link Long#MIN_VALUE} if unknown.
     */
    long lagStartNanos(Position position) {
        long caughtUpNanos = caughtUpNanos(position);
        if (caughtUpNanos == Long.MIN_VALUE) {
            return caughtUpNanos;
        }
        Sample idle = idleSource;
        return Math.max(
                caughtUpNanos + pausedNanos,
                idle != null && position.covers(idle.position()) ? idle.probedNanos() : Long.MIN_VALUE);
    }

    /** The primary's last reported position; null if there is none. */
    @Nullable
    public Position newest() {
        return samples.isEmpty() ? null : samples.getLast().position();
    }

    /** The newest position that the primary had by this time; null if none is known. */
    public @Nullable Position at(long nanos) {
        for (int i = samples.size() - 1; i >= 0; i--) {
            Sample sample = samples.get(i);
            if (sample.probedNanos() != Long.MIN_VALUE && sample.probedNanos() <= nanos) {
                return sample.position();
            }
        }
        return null;
    }

    /** True if the position has what the primary had a moment before its report. */
    public boolean isRecent(Position position, ReceivedReport primary, RuleSettings settings) {
        long maxLagNanos = Nanos.ofMillis(Math.max(
                Math.max(MAX_LAG_MILLIS, settings.heartbeatTimeoutMillis()),
                UNCERTAIN_INTERVALS * settings.waits().heartbeatIntervalMillis()));
        return caughtUpNanos(position) > primary.arrivedNanos() - maxLagNanos;
    }

    /**
     * The latest time at which the position is known to have covered the primary's; {@link Long#MIN_VALUE} if there is
     * none.
     */
    public long caughtUpNanos(Position position) {
        for (int i = samples.size() - 1; i >= 0; i--) {
            Sample sample = samples.get(i);
            if (sample.probedNanos() != Long.MIN_VALUE && position.covers(sample.position())) {
                return sample.probedNanos();
            }
        }
        return Long.MIN_VALUE;
    }
}
