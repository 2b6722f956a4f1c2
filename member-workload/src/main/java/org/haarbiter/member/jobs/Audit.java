package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.copies.Copies;
import org.haarbiter.member.copies.Copy;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.Owner;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Member;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.Shards;
import org.haarbiter.member.store.Shards.Pair;
import org.haarbiter.member.store.Shards.Version;
import org.haarbiter.settings.Section;
import org.jspecify.annotations.Nullable;

/** Compares the members' accounts with the accounts' owners, over all shards. */
public final class Audit {
    private static final int PAGE = 1_000;

    /** The number of members that are read at once with their accounts: so many fit into one answer of a search cluster. */
    private static final int WHOLE_MEMBERS = 200;

    /** The time between two checks. By then a request has ended, or the service has finished the work that the request began. */
    public static final int SECOND_LOOK_SECONDS = 15;

    /** The most accounts in memory, of all shards together. */
    private static final int WAITING = 50_000;

    /** The most findings of one audit, which ends there. Once these are mended, the next audit finds the rest. */
    public static final int MOST = 10_000;

    /** The kinds of faults. */
    public enum Kind {
        /** The account's shard names another member as the owner: two members may believe that the account is theirs. */
        HELD_BY_TWO,
        /** The account's shard knows no owner: the account could be given away. */
        WITHOUT_OWNER,
        /** The account is kept for a member who doesn't have it. */
        FOR_NOBODY;

        /** The kind's name, as people read it. */
        public String word() {
            return Section.kebab(this);
        }
    }

    /** One account that isn't as it should be. */
    public record Finding(Kind kind, Account account, long member) {}

    /**
     * A member whose version or accounts in a copy differ from those in its shard. A request that is under way looks the same for a
     * moment.
     *
     * @param kept the copy's version of the member; 0 if the copy lacks the member
     */
    public record Stale(String copy, long member, long version, long kept) {}

    private final MemberSettings settings;
    private final Shards shards;
    private final Bindings bindings;
    private final Copies copies;

    /** Creates an audit of these shards and copies. */
    public Audit(MemberSettings settings, Shards shards, Bindings bindings, Copies copies) {
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.copies = copies;
    }

    /** Hears of stale members, of which there may be very many. */
    public interface Finder {
        /** Receives one stale member; returns whether the finder wants more. */
        boolean found(Stale stale) throws ShardException, CopyException;
    }

    /** The members that differ between a copy and their shard, up to {@value #MOST}. */
    public List<Stale> stale() throws ShardException, CopyException {
        List<Stale> found = new ArrayList<>();
        stale(one -> found.add(one) && found.size() < MOST);
        return found;
    }

    /** Hands the stale members to the finder, one after the other. */
    public void stale(Finder finder) throws ShardException, CopyException {
        for (Shard shard :
                copies.all().isEmpty() ? List.<Shard>of() : settings.shards().shards()) {
            List<Version> page = shards.members(shard, 0, WHOLE_MEMBERS);
            while (!page.isEmpty()) {
                List<Member> members =
                        shards.members(shard, page.stream().map(Version::member).toList());
                for (String copy : copies.all().keySet()) {
                    for (Stale one : compared(copy, members)) {
                        if (!finder.found(one)) {
                            return;
                        }
                    }
                }
                page = shards.members(shard, page.get(page.size() - 1).member(), WHOLE_MEMBERS);
            }
        }
    }

    private List<Stale> compared(String name, List<Member> members) throws CopyException {
        Copy copy = Objects.requireNonNull(copies.all().get(name));
        Map<String, Entry> all = copy.entries(
                members.stream().map(one -> Long.toString(one.id())).toList());
        List<Stale> found = new ArrayList<>();
        for (Member member : members) {
            Entry kept = all.get(Long.toString(member.id()));
            if (kept == null ? copy.complete() : !kept.equals(Entry.of(member))) {
                found.add(new Stale(name, member.id(), member.version(), kept == null ? 0 : kept.version()));
            }
        }
        return found;
    }

    /** Checks again, and returns whether the copy is still wrong in the same way. */
    public boolean lasts(Stale before) throws ShardException, CopyException {
        List<Member> member = shards.members(List.of(before.member()));
        return !member.isEmpty()
                && compared(before.copy(), member).stream()
                        .anyMatch(now -> now.kept() == before.kept()
                                && (before.kept() <= before.version() || now.kept() > now.version()));
    }

    /** Writes a member to a copy again, if the copy has an older version, or a version that the shard has lost. */
    public void repair(Stale stale) throws ShardException, CopyException {
        if (stale.kept() > stale.version()) {
            shards.passBy(stale.member(), stale.kept());
        }
        Copy copy = copies.all().get(stale.copy());
        Member now = shards.member(stale.member());
        if (copy != null && now != null) {
            copy.put(List.of(Entry.of(now)));
        }
    }

    /**
     * The current findings, up to {@value #MOST} accounts. A request that is under way can look like a fault: see whether the finding
     * {@link #lasts(Finding) lasts}.
     */
    public List<Finding> run() throws ShardException {
        List<Finding> found = new ArrayList<>();
        Questions owners = new Questions(found, this::withoutOwner);
        Questions members = new Questions(found, this::forNobody);
        for (Shard shard : settings.shards().shards()) {
            List<Pair> page = shards.bindings(shard, Long.MIN_VALUE, "", PAGE);
            while (!page.isEmpty() && found.size() < MOST) {
                for (Pair bound : page) {
                    owners.add(settings.shards().ofAccount(bound.account()), bound);
                }
                Pair last = page.get(page.size() - 1);
                page = shards.bindings(shard, last.member(), last.account().platform(), PAGE);
            }
            page = shards.owners(shard, "", "", PAGE);
            while (!page.isEmpty() && found.size() < MOST) {
                for (Pair owned : page) {
                    members.add(settings.shards().ofMember(owned.member()), owned);
                }
                Account last = page.get(page.size() - 1).account();
                page = shards.owners(shard, last.platform(), last.name(), PAGE);
            }
        }
        owners.askAll();
        members.askAll();
        return found.size() > MOST ? found.subList(0, MOST) : found;
    }

    /** Checks again, and returns whether the account is still wrong in the same way. */
    public boolean lasts(Finding finding) throws ShardException {
        return finding.equals(again(finding));
    }

    /** Checks a finding's account again, and returns its present fault; null if there is none. */
    private @Nullable Finding again(Finding finding) throws ShardException {
        Owner owner = shards.owner(finding.account());
        boolean has = shards.look(finding.member(), finding.account()).result() == Result.BOUND;
        return judged(finding.account(), finding.member(), has, owner == null ? null : owner.member());
    }

    /**
     * Judges one account; all checks use this method.
     *
     * @param has whether the member has the account, by the member's shard
     * @param owner the account's owner, by the account's shard; null for none
     */
    private static @Nullable Finding judged(Account account, long member, boolean has, @Nullable Long owner) {
        boolean owns = owner != null && owner == member;
        if (has == owns) {
            return null;
        }
        return new Finding(
                owns ? Kind.FOR_NOBODY : owner == null ? Kind.WITHOUT_OWNER : Kind.HELD_BY_TWO, account, member);
    }

    private List<@Nullable Finding> withoutOwner(Shard shard, List<Pair> bound) throws ShardException {
        Map<Account, Long> owners =
                shards.owners(shard, bound.stream().map(Pair::account).toList());
        return bound.stream()
                .map(one -> judged(one.account(), one.member(), true, owners.get(one.account())))
                .toList();
    }

    private List<@Nullable Finding> forNobody(Shard shard, List<Pair> owned) throws ShardException {
        Set<Pair> bound = shards.bound(shard, owned);
        return owned.stream()
                .map(one -> judged(one.account(), one.member(), bound.contains(one), one.member()))
                .toList();
    }

    private interface Question {
        List<@Nullable Finding> ask(Shard shard, List<Pair> pairs) throws ShardException;
    }

    /** Gathers the questions for each shard, so that one query covers many accounts. Each account's other half is in another shard. */
    private static final class Questions {
        private final Map<Shard, List<Pair>> waiting = new HashMap<>();
        private final List<Finding> found;
        private final Question question;
        private int count;

        Questions(List<Finding> found, Question question) {
            this.found = found;
            this.question = question;
        }

        void add(Shard shard, Pair pair) throws ShardException {
            List<Pair> pairs = waiting.computeIfAbsent(shard, first -> new ArrayList<>());
            pairs.add(pair);
            count++;
            if (pairs.size() == PAGE) {
                ask(shard, pairs);
                pairs.clear();
                count -= PAGE;
            } else if (count == WAITING) {
                askAll();
            }
        }

        void askAll() throws ShardException {
            for (Map.Entry<Shard, List<Pair>> one : waiting.entrySet()) {
                ask(one.getKey(), one.getValue());
            }
            waiting.clear();
            count = 0;
        }

        private void ask(Shard shard, List<Pair> pairs) throws ShardException {
            if (!pairs.isEmpty()) {
                question.ask(shard, pairs).stream().filter(Objects::nonNull).forEach(found::add);
            }
        }
    }

    /**
     * Mends a finding by the data of the members' shards, if possible, and writes it into the table {@code finding}.
     *
     * @return whether the finding was mended; an account with two members is locked, and waits for an operator
     */
    public boolean repair(Finding finding) throws ShardException {
        boolean mended = mend(finding);
        // An account that changed hands during the audit looks the same, once.
        if (!mended && again(finding) != null) {
            shards.lock(finding.account());
        }
        shards.record(finding.kind().word(), finding.account(), finding.member(), mended, "audit");
        return mended;
    }

    /**
     * Unlocks accounts that one of their two members has given up meanwhile.
     *
     * @param found the findings of a whole {@link #run}
     */
    public void unlockAllBut(List<Finding> found) throws ShardException {
        if (found.size() >= MOST) {
            return;
        }
        Set<Account> wrong = found.stream()
                .filter(one -> one.kind() == Kind.HELD_BY_TWO)
                .map(Finding::account)
                .collect(Collectors.toSet());
        for (Shard shard : settings.shards().shards()) {
            for (Pair locked : shards.locked(shard)) {
                if (!wrong.contains(locked.account())) {
                    shards.unlock(locked.account());
                }
            }
        }
    }

    private boolean mend(Finding finding) throws ShardException {
        if (finding.kind() == Kind.FOR_NOBODY) {
            bindings.settle(finding.account());
            return true;
        }
        // Of two members the other one may have given it up meanwhile.
        return shards.restore(finding.account(), finding.member());
    }
}
