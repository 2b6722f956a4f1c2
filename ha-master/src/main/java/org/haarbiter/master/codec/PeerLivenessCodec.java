package org.haarbiter.master.codec;

import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.common.protocol.HearingAnswer;
import org.haarbiter.common.protocol.HearingRequest;
import org.haarbiter.common.protocol.MemberNameMessage;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;

/** The wire format of the masters' questions and answers about members that one master doesn't hear. */
public final class PeerLivenessCodec {
    private PeerLivenessCodec() {}

    /** The question of a leader. */
    public static HearingRequest toRequest(SortedSet<MemberName> unreachable) {
        return HearingRequest.newBuilder()
                .addAllUnheard(
                        unreachable.stream().map(PeerLivenessCodec::toMessage).toList())
                .build();
    }

    /** The members that the request asks about. */
    public static SortedSet<MemberName> queriedMembers(HearingRequest request) {
        return toNames(request.getUnheardList());
    }

    /** The answer to a leader's question. */
    public static HearingAnswer toResponse(PeerLivenessReport livenessReport) {
        return HearingAnswer.newBuilder()
                .addAllHeard(livenessReport.reachable().stream()
                        .map(PeerLivenessCodec::toMessage)
                        .toList())
                .setTells(!livenessReport.queried().equals(livenessReport.reachable()))
                .setHearing(livenessReport.reachableCount())
                .build();
    }

    /** The answer's testimony about the members that were asked about. Statements about other members are ignored. */
    public static PeerLivenessReport fromResponse(SortedSet<MemberName> queried, HearingAnswer response) {
        SortedSet<MemberName> reachable = toNames(response.getHeardList());
        reachable.retainAll(queried);
        return new PeerLivenessReport(response.getTells() ? queried : reachable, reachable, response.getHearing());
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
