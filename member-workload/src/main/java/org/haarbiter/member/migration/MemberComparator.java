package org.haarbiter.member.migration;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.MigrationDatabase;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationState;

/** Compares members between the databases while the authority takes writes. Thread-safe. */
final class MemberComparator {
    private final MigrationContext context;

    MemberComparator(MigrationContext context) {
        this.context = context;
    }

    /**
     * Those of the IDs for which the shards have another version, other accounts or other owners than expected. A
     * change that is still in the log looks the same; see {@link #confirmDifferences}.
     */
    List<Long> mismatches(Collection<Long> ids, List<MemberProfile> expected) throws ShardException {
        Map<Long, MemberProfile> legacy = byId(expected);
        Map<Long, MemberProfile> copies = byId(context.shards.read(ids));
        Map<Account, Long> owners = context.shards.owners(
                expected.stream().flatMap(member -> member.accounts().stream()).toList());
        return ids.stream()
                .filter(id -> {
                    MemberProfile member = legacy.get(id);
                    return !Objects.equals(member, copies.get(id))
                            || (member != null
                                    && !member.accounts().stream()
                                            .map(owners::get)
                                            .allMatch(id::equals));
                })
                .toList();
    }

    /** Those of the IDs for which the lists have different members, or only one list has a member. */
    static List<Long> unequal(Collection<Long> ids, List<MemberProfile> first, List<MemberProfile> second) {
        Map<Long, MemberProfile> firstById = byId(first);
        Map<Long, MemberProfile> secondById = byId(second);
        return ids.stream()
                .filter(id -> !Objects.equals(firstById.get(id), secondById.get(id)))
                .toList();
    }

    /**
     * The members that differ after the log is drained, when their versions must be equal. A member that changes
     * meanwhile is skipped, because mirroring that change rewrites all of it.
     */
    List<MigrationFinding> confirmDifferences(MigrationState state, Collection<Long> suspects) throws ShardException {
        if (suspects.isEmpty()) {
            return List.of();
        }
        MigrationDatabase authority = context.protocol.authority(state);
        List<MemberProfile> expected = authority.read(suspects);
        if (state.phase().legacyDecides()) {
            context.protocol.drainCompletely(state);
        } else {
            // Under load, a unique index may reject a recent change in each pass. A suspect's own change precedes both.
            boolean _ = context.protocol.drain(state);
        }
        List<Long> mismatches = state.phase().legacyDecides()
                ? mismatches(suspects, expected)
                : unequal(suspects, expected, context.legacy.read(suspects));
        Map<Long, MemberProfile> before = byId(expected);
        Map<Long, MemberProfile> after = byId(authority.read(mismatches));
        return mismatches.stream()
                .filter(id -> Objects.equals(before.get(id), after.get(id)))
                .map(MigrationFinding::difference)
                .toList();
    }

    private static Map<Long, MemberProfile> byId(List<MemberProfile> members) {
        return members.stream().collect(Collectors.toMap(MemberProfile::id, member -> member));
    }
}
