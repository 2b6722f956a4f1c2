package org.haarbiter.common.model.report;

import org.haarbiter.common.model.position.ReplicationOffset;
import org.haarbiter.common.model.position.ReplicationProtocol;

/**
 * What an agent recorded about its server before a restart that reset the server's position. Redis forgets its
 * replication offset when it loads an append-only file, so without this record a restored file would look like a
 * current one.
 *
 * @param position the last recorded position, in the engine's own form, with the earlier histories that the agent
 *     has seen; empty if unknown
 * @param slack how far the server can have advanced after that record, in {@link ReplicationProtocol#unit}s; at least 0
 * @param rolledBack the data that the server loaded is older than the record
 */
public record PriorPosition(String position, long slack, boolean rolledBack) {
    /** The server's reported position is all that is known. */
    public static final PriorPosition NONE = new PriorPosition("", 0, false);

    /** The position with only the two histories that the server itself remembered. */
    public String withoutAncestors() {
        return ReplicationOffset.withoutAncestors(position);
    }
}
