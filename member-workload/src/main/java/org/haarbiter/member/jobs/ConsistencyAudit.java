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

    /** The number of members that are read at once with their accounts: so many fit into one answer of a search cluster. */
    private static final int MEMBER_PAGE_SIZE = 200;

    /** The time between two checks. By then a request has ended, or the service has finished the work that the request began. */
    public static final int RECHECK_DELAY_SECONDS = 15;

    /** The most accounts in memory, of all shards together. */
    private static final int MAX_PENDING = 50_000;

    /** The most findings of one audit, which ends there. Once these are mended, the next audit finds the rest. */
    public static final int MAX_FINDINGS = 10_000;

    /** The kinds of faults. */
    public enum Kind {
        /** The account's shard names another member as the owner: two members may believe that the account is theirs. */
        DUPLICATE_BINDING,
        /** The account's shard knows no owner: the account could be given away. */
        MISSING_OWNER,
        /** The account is kept for a member who doesn't have it. */
        ORPHANED_OWNER;

        /** The kind's name, as people read it. */
        public String label() {
            return SettingsSection.kebab(this);
        }
    }

    /** One account that isn't as it should be. */
    public record Finding(Kind kind, Account account, long member) {}

    /**
     * A member whose version or accounts in a copy differ from those in its shard. A request that is under way looks the same for a
     * moment.
     *
     * @param storedVersion the copy's version of the member; 0 if the copy lacks the member
     */
    public record StaleMember(String store, long member, long version, long storedVersion) {}

    private final MemberSettings settings;
    private final ShardStore shards;
    private final Bindings bindings;
    private final DerivedStores stores;

    /** Creates an audit of these shards and copies. */
    public ConsistencyAudit(MemberSettings settings, ShardStore shards, Bindings bindings, DerivedStores stores) {
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.stores = stores;
    }

    /** Hears of stale members, of which there may be very many. */
    public interface StaleVisitor {
        /** Receives one stale member; returns whether the finder wants more. */
        boolean visit(StaleMember stale) throws ShardException, DerivedStoreException;
    }

    /** The members that differ between a copy and their shard, up to {@value #MAX_FINDINGS}. */
    public List<StaleMember> findStale() throws ShardException, DerivedStoreException {
        List<StaleMember> findings = new ArrayList<>();
        findStale(item -> findings.add(item) && findings.size() < MAX_FINDINGS);
        return findings;
    }

    /** Hands the stale members to the finder, one after the other. */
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

    /** Checks again, and returns whether the copy is still wrong in the same way. */
    public boolean persists(StaleMember previous) throws ShardException, DerivedStoreException {
        List<MemberProfile> member = shards.members().getAll(List.of(previous.member()));
        return !member.isEmpty()
                && compare(previous.store(), member).stream()
                        .anyMatch(current -> current.storedVersion() == previous.storedVersion()
                                && (previous.storedVersion() <= previous.version()
                                        || current.storedVersion() > current.version()));
    }

    /** Writes a member to a copy again, if the copy has an older version, or a version that the shard has lost. */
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
     * The current findings, up to {@value #MAX_FINDINGS} accounts. A request that is under way can look like a fault: see whether the finding
     * {@link #persists(Finding) lasts}.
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

    /** Checks again, and returns whether the account is still wrong in the same way. */
    public boolean persists(Finding finding) throws ShardException {
        return finding.equals(recheck(finding));
    }

    /** Checks a finding's account again, and returns its present fault; null if there is none. */
    private @Nullable Finding recheck(Finding finding) throws ShardException {
        Owner owner = shards.bindings().owner(finding.account());
        boolean bound =
                shards.bindings().lookup(finding.member(), finding.account()).result() == Result.BOUND;
        return evaluate(finding.account(), finding.member(), bound, owner == null ? null : owner.member());
    }

    /**
     * Judges one account; all checks use this method.
     *
     * @param bound whether the member has the account, by the member's shard
     * @param owner the account's owner, by the account's shard; null for none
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

    /** Gathers the questions for each shard, so that one query covers many accounts. Each account's other half is in another shard. */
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
     * Mends a finding by the data of the members' shards, if possible, and writes it into the table {@code finding}.
     *
     * @return whether the finding was mended; an account with two members is locked, and waits for an operator
     */
    public boolean repair(Finding finding) throws ShardException {
        boolean fixed = fix(finding);
        // An account that changed hands during the audit looks the same, once.
        if (!fixed && recheck(finding) != null) {
            shards.audit().lock(finding.account());
        }
        shards.audit().recordFinding(finding.kind().label(), finding.account(), finding.member(), fixed, "audit");
        return fixed;
    }

    /**
     * Unlocks accounts that one of their two members has given up meanwhile.
     *
     * @param findings the findings of a whole {@link #run}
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
        // Of two members the other one may have given it up meanwhile.
        return shards.bindings().restore(finding.account(), finding.member());
    }
}
