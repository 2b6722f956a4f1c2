package org.haarbiter.master.codec;

import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Testimony;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.wire.HearingAnswer;
import org.haarbiter.wire.HearingRequest;
import org.haarbiter.wire.MemberNameMessage;

/** The wire format of the masters' questions and answers about members that one master doesn't hear. */
public final class TestimonyCodec {
    private TestimonyCodec() {}

    /** The question of a leader. */
    public static HearingRequest request(SortedSet<MemberName> unheard) {
        return HearingRequest.newBuilder()
                .addAllUnheard(unheard.stream().map(TestimonyCodec::message).toList())
                .build();
    }

    /** The members that the request asks about. */
    public static SortedSet<MemberName> asked(HearingRequest request) {
        return names(request.getUnheardList());
    }

    /** The answer to a leader's question. */
    public static HearingAnswer answer(Testimony testimony) {
        return HearingAnswer.newBuilder()
                .addAllHeard(
                        testimony.heard().stream().map(TestimonyCodec::message).toList())
                .setTells(!testimony.asked().equals(testimony.heard()))
                .setHearing(testimony.hearing())
                .build();
    }

    /** The answer's testimony about the members that were asked about. Statements about other members are ignored. */
    public static Testimony testimony(SortedSet<MemberName> asked, HearingAnswer answer) {
        SortedSet<MemberName> heard = names(answer.getHeardList());
        heard.retainAll(asked);
        return new Testimony(answer.getTells() ? asked : heard, heard, answer.getHearing());
    }

    private static MemberNameMessage message(MemberName name) {
        return MemberNameMessage.newBuilder()
                .setGroup(name.group())
                .setMember(name.member())
                .build();
    }

    private static SortedSet<MemberName> names(Iterable<MemberNameMessage> messages) {
        TreeSet<MemberName> names = new TreeSet<>();
        for (MemberNameMessage message : messages) {
            names.add(new MemberName(message.getGroup(), message.getMember()));
        }
        return names;
    }
}
