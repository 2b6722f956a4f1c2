package org.haarbiter.master.core.state;

/**
 * Whether a replica acknowledges the primary's commits. The replicas that may do so are the group's <i>sync set</i>.
 *
 * <p>Invariant: a replica is in the logged set before it sends its first ack, and until the others have everything that
 * it acknowledged. The servers cannot tell one replica's ack from another's, so a change of the set is a change of the
 * replicas' settings.
 */
public enum AckRole {
    /** The replica acknowledges commits. */
    SYNC,
    /** The replica is told to stop, but counts until that is proved. */
    LEAVING,
    /** The replica acknowledges nothing, and no failover needs it. */
    ASYNC
}
