package org.haarbiter.master.core.state.history;

import org.haarbiter.master.core.state.audit.AuditEvent;

/**
 * What a group's log needs to issue stamps, and to recognize those that it has issued. Immutable.
 *
 * @param groupId see {@link org.haarbiter.common.model.EpochStamp#groupId}
 * @param secretId identifies the secret with which the members' stamps are signed; empty for none
 * @param firstEpoch the epoch of the adoption; more than 1 if a group of the same name was deleted before
 * @param revisions the latest decisions about the group
 */
public record StampHistory(long groupId, String secretId, long firstEpoch, Revisions revisions) {
    /** The history of a group that has issued no stamp. */
    public static final StampHistory NONE = new StampHistory(0, "", 1, Revisions.NONE);

    public StampHistory withSecretId(String newSecretId) {
        return new StampHistory(groupId, newSecretId, firstEpoch, revisions);
    }

    public StampHistory withRevision(AuditEvent event) {
        return new StampHistory(groupId, secretId, firstEpoch, revisions.next(event));
    }
}
