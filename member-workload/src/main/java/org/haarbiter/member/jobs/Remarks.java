package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.store.Shards;
import org.haarbiter.member.store.Shards.Former;
import org.haarbiter.member.store.Shards.Pair;
import org.haarbiter.settings.Section;

/** Finds cases that break no rule but still need an operator's attention. An audit only reports them. For any thread. */
public final class Remarks {
    private static final int PAGE = 1_000;

    /** The age at which a reservation is reported. Each instance of the service normally ends a reservation after some seconds. */
    private static final int OLD_SECONDS = 3_600;

    /** The kinds of remarks. */
    public enum Kind {
        /** A member has more accounts than {@code audit.most-accounts}. */
        MANY_ACCOUNTS,
        /** More members than {@code audit.most-former-members} have given an account up. */
        CHANGES_HANDS,
        /** An account has been reserved for an hour, so that nobody can bind it. */
        OLD_RESERVATION;

        /** The kind's name, as people read it. */
        public String word() {
            return Section.kebab(this);
        }
    }

    /**
     * One report.
     *
     * @param account the account; for a member with many accounts, one of them
     * @param member the member; for an account that changes hands, one of its former members
     * @param sentence the report for people
     */
    public record Remark(Kind kind, Account account, long member, String sentence) {}

    private final MemberSettings settings;
    private final Shards shards;

    /** Prepares to examine these shards. */
    public Remarks(MemberSettings settings, Shards shards) {
        this.settings = settings;
        this.shards = shards;
    }

    /** The current remarks. The search ends with the shard in which their number reaches {@value Audit#MOST}. */
    public List<Remark> find() throws ShardException {
        List<Remark> found = new ArrayList<>();
        for (Shard shard : settings.shards().shards()) {
            if (found.size() >= Audit.MOST) {
                break;
            }
            manyAccounts(shard, found);
            for (Former one : shards.former(shard, settings.usual().formerMembers(), Audit.MOST)) {
                found.add(new Remark(
                        Kind.CHANGES_HANDS,
                        one.account(),
                        one.member(),
                        one.members() + " members have given up " + one.account() + " within " + Shards.FORMER_DAYS
                                + " days"));
            }
            for (Pair one : shards.abandoned(shard, OLD_SECONDS, 0, Audit.MOST)) {
                found.add(new Remark(
                        Kind.OLD_RESERVATION,
                        one.account(),
                        one.member(),
                        one.account() + " has been reserved for member " + one.member()
                                + " for more than an hour: the log of 'member serve' says why"));
            }
        }
        return found;
    }

    /** Writes the remarks into the table {@code finding}, and drops former members that are too old to be reported. */
    public void record(List<Remark> remarks) throws ShardException {
        for (Remark one : remarks) {
            shards.record(one.kind().word(), one.account(), one.member(), false, one.sentence());
        }
        for (Shard shard : settings.shards().shards()) {
            shards.forgetFormer(shard);
        }
    }

    private void manyAccounts(Shard shard, List<Remark> found) throws ShardException {
        int most = settings.usual().accounts();
        long member = Long.MIN_VALUE;
        int accounts = 0;
        List<Pair> page = shards.bindings(shard, member, "", PAGE);
        while (!page.isEmpty() && found.size() < Audit.MOST) {
            for (Pair bound : page) {
                accounts = bound.member() == member ? accounts + 1 : 1;
                member = bound.member();
                if (accounts == most + 1) {
                    found.add(new Remark(
                            Kind.MANY_ACCOUNTS,
                            bound.account(),
                            member,
                            "member " + member + " has more than " + most + " accounts"));
                }
            }
            page = shards.bindings(
                    shard, member, page.get(page.size() - 1).account().platform(), PAGE);
        }
    }
}
