package org.haarbiter.words;

import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An agent's report on the leases that the agents of a group give each other while no master can be reached.
 *
 * @param agent where the agent listens for the group's other agents; null if it doesn't
 * @param list for a primary: the names in the newest peer list that its agent has accepted. It goes on only if all of them agree
 * @param rememberedEpoch the newest epoch on the agent's disk. The agent never again gives a lease to a primary of an older epoch,
 *     whatever happens to the agent
 * @param promised a lease that the agent gave, or may have given before it was restarted, may still be running
 * @param askedMillis how long ago the agent of the group's primary last asked this agent for a lease, in ms; -1 for never
 * @param stamp the stamp of the newest goal that this agent has accepted, or that an earlier agent has stored
 */
public record Peering(
        @Nullable Endpoint agent,
        List<String> list,
        long rememberedEpoch,
        boolean promised,
        long askedMillis,
        EpochStamp stamp) {
    /** The report of an agent that gives no leases and asks for none. */
    public static final Peering NONE = new Peering(null, List.of(), 0, false, -1, EpochStamp.NONE);

    /** Copies the list. */
    public Peering {
        list = List.copyOf(list);
    }

    /** True if the two differ at most in {@link #askedMillis}. */
    boolean sameButForFigures(Peering other) {
        return Objects.equals(this, other.asked(askedMillis));
    }

    Peering asked(long millis) {
        return millis == askedMillis ? this : new Peering(agent, list, rememberedEpoch, promised, millis, stamp);
    }
}
