package org.haarbiter.member.migration.core;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.ShardException;
import org.jspecify.annotations.Nullable;

/**
 * Mirrors the authority to the other database, and passes the authority between them. Any number of processes may run
 * any of these methods at once, with an outdated state, and may stop or freeze anywhere: safety depends on fences and
 * versions, never on time. Thread-safe.
 */
public final class MigrationProtocol {
    /** The durable sequence of states. */
    public interface StateLog {
        /** Appends a state; returns false if another command has taken its epoch. */
        boolean append(MigrationState state, String reason) throws ShardException;
    }

    private final MigrationDatabase legacy;
    private final MigrationDatabase.Sharded shards;
    private final StateLog states;

    /** Creates the protocol between these databases. */
    public MigrationProtocol(MigrationDatabase legacy, MigrationDatabase.Sharded shards, StateLog states) {
        this.legacy = legacy;
        this.shards = shards;
        this.states = states;
    }

    /** The writer for client requests in this state; null while writes are held. */
    public @Nullable MemberWriter writer(MigrationState state) {
        return state.phase().isHold() ? null : authority(state).writer(state.epoch());
    }

    /** The database that decides requests in this state. */
    public MigrationDatabase authority(MigrationState state) {
        return state.phase().legacyDecides() ? legacy : shards;
    }

    /**
     * Mirrors log entries with the current versions of their members, and removes them from the log.
     *
     * @return false if the mirror rejected some, which stay in the log
     */
    public boolean mirror(MigrationState state, List<LoggedRequest> requests) throws ShardException {
        List<MemberProfile> members = authority(state)
                .read(requests.stream().map(LoggedRequest::member).distinct().toList());
        List<LoggedRequest> stored = state.phase().legacyDecides()
                ? storeInShards(state, members, requests)
                : legacy.store(state, members, requests);
        authority(state).acknowledge(stored);
        return stored.size() == requests.size();
    }

    /** Mirrors every entry that was logged before this call; returns false if the mirror rejected some. */
    public boolean drain(MigrationState state) throws ShardException {
        return drain(state, 0, Long.MAX_VALUE);
    }

    private boolean drain(MigrationState state, long afterMember, long lastMember) throws ShardException {
        // A unique index rejects an account's new member until the first pass has mirrored the former one.
        for (int pass = 0; pass < 2; pass++) {
            boolean complete = true;
            List<LoggedRequest> page = authority(state).pending(null);
            while (!page.isEmpty()) {
                List<LoggedRequest> inRange = page.stream()
                        .filter(request -> request.member() > afterMember && request.member() <= lastMember)
                        .toList();
                complete &= inRange.isEmpty() || mirror(state, inRange);
                page = authority(state).pending(page.getLast());
            }
            if (complete) {
                return true;
            }
        }
        return false;
    }

    /** Like {@link #drain}, but throws {@link MigrationException} if entries remain. */
    public void drainCompletely(MigrationState state) throws ShardException {
        if (!drain(state)) {
            throw new MigrationException("The legacy database rejects some changes, which a rollback would lose. The"
                    + " log names their members: relax the constraint or unbind the accounts, then retry.");
        }
    }

    /** Copies members to the shards. They must have been read from the legacy database after the state was. */
    public void copy(MigrationState state, List<MemberProfile> members) throws ShardException {
        Object _ = storeInShards(state, members, List.of());
    }

    /**
     * Mirrors what the shards have decided without the change log, for the member IDs above {@code after} and up to
     * {@code last}. Direct writes must have been fenced. Changes that the legacy database rejects stay in the log.
     *
     * @param known the legacy database's members in that range
     * @return the number of the shards' members in the range
     */
    public int copyBack(MigrationState state, long after, long last, List<MemberProfile> known) throws ShardException {
        Map<Long, Long> versions = new TreeMap<>();
        known.forEach(member -> versions.put(member.id(), member.version()));
        List<MemberProfile> members = shards.read(shards.memberIds(after, last, Integer.MAX_VALUE));
        List<Long> newer = members.stream()
                .filter(member -> member.version() > versions.getOrDefault(member.id(), 0L))
                .map(MemberProfile::id)
                .toList();
        shards.logAgain(state.epoch(), after, last, newer);
        // An account's former member may be in a later range, so only the last range retries the earlier ones.
        // The authority does not pass until the log is empty.
        boolean _ = drain(state, last == Long.MAX_VALUE ? 0 : after, last);
        return members.size();
    }

    private List<LoggedRequest> storeInShards(
            MigrationState state, List<MemberProfile> members, List<LoggedRequest> requests) throws ShardException {
        Map<Long, Set<Account>> affected = new TreeMap<>();
        members.forEach(member -> affected.put(member.id(), new LinkedHashSet<>(member.accounts())));
        // Another application may have removed an account without logging it, before the migration began again.
        for (MemberProfile previous : shards.read(affected.keySet())) {
            Objects.requireNonNull(affected.get(previous.id())).addAll(previous.accounts());
        }
        // An account that neither database shows may still arrive with a late copy of an older version.
        for (LoggedRequest request : requests) {
            Set<Account> accounts = affected.get(request.member());
            Account account = request.account();
            if (accounts != null && account != null) {
                accounts.add(account);
            }
        }
        List<AccountClaim> claims = new ArrayList<>();
        for (MemberProfile member : members) {
            for (Account account : Objects.requireNonNull(affected.get(member.id()))) {
                claims.add(new AccountClaim(
                        account,
                        member.id(),
                        member.version(),
                        member.accounts().contains(account)));
            }
        }
        shards.storeClaims(state, claims);
        return shards.store(state, members, requests);
    }

    /**
     * Moves to a successor of the given state.
     *
     * @throws MigrationException if the state has changed meanwhile, or the change log cannot be drained
     */
    public void advance(MigrationState from, MigrationState to, String reason) throws ShardException {
        boolean passesAuthority = to.term() != from.term();
        // The first fence stops the old authority's late requests; the second, late mirror writes to the new one.
        if (passesAuthority || (from.phase().isHold() && from.term() == from.epoch())) {
            authority(from).fence(from.epoch());
        }
        if (passesAuthority) {
            drainCompletely(from);
        }
        if (from.phase() == MigrationPhase.COMPLETE && to.phase().inProgress()) {
            shards.reopen(to.epoch());
        }
        if (!states.append(to, reason)) {
            throw new MigrationException("The state has changed meanwhile. Check 'member migrate status'.");
        }
    }
}
