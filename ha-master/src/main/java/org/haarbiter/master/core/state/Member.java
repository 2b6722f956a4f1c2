package org.haarbiter.master.core.state;

import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.MemberReport;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state of a member.
 *
 * @param name the member's name, unique in the group
 * @param site the member's site
 * @param address the address at which clients and replicas reach the member; only an operator changes it
 * @param serverId the server's persistent identity
 * @param electable whether the settings allow an automatic promotion
 * @param status the member's relation to the current primary
 * @param donor the member from which this one is rebuilt, until it replicates again; null if no rebuild is pending
 * @param givenUp the errant transactions that were purged when an operator confirmed the pending rebuild, which may
 *     erase them unsaved; null if there are none
 * @param autoRebuild null unless the leader has started a rebuild since the member was last in sync
 * @param rebuildFailure why an operator's rebuild could not start; null if none has failed. The member keeps the data
 *     that the operator wanted replaced, so it does not join until it is rebuilt or unfenced
 * @param ackRole whether the member acknowledges commits while it is an in-sync replica
 * @param addition null unless the member was added after the adoption, and has not been a replica yet
 */
public record Member(
        String name,
        String site,
        HostPort address,
        String serverId,
        boolean electable,
        MembershipStatus status,
        @Nullable String donor,
        @Nullable String givenUp,
        @Nullable AutoRebuild autoRebuild,
        @Nullable String rebuildFailure,
        AckRole ackRole,
        @Nullable Addition addition) {

    /** Creates a member without an automatic rebuild. */
    public Member(
            String name,
            String site,
            HostPort address,
            String serverId,
            boolean electable,
            MembershipStatus status,
            @Nullable String donor) {
        this(name, site, address, serverId, electable, status, donor, null, null, null, AckRole.SYNC, null);
    }

    /** The member as its agent reports it. */
    public static Member of(MemberReport report, MembershipStatus status) {
        return new Member(
                report.member(), report.site(), report.address(), report.serverId(), report.electable(), status, null);
    }

    Member withStatus(MembershipStatus newStatus) {
        return new Member(
                name,
                site,
                address,
                serverId,
                electable,
                newStatus,
                newStatus == MembershipStatus.OUT_OF_SYNC ? donor : null,
                newStatus == MembershipStatus.OUT_OF_SYNC ? givenUp : null,
                newStatus == MembershipStatus.OUT_OF_SYNC ? autoRebuild : null,
                newStatus == MembershipStatus.OUT_OF_SYNC ? rebuildFailure : null,
                ackRole,
                newStatus == MembershipStatus.OUT_OF_SYNC ? addition : null);
    }

    /** This member with another role. */
    public Member withAckRole(AckRole role) {
        return new Member(
                name,
                site,
                address,
                serverId,
                electable,
                status,
                donor,
                givenUp,
                autoRebuild,
                rebuildFailure,
                role,
                addition);
    }

    /** This member at the site and address of its earlier record. */
    public Member withPlaceOf(Member earlier) {
        return new Member(
                name,
                earlier.site,
                earlier.address,
                serverId,
                electable,
                status,
                donor,
                givenUp,
                autoRebuild,
                rebuildFailure,
                ackRole,
                addition);
    }

    /** This member at another address. */
    public Member withAddress(HostPort newAddress) {
        return new Member(
                name,
                site,
                newAddress,
                serverId,
                electable,
                status,
                donor,
                givenUp,
                autoRebuild,
                rebuildFailure,
                ackRole,
                addition);
    }

    /** This member as a new one, without a rebuild. */
    Member withAddition(Addition newAddition) {
        return new Member(
                name,
                site,
                address,
                serverId,
                electable,
                MembershipStatus.OUT_OF_SYNC,
                null,
                null,
                null,
                null,
                ackRole,
                newAddition);
    }

    /** True if an automatic rebuild of this member may be transferring data. */
    public boolean holdsRebuildSlot() {
        return autoRebuild != null && donor != null;
    }

    Member withAutoRebuild(AutoRebuild rebuild) {
        return new Member(
                name,
                site,
                address,
                serverId,
                electable,
                status,
                rebuild.stage() == AutoRebuild.Stage.ENDED ? null : rebuild.donor(),
                null,
                rebuild,
                null,
                ackRole,
                addition);
    }

    /** This member with a rebuild that has no limits. It replaces an automatic one. */
    Member withDonor(String newDonor, @Nullable String newGivenUp) {
        return new Member(
                name, site, address, serverId, electable, status, newDonor, newGivenUp, null, null, ackRole, addition);
    }

    /** This member without an operator's rebuild, and with this {@link #rebuildFailure}. */
    Member withRebuildFailure(@Nullable String failure) {
        return new Member(
                name, site, address, serverId, electable, status, null, null, null, failure, ackRole, addition);
    }

    /** True if its agent may be copying a donor's data. It may have begun again just before its rebuild was failed. */
    boolean mayBeCopying() {
        return donor != null || rebuildFailure != null;
    }
}
