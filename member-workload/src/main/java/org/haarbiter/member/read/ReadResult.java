package org.haarbiter.member.read;

import org.haarbiter.member.derived.MemberDocument;
import org.jspecify.annotations.Nullable;

/**
 * A member as one source has it.
 *
 * @param body the member's JSON document
 * @param stalenessMillis the document has every change committed more than this long before the read began; 0 from a
 *     primary, {@link Long#MAX_VALUE} if unknown
 * @param degraded whether the staleness exceeds the normal bound, because the member's group is down or slow
 */
public record ReadResult(
        long member, long version, String body, Source source, long stalenessMillis, boolean degraded) {
    static ReadResult of(MemberDocument document, Source source, long stalenessMillis) {
        return new ReadResult(
                Long.parseLong(document.id()), document.version(), document.body(), source, stalenessMillis, false);
    }

    /** Combines two results for one member. The higher version has every change that the lower one has. */
    ReadResult orNewer(@Nullable ReadResult other) {
        if (other == null) {
            return this;
        }
        ReadResult newer = other.version >= version ? other : this;
        return new ReadResult(
                member,
                newer.version,
                newer.body,
                newer.source,
                Math.min(stalenessMillis, other.stalenessMillis),
                false);
    }

    ReadResult asDegraded() {
        return new ReadResult(member, version, body, source, stalenessMillis, true);
    }
}
