package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * What this master has verified on a group's DNS servers. Immutable.
 *
 * <p><b>The invariant:</b> it holds only what <em>every</em> server has answered, and its epoch never decreases.
 *
 * @param verifiedEpoch the latest epoch whose records were verified; 0 if there is none
 * @param publicationMicros the time from the candidate's selection to that verification
 * @param removedNames the removed names that were absent at the last verification
 */
public record DnsProgress(long verifiedEpoch, long publicationMicros, SortedSet<String> removedNames) {
    /** Before the first verification. */
    public static final DnsProgress NONE = new DnsProgress(0, 0, Collections.emptySortedSet());

    public DnsProgress {
        removedNames = Collections.unmodifiableSortedSet(new TreeSet<>(removedNames));
    }

    /** The progress once every server has the records of this epoch, and none of the absent names. */
    public DnsProgress withVerified(long epoch, SortedSet<String> absentNames, long microsSinceSelection) {
        return epoch > verifiedEpoch
                ? new DnsProgress(epoch, microsSinceSelection, absentNames)
                : new DnsProgress(verifiedEpoch, publicationMicros, absentNames);
    }

    /** The progress once the desired names have changed, so that their last verification no longer applies. */
    public DnsProgress withNamesChanged() {
        return new DnsProgress(verifiedEpoch, publicationMicros, Collections.emptySortedSet());
    }
}
