package org.haarbiter.member.derived;

import java.util.Collection;
import java.util.Map;

/** A destination for changed members: a derived store, or the stream that feeds the derived stores. Thread-safe. */
public interface ChangeSink {
    /** Whether the sink must contain every member. Otherwise it needs only updates to the members that it has. */
    boolean needsAllMembers();

    /** Stores members, unless the sink already has a newer version. */
    void put(Collection<MemberDocument> members) throws DerivedStoreException;

    /** The sink's versions of these members; missing members are omitted. */
    Map<String, Long> versions(Collection<String> members) throws DerivedStoreException;
}
