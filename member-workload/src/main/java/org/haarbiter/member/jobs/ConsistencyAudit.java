package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStore;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.AuditCursor;
import org.haarbiter.member.store.AuditCursor.Phase;
import org.haarbiter.member.store.AuditStore;
import org.haarbiter.member.store.AuditStore.FormerMembers;
import org.haarbiter.member.store.BindingRow;
import org.haarbiter.member.store.MemberVersion;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;

/** Compares the members' accounts with the accounts' owners and the derived stores, and repairs them. Thread-safe. */
public final class ConsistencyAudit {
    private static final int PAGE_SIZE = 1_000;

    /** The number of members read per batch; this many fit into one search cluster response. */
    private static final int MEMBER_PAGE_SIZE = 200;

    /**
     * The time between two checks. By then a request has ended, or the service has finished the work that the request
     * began.
     */
    public static final int RECHECK_DELAY_SECONDS = 15;

    /**
     * The maximum number of rows in a batch. With a thousand shards, one query of another shard then covers 20 rows.
     */
    static final int MAX_BATCH_ROWS = 20_000;

    /** The age at which a reservation is reported. The service normally resolves one within seconds. */
    private static final int STALE_RESERVATION_SECONDS = 3_600;

    /** A report stops at about this many findings. Once they are repaired, the next one has the rest. */
    public static final int MAX_FINDINGS = 10_000;

    /** The kinds of inconsistency. */
    public enum Kind {
        /** The account's shard records a different owner, so two members may be bound to the account. */
        DUPLICATE_BINDING,
        /** The account's shard records no owner, so another member could bind the account. */
        MISSING_OWNER,
        /** The recorded owner is not bound to the account. */
        ORPHANED_OWNER;

        /** The display name. */
        public String label() {
            return EnumLabels.kebab(this);
        }
    }

    /**
     * One inconsistent account.
     *
     * @param owner the member that the account's shard records; null for none
     */
    public record Finding(
            Kind kind,
            Account account,
            long member,
            @Nullable Long owner) {
        @Override
        public String toString() {
            return kind.label() + " " + account + ", member " + member
                    + (kind == Kind.DUPLICATE_BINDING ? " and member " + owner : "");
        }
    }

    /**
     * A member whose version or accounts in a derived store differ from its shard. A request in progress briefly looks
     * the same.
     *
     * @param storedVersion the version in the derived store; 0 if the member is missing
     */
    public record StaleMember(String store, long member, long version, long storedVersion) {}

    private final MemberSettings settings;
    private final ShardStore shards;
    private final Bindings bindings;
    private final DerivedStores stores;

    /** Creates an audit of these shards and derived stores. */
    public ConsistencyAudit(MemberSettings settings, ShardStore shards, Bindings bindings, DerivedStores stores) {
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.stores = stores;
    }

    /** The members of all shards that differ in a derived store, up to about {@value #MAX_FINDINGS}. Not throttled. */
    public List<StaleMember> findStale() throws ShardException, DerivedStoreException {
        List<StaleMember> stale = new ArrayList<>();
        for (Shard shard : settings.shards().shards()) {
            AuditBatch batch = new AuditBatch(shard, AuditCursor.startOf(Phase.MEMBERS));
            while (!batch.cursor.isDone() && stale.size() + batch.stale.size() < MAX_FINDINGS) {
                scan(batch, MAX_BATCH_ROWS);
                batch.rethrow(DerivedStoreException.class);
            }
            stale.addAll(batch.stale);
        }
        return stale;
    }

    /** Checks up to {@code limit} rows of the batch's current phase, and advances its cursor. */
    void scan(AuditBatch batch, int limit) throws ShardException {
        batch.cursor = switch (batch.cursor.phase()) {
            case BINDINGS -> scanBindings(batch, limit);
            case OWNERS -> scanOwners(batch, limit);
            case FORMER_MEMBERS -> scanFormerMembers(batch, Math.min(limit, PAGE_SIZE));
            case MEMBERS -> scanMembers(batch, Math.min(limit, MEMBER_PAGE_SIZE));
            case DONE -> batch.cursor;
        };
    }

    private AuditCursor scanBindings(AuditBatch batch, int limit) throws ShardException {
        long member = batch.cursor.member();
        String platform = batch.cursor.account().platform();
        List<BindingRow> page = shards.audit().bindings(batch.shard, member, platform, limit);
        int maxAccounts = settings.audit().maxAccounts();
        // The previous page may have ended within a member.
        int accounts = shards.audit().countBindings(batch.shard, member, platform);
        for (BindingRow binding : page) {
            accounts = binding.member() == member ? accounts + 1 : 1;
            member = binding.member();
            if (accounts == maxAccounts + 1) {
                String message = "member " + member + " has more than " + maxAccounts + " accounts";
                batch.anomalies.add(new Anomaly(Anomaly.Kind.TOO_MANY_ACCOUNTS, binding.account(), member, message));
            }
        }
        crossCheck(batch, page, row -> settings.shards().ofAccount(row.account()), this::checkOwners);
        return page.size() < limit
                ? AuditCursor.startOf(Phase.OWNERS)
                : new AuditCursor(Phase.BINDINGS, member, page.get(limit - 1).account());
    }

    private AuditCursor scanOwners(AuditBatch batch, int limit) throws ShardException {
        Account after = batch.cursor.account();
        List<BindingRow> page = shards.audit().owners(batch.shard, after.platform(), after.name(), limit);
        crossCheck(batch, page, row -> settings.shards().ofMember(row.member()), this::checkBindings);
        if (page.size() == limit) {
            return new AuditCursor(Phase.OWNERS, 0, page.get(limit - 1).account());
        }
        for (BindingRow row :
                shards.bindings().abandonedReservations(batch.shard, STALE_RESERVATION_SECONDS, 0, PAGE_SIZE)) {
            String message = row.account() + " has been reserved for member " + row.member()
                    + " for more than an hour: check the log of 'member serve'";
            batch.anomalies.add(new Anomaly(Anomaly.Kind.STALE_RESERVATION, row.account(), row.member(), message));
        }
        return AuditCursor.startOf(Phase.FORMER_MEMBERS);
    }

    private AuditCursor scanFormerMembers(AuditBatch batch, int limit) throws ShardException {
        List<FormerMembers> page = shards.audit().formerMembers(batch.shard, batch.cursor.account(), limit);
        batch.rows += page.size();
        for (FormerMembers row : page) {
            if (row.members() > settings.audit().maxFormerMembers()) {
                String message = row.members() + " members have unbound " + row.account() + " within "
                        + AuditStore.FORMER_RETENTION_DAYS + " days";
                batch.anomalies.add(new Anomaly(Anomaly.Kind.FREQUENT_REBINDING, row.account(), row.member(), message));
            }
        }
        return page.size() < limit
                ? AuditCursor.startOf(Phase.MEMBERS)
                : new AuditCursor(Phase.FORMER_MEMBERS, 0, page.get(limit - 1).account());
    }

    private AuditCursor scanMembers(AuditBatch batch, int limit) throws ShardException {
        List<MemberVersion> page = stores.all().isEmpty()
                ? List.of()
                : shards.members().versionsAfter(batch.shard, batch.cursor.member(), limit);
        if (page.isEmpty()) {
            return AuditCursor.startOf(Phase.DONE);
        }
        batch.rows += page.size();
        List<MemberProfile> members = shards.members()
                .getAll(batch.shard, page.stream().map(MemberVersion::member).toList());
        for (String store : stores.all().keySet()) {
            batch.attempt(store, members.size(), () -> batch.stale.addAll(compare(store, members)));
        }
        return new AuditCursor(Phase.MEMBERS, page.getLast().member(), batch.cursor.account());
    }

    private List<StaleMember> compare(String name, List<MemberProfile> members) throws DerivedStoreException {
        DerivedStore store = Objects.requireNonNull(stores.all().get(name));
        Map<String, MemberDocument> documents = store.documents(
                members.stream().map(item -> Long.toString(item.id())).toList());
        List<StaleMember> findings = new ArrayList<>();
        for (MemberProfile member : members) {
            MemberDocument stored = documents.get(Long.toString(member.id()));
            if (stored == null ? store.needsAllMembers() : !stored.equals(MemberDocument.of(member))) {
                findings.add(
                        new StaleMember(name, member.id(), member.version(), stored == null ? 0 : stored.version()));
            }
        }
        return findings;
    }

    /** Rechecks whether the member is still stale in the same way. */
    public boolean persists(StaleMember previous) throws ShardException, DerivedStoreException {
        List<MemberProfile> member = shards.members().getAll(List.of(previous.member()));
        return !member.isEmpty()
                && compare(previous.store(), member).stream()
                        .anyMatch(current -> current.storedVersion() == previous.storedVersion()
                                && (previous.storedVersion() <= previous.version()
                                        || current.storedVersion() > current.version()));
    }

    /** Rewrites a member to a derived store that has an older version, or a version that the shard has lost. */
    public void repair(StaleMember stale) throws ShardException, DerivedStoreException {
        if (stale.storedVersion() > stale.version()) {
            shards.members().advanceVersionPast(stale.member(), stale.storedVersion());
        }
        DerivedStore store = stores.all().get(stale.store());
        MemberProfile current = shards.members().get(stale.member());
        if (store != null && current != null) {
            store.put(List.of(MemberDocument.of(current)));
        }
    }

    /**
     * Returns the current findings of all shards, up to about {@value #MAX_FINDINGS}. Not throttled. A request in
     * progress can look inconsistent, so check whether a finding {@link #persists(Finding) persists}.
     */
    public List<Finding> run() throws ShardException {
        List<Finding> findings = new ArrayList<>();
        for (Shard shard : settings.shards().shards()) {
            AuditBatch batch = new AuditBatch(shard, AuditCursor.START);
            while (batch.cursor.phase() != Phase.FORMER_MEMBERS
                    && findings.size() + batch.findings.size() < MAX_FINDINGS) {
                scan(batch, MAX_BATCH_ROWS);
                batch.rethrow(ShardException.class);
            }
            findings.addAll(batch.findings);
        }
        return findings;
    }

    /** Rechecks whether the account is still inconsistent for this member. */
    public boolean persists(Finding finding) throws ShardException {
        Finding current = recheck(finding);
        // Repairing one of two bindings without an owner turns the other into a duplicate.
        return current != null && (current.kind() == Kind.ORPHANED_OWNER) == (finding.kind() == Kind.ORPHANED_OWNER);
    }

    /** Returns the current finding for the same account and member; null if they are consistent. */
    private @Nullable Finding recheck(Finding finding) throws ShardException {
        Owner owner = shards.bindings().owner(finding.account());
        boolean bound =
                shards.bindings().lookup(finding.member(), finding.account()).result() == Result.BOUND;
        return evaluate(finding.account(), finding.member(), bound, owner == null ? null : owner.member());
    }

    /**
     * Evaluates one account; all checks use this method.
     *
     * @param bound whether the member's shard has the binding
     * @param owner the owner in the account's shard; null for none
     */
    private static @Nullable Finding evaluate(Account account, long member, boolean bound, @Nullable Long owner) {
        boolean owns = owner != null && owner == member;
        if (bound == owns) {
            return null;
        }
        return new Finding(
                owns ? Kind.ORPHANED_OWNER : owner == null ? Kind.MISSING_OWNER : Kind.DUPLICATE_BINDING,
                account,
                member,
                owner);
    }

    private List<@Nullable Finding> checkOwners(Shard shard, List<BindingRow> bound) throws ShardException {
        Map<Account, Long> owners = shards.audit()
                .owners(shard, bound.stream().map(BindingRow::account).toList());
        return bound.stream()
                .map(item -> evaluate(item.account(), item.member(), true, owners.get(item.account())))
                .toList();
    }

    private List<@Nullable Finding> checkBindings(Shard shard, List<BindingRow> owned) throws ShardException {
        Set<BindingRow> bound = shards.audit().bound(shard, owned);
        return owned.stream()
                .map(item -> evaluate(item.account(), item.member(), bound.contains(item), item.member()))
                .toList();
    }

    private interface BatchLookup {
        List<@Nullable Finding> check(Shard shard, List<BindingRow> pairs) throws ShardException;
    }

    /** Compares rows with their counterparts in other shards, with one query for many rows. */
    private static void crossCheck(
            AuditBatch batch, List<BindingRow> page, Function<BindingRow, Shard> otherShard, BatchLookup lookup) {
        batch.rows += page.size();
        page.stream().collect(Collectors.groupingBy(otherShard)).forEach((shard, rows) -> {
            for (int i = 0; i < rows.size(); i += PAGE_SIZE) {
                List<BindingRow> part = rows.subList(i, Math.min(rows.size(), i + PAGE_SIZE));
                batch.attempt(
                        "group " + shard.group(),
                        part.size(),
                        () -> lookup.check(shard, part).stream()
                                .filter(Objects::nonNull)
                                .forEach(batch.findings::add));
            }
        });
    }

    /**
     * Repairs a finding from the members' shards if possible, and records it in the table {@code finding}.
     *
     * @return whether it was repaired; an account with two members is locked until an operator resolves it
     */
    public boolean repair(Finding finding) throws ShardException {
        // An account that was rebound during the audit briefly looks like a duplicate.
        boolean fixed = fix(finding) || recheck(finding) == null;
        Account account = finding.account();
        Shard shard = settings.shards().ofAccount(account);
        String kind = fixed ? finding.kind().label() : AuditStore.DUPLICATE_BINDING;
        // Record it first: only a recorded duplicate is ever unlocked. For the same reason, leave it to
        // unlockIfResolved to mark a duplicate as repaired.
        boolean resolved = !kind.equals(AuditStore.DUPLICATE_BINDING);
        shards.audit().recordFinding(shard, kind, account, finding.member(), resolved, "audit");
        if (!fixed) {
            shards.audit().lock(account);
        } else if (!resolved) {
            unlockIfResolved(account, shards.audit().duplicates(shard).getOrDefault(account, List.of()));
        }
        return fixed;
    }

    /** Unlocks the accounts of the batch's shard that all but one of their members have since unbound. */
    void unlockResolved(AuditBatch batch) throws ShardException {
        shards.audit()
                .duplicates(batch.shard)
                .forEach((account, members) ->
                        batch.attempt(account.toString(), 1, () -> unlockIfResolved(account, members)));
    }

    private void unlockIfResolved(Account account, List<Long> members) throws ShardException {
        for (long member : members) {
            if (!shards.bindings().restore(account, member)) {
                // Restoring an earlier member may have unlocked it.
                shards.audit().lock(account);
                return;
            }
        }
        shards.audit().unlock(account);
        // The owner row was kept while it was locked, even if the owner unbound the account.
        bindings.settle(account);
    }

    private boolean fix(Finding finding) throws ShardException {
        if (finding.kind() == Kind.ORPHANED_OWNER) {
            bindings.settle(finding.account());
            return true;
        }
        // One of the two members may have unbound the account since.
        return shards.bindings().restore(finding.account(), finding.member());
    }
}
