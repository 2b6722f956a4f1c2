package org.haarbiter.master.codec;

import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.common.protocol.LivenessRequest;
import org.haarbiter.common.protocol.LivenessResponse;
import org.haarbiter.common.protocol.MemberNameMessage;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;

/** The wire format of liveness requests and responses between masters, about members that the leader cannot reach. */
public final class PeerLivenessCodec {
    private PeerLivenessCodec() {}

    /** Encodes the leader's request. */
    public static LivenessRequest toRequest(SortedSet<MemberName> unreachable) {
        return LivenessRequest.newBuilder()
                .addAllUnreachable(
                        unreachable.stream().map(PeerLivenessCodec::toMessage).toList())
                .build();
    }

    /** Decodes the members that the request queries. */
    public static SortedSet<MemberName> queriedMembers(LivenessRequest request) {
        return toNames(request.getUnreachableList());
    }

    /** Encodes the response to the leader's request. */
    public static LivenessResponse toResponse(PeerLivenessReport livenessReport) {
        return LivenessResponse.newBuilder()
                .addAllReachable(livenessReport.reachable().stream()
                        .map(PeerLivenessCodec::toMessage)
                        .toList())
                .addAllLostPrimaries(livenessReport.lostPrimaries().stream()
                        .map(PeerLivenessCodec::toMessage)
                        .toList())
                .setConclusive(!livenessReport.queried().equals(livenessReport.reachable()))
                .setTotalReachable(livenessReport.reachableCount())
                .build();
    }

    /** Decodes the liveness report for the queried members. Other members in the response are ignored. */
    public static PeerLivenessReport fromResponse(SortedSet<MemberName> queried, LivenessResponse response) {
        SortedSet<MemberName> reachable = toNames(response.getReachableList());
        reachable.retainAll(queried);
        SortedSet<MemberName> lostPrimaries = toNames(response.getLostPrimariesList());
        lostPrimaries.retainAll(queried);
        return new PeerLivenessReport(
                response.getConclusive() ? queried : reachable, reachable, lostPrimaries, response.getTotalReachable());
    }

    private static MemberNameMessage toMessage(MemberName name) {
        return MemberNameMessage.newBuilder()
                .setGroup(name.group())
                .setMember(name.member())
                .build();
    }

    private static SortedSet<MemberName> toNames(Iterable<MemberNameMessage> messages) {
        TreeSet<MemberName> names = new TreeSet<>();
        for (MemberNameMessage message : messages) {
            names.add(new MemberName(message.getGroup(), message.getMember()));
        }
        return names;
    }
}
