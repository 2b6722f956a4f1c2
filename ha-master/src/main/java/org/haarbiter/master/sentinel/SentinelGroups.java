package org.haarbiter.master.sentinel;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.rules.Readiness;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * The Redis groups as this master has applied them. Written by the decision thread, read by any; what was heard of replicas is as old
 * as the decision thread's last tick.
 */
public final class SentinelGroups implements Conversation.Groups {
    /**
     * The interval at which the groups' readiness is judged. Clients ask for readiness only by CKQUORUM, which monitors send every few
     * seconds.
     */
    private static final long JUDGE_NANOS = 1_000_000_000;

    /** The channel that clients listen to for a new primary. */
    static final String SWITCHED = "+switch-master";

    private final long silenceNanos;
    private final Ticker ticker;
    private final BiConsumer<String, String> events;
    private volatile ClusterState state = ClusterState.empty();
    private volatile Map<String, SortedMap<String, Heard>> heard = Map.of();
    private volatile Map<String, String> missing = Map.of();
    private long judgedNanos = Long.MIN_VALUE / 2;

    /** The address at which each group's clients were last known to write. Confined to the decision thread. */
    private final TreeMap<String, Endpoint> open = new TreeMap<>();

    /**
     * Starts without any groups.
     *
     * @param events gets the channel and the message of each event, on the decision thread
     */
    public SentinelGroups(long silenceNanos, Ticker ticker, BiConsumer<String, String> events) {
        this.silenceNanos = silenceNanos;
        this.ticker = ticker;
        this.events = events;
    }

    /** Takes the new state, when the log has advanced or a restart reads it again. */
    public void applied(ClusterState after) {
        List<Group> changed = after.changedSince(state);
        state = after;
        for (Group group : changed) {
            if (Watched.watches(group)) {
                tell(group);
            }
        }
    }

    /** Announces a new primary, but only once it takes writes. It would refuse a client that was told earlier. */
    private void tell(Group group) {
        if (group.phase() instanceof Phase.Sealing || group.phase() instanceof Phase.Promoting) {
            return;
        }
        Endpoint now = group.primaryMember().address();
        Endpoint last = open.put(group.name(), now);
        if (last != null && !last.equals(now)) {
            events.accept(
                    SWITCHED,
                    group.name() + " " + last.host() + " " + last.port() + " " + now.host() + " " + now.port());
        }
    }

    /** Refreshes the members' heartbeats and the groups' readiness, at a tick of the loop. */
    public void tick(Arbiter arbiter, long nowNanos, long wallMillis) {
        TreeMap<String, SortedMap<String, Heard>> now = new TreeMap<>();
        boolean judges = nowNanos - judgedNanos >= JUDGE_NANOS;
        judgedNanos = judges ? nowNanos : judgedNanos;
        TreeMap<String, String> unready = new TreeMap<>();
        for (Group group : arbiter.state().groups().values()) {
            if (Watched.watches(group)) {
                now.put(group.name(), new TreeMap<>(arbiter.heardOf(group.name())));
                String lacks = judges
                        ? Readiness.of(arbiter.view(group.name(), nowNanos, wallMillis))
                                .missing()
                        : missing.get(group.name());
                if (lacks != null) {
                    unready.put(group.name(), lacks);
                }
            }
        }
        heard = now;
        missing = unready;
    }

    @Override
    public SortedMap<String, Watched> all() {
        TreeMap<String, Watched> all = new TreeMap<>();
        for (Group group : state.groups().values()) {
            if (Watched.watches(group)) {
                all.put(group.name(), watched(group));
            }
        }
        return Collections.unmodifiableSortedMap(all);
    }

    @Override
    public @Nullable Watched of(String name) {
        Group group = state.group(name);
        return group == null || !Watched.watches(group) ? null : watched(group);
    }

    private Watched watched(Group group) {
        return Watched.of(
                group,
                heard.getOrDefault(group.name(), Collections.emptySortedMap()),
                missing.getOrDefault(group.name(), ""),
                silenceNanos,
                ticker.nanos());
    }
}
