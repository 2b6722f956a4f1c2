package org.haarbiter.master.core.state.history;

import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;

/**
 * Where the group's history continued without a MySQL or MariaDB member. The member may have later transactions of the
 * old primary. That server forgets them in a restore, on MariaDB also in a crash or a rebuild, and reuses their GTIDs
 * if it is promoted again.
 *
 * @param position what every primary since then has had when it was selected
 * @param writers the {@linkplain WriterHistory#writers servers} whose transactions the member may have beyond the
 *     position
 * @param reused true once a primary may have reused GTIDs beyond the position. They then no longer identify the
 *     member's data
 */
public record Fork(String position, List<String> writers, boolean reused) {
    public Fork {
        writers = List.copyOf(writers);
    }

    /** This fork for a member that may have received transactions of these servers too. */
    Fork withWriters(List<String> others) {
        return new Fork(
                position,
                Stream.concat(writers.stream(), others.stream()).distinct().toList(),
                reused);
    }

    /**
     * This fork once a server has been selected to continue from the target position. An empty ID is an unknown server.
     */
    Fork withCandidate(String writer, Position target, ReplicationProtocol kind) {
        Position shared = kind.parse(position);
        boolean wroteBefore = writer.isEmpty() || writers.contains("") || writers.contains(writer);
        // A candidate that is behind the fork frees the GTIDs of earlier primaries too.
        return target.covers(shared)
                ? new Fork(position, writers, reused || wroteBefore)
                : new Fork(shared.intersect(target).toString(), writers, true);
    }
}
