package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.settings.SettingsSection;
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
import org.haarbiter.member.store.BindingRow;
import org.haarbiter.member.store.MemberVersion;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;

/** Compares the members' accounts with the accounts' owners, over all shards. */
public final class ConsistencyAudit {
    private static final int PAGE_SIZE = 1_000;

    /** The number of members read per batch; this many fit into one search cluster response. */
    private static final int MEMBER_PAGE_SIZE = 200;

    /** The time between two checks. By then a request has ended, or the service has finished the work that the request began. */
    public static final int RECHECK_DELAY_SECONDS = 15;

    /** The maximum number of accounts in memory, across all shards. */
    private static final int MAX_PENDING = 50_000;

    /** An audit stops at this many findings. Once they are repaired, the next audit finds the rest. */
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
            return SettingsSection.kebab(this);
        }
    }

    /** One inconsistent account. */
    public record Finding(Kind kind, Account account, long member) {}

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

    /** Receives stale members one at a time, because there may be very many. */
    public interface StaleVisitor {
        /** Receives one stale member; returns whether to continue. */
        boolean visit(StaleMember stale) throws ShardException, DerivedStoreException;
    }

    /** The members that differ between a derived store and their shard, up to {@value #MAX_FINDINGS}. */
    public List<StaleMember> findStale() throws ShardException, DerivedStoreException {
        List<StaleMember> findings = new ArrayList<>();
        findStale(item -> findings.add(item) && findings.size() < MAX_FINDINGS);
        return findings;
    }

    /** Passes each stale member to the visitor. */
    public void findStale(StaleVisitor visitor) throws ShardException, DerivedStoreException {
        for (Shard shard :
                stores.all().isEmpty() ? List.<Shard>of() : settings.shards().shards()) {
            List<MemberVersion> page = shards.members().versionsAfter(shard, 0, MEMBER_PAGE_SIZE);
            while (!page.isEmpty()) {
                List<MemberProfile> members = shards.members()
                        .getAll(shard, page.stream().map(MemberVersion::member).toList());
                for (String store : stores.all().keySet()) {
                    for (StaleMember item : compare(store, members)) {
                        if (!visitor.visit(item)) {
                            return;
                        }
                    }
                }
                page = shards.members()
                        .versionsAfter(shard, page.get(page.size() - 1).member(), MEMBER_PAGE_SIZE);
            }
        }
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
     * Returns the current findings, up to {@value #MAX_FINDINGS}. A request in progress can look inconsistent, so check
     * whether a finding {@link #persists(Finding) persists}.
     */
    public List<Finding> run() throws ShardException {
        List<Finding> findings = new ArrayList<>();
        LookupBatcher owners = new LookupBatcher(findings, this::checkOwners);
        LookupBatcher members = new LookupBatcher(findings, this::checkBindings);
        for (Shard shard : settings.shards().shards()) {
            List<BindingRow> page = shards.audit().bindings(shard, Long.MIN_VALUE, "", PAGE_SIZE);
            while (!page.isEmpty() && findings.size() < MAX_FINDINGS) {
                for (BindingRow binding : page) {
                    owners.add(settings.shards().ofAccount(binding.account()), binding);
                }
                BindingRow last = page.get(page.size() - 1);
                page = shards.audit()
                        .bindings(shard, last.member(), last.account().platform(), PAGE_SIZE);
            }
            page = shards.audit().owners(shard, "", "", PAGE_SIZE);
            while (!page.isEmpty() && findings.size() < MAX_FINDINGS) {
                for (BindingRow ownership : page) {
                    members.add(settings.shards().ofMember(ownership.member()), ownership);
                }
                Account last = page.get(page.size() - 1).account();
                page = shards.audit().owners(shard, last.platform(), last.name(), PAGE_SIZE);
            }
        }
        owners.flush();
        members.flush();
        return findings.size() > MAX_FINDINGS ? findings.subList(0, MAX_FINDINGS) : findings;
    }

    /** Rechecks whether the account is still inconsistent in the same way. */
    public boolean persists(Finding finding) throws ShardException {
        return finding.equals(recheck(finding));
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
                member);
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

    /**
     * Batches lookups per shard, so that one query covers many accounts. A binding and its owner row are in different
     * shards.
     */
    private static final class LookupBatcher {
        private final Map<Shard, List<BindingRow>> pending = new HashMap<>();
        private final List<Finding> findings;
        private final BatchLookup lookup;
        private int count;

        LookupBatcher(List<Finding> findings, BatchLookup lookup) {
            this.findings = findings;
            this.lookup = lookup;
        }

        void add(Shard shard, BindingRow pair) throws ShardException {
            List<BindingRow> pairs = pending.computeIfAbsent(shard, key -> new ArrayList<>());
            pairs.add(pair);
            count++;
            if (pairs.size() == PAGE_SIZE) {
                check(shard, pairs);
                pairs.clear();
                count -= PAGE_SIZE;
            } else if (count == MAX_PENDING) {
                flush();
            }
        }

        void flush() throws ShardException {
            for (Map.Entry<Shard, List<BindingRow>> item : pending.entrySet()) {
                check(item.getKey(), item.getValue());
            }
            pending.clear();
            count = 0;
        }

        private void check(Shard shard, List<BindingRow> pairs) throws ShardException {
            if (!pairs.isEmpty()) {
                lookup.check(shard, pairs).stream().filter(Objects::nonNull).forEach(findings::add);
            }
        }
    }

    /**
     * Repairs a finding from the members' shards if possible, and records it in the table {@code finding}.
     *
     * @return whether it was repaired; an account with two members is locked until an operator resolves it
     */
    public boolean repair(Finding finding) throws ShardException {
        boolean fixed = fix(finding);
        // An account that was rebound during the audit briefly looks the same.
        if (!fixed && recheck(finding) != null) {
            shards.audit().lock(finding.account());
        }
        shards.audit().recordFinding(finding.kind().label(), finding.account(), finding.member(), fixed, "audit");
        return fixed;
    }

    /**
     * Unlocks accounts that one of their two members has since unbound.
     *
     * @param findings the findings of a complete {@link #run}
     */
    public void unlockAllExcept(List<Finding> findings) throws ShardException {
        if (findings.size() >= MAX_FINDINGS) {
            return;
        }
        Set<Account> conflicting = findings.stream()
                .filter(item -> item.kind() == Kind.DUPLICATE_BINDING)
                .map(Finding::account)
                .collect(Collectors.toSet());
        for (Shard shard : settings.shards().shards()) {
            for (BindingRow locked : shards.audit().locked(shard)) {
                if (!conflicting.contains(locked.account())) {
                    shards.audit().unlock(locked.account());
                }
            }
        }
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
