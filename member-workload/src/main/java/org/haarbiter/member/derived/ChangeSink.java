package org.haarbiter.member.derived;

import java.util.Collection;
import java.util.Map;

/** A receiver of changed members: a copy, or the stream that leads to the copies. For any thread. */
public interface ChangeSink {
    /** Whether the outlet must have every member. Otherwise it needs only newer versions of the members that it has. */
    boolean needsAllMembers();

    /** Stores members. If the outlet already has a newer version of a member, that version stays. */
    void put(Collection<MemberDocument> members) throws DerivedStoreException;

    /** The outlet's versions of these members; members that it lacks are left out. */
    Map<String, Long> versions(Collection<String> members) throws DerivedStoreException;
}
