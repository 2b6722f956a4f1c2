package org.haarbiter.common.model.report;

/**
 * The commits that a server has completed without the required acks, as MariaDB does when a client cancels one, and
 * both SQL engines may in a shutdown. They are reported until the server is a replica, or is promoted without them.
 *
 * @param upTo a position that contains every such commit; empty if there is none
 * @param epoch the latest epoch in which the member had been told to be the primary when the last of them was recorded;
 *     0 if unknown, as for an agent that has just started
 */
public record CancelledCommits(String upTo, long epoch) {
    /** No commit is known to have succeeded without its acks. */
    public static final CancelledCommits NONE = new CancelledCommits("", 0);

    /** True if all of these commits are known to be from an epoch before this one. */
    public boolean predate(long otherEpoch) {
        return epoch > 0 && epoch < otherEpoch;
    }
}
