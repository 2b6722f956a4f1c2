package org.haarbiter.master.core.state.history;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;

/**
 * Which member of a SQL group may have written under which server ID: the UUID of a MySQL server, or the
 * {@code server_id} of a MariaDB server. Immutable.
 *
 * <p>A replica skips the transactions that it wrote itself, so one that has lost some cannot simply fetch them again.
 * Its current ID does not identify them all: MySQL skips by {@code server_id}, but gets a new UUID in a truncation, a
 * rebuild or a restore. And a copy of another member may once have had that member's UUID without having written.
 *
 * <p><b>The invariant:</b> whatever a member has written as a primary is within one of its uses, because the entry that
 * selects a primary records one. Who wrote before the adoption is unknown, so a replica also gets a use of its ID,
 * unless that ID is known to be another member's.
 *
 * @param uses oldest first; at most one for each member and ID
 */
public record ServerIdHistory(List<Use> uses) {
    /** The history of a group without GTIDs. */
    public static final ServerIdHistory NONE = new ServerIdHistory(List.of());

    /** An agent must not be able to grow the replicated state without limit, so older uses are forgotten. */
    private static final int MAX_USES_PER_MEMBER = 32;

    /**
     * A member may have written under an ID.
     *
     * @param endPosition the ID's transactions when another member with that ID became the primary; null if none has
     */
    public record Use(
            String member, String serverId, @Nullable String endPosition) {}

    public ServerIdHistory {
        uses = List.copyOf(uses);
    }

    /**
     * The history of a newly adopted group. If replicas share an ID, each of them may have been its writer.
     *
     * @param serverIds the ID of each member, by name; empty if unknown
     */
    public static ServerIdHistory ofAdoption(SortedMap<String, String> serverIds, String primary) {
        List<Use> uses = new ArrayList<>();
        serverIds.forEach((member, serverId) -> {
            if (!serverId.isEmpty() && (member.equals(primary) || !serverId.equals(serverIds.get(primary)))) {
                uses.add(new Use(member, serverId, null));
            }
        });
        return new ServerIdHistory(uses);
    }

    /** The part of a GTID set that the member may have written. */
    public Position writtenBy(String member, Position history, ReplicationProtocol kind) {
        Position none = kind.parse("");
        Position written = none;
        for (Use use : uses) {
            if (use.member().equals(member)) {
                String end = use.endPosition();
                Position ofId = history.guaranteedPart(List.of(use.serverId()), none);
                written = written.union(end == null ? ofId : ofId.intersect(kind.parse(end)));
            }
        }
        return written;
    }

    /** The history once a member has joined with this ID, which is empty if unknown. */
    public ServerIdHistory withReplica(String member, String serverId) {
        boolean known = uses.stream().anyMatch(use -> use.serverId().equals(serverId));
        return known ? this : withUse(member, serverId);
    }

    /** The history once a member with this ID, which is empty if unknown, may write from this position on. */
    public ServerIdHistory withPrimary(String member, String serverId, Position position, ReplicationProtocol kind) {
        List<Use> updated = new ArrayList<>(uses);
        updated.removeIf(use -> use.member().equals(member) && use.serverId().equals(serverId));
        updated.replaceAll(use -> {
            if (!use.serverId().equals(serverId) || use.endPosition() != null) {
                return use;
            }
            Position end = position.guaranteedPart(List.of(serverId), kind.parse(""));
            return new Use(use.member(), serverId, end.toString());
        });
        return new ServerIdHistory(updated).withUse(member, serverId);
    }

    /** The history without a removed member, whose server may return under another name. */
    public ServerIdHistory without(String member) {
        return new ServerIdHistory(
                uses.stream().filter(use -> !use.member().equals(member)).toList());
    }

    private ServerIdHistory withUse(String member, String serverId) {
        if (serverId.isEmpty()) {
            return this;
        }
        List<Use> own = uses.stream().filter(use -> use.member().equals(member)).toList();
        List<Use> updated = new ArrayList<>(uses);
        if (own.size() >= MAX_USES_PER_MEMBER) {
            updated.remove(own.get(0));
        }
        updated.add(new Use(member, serverId, null));
        return new ServerIdHistory(updated);
    }
}
