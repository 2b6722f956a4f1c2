package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.AuditStore;
import org.haarbiter.member.store.AuditStore.FormerMembers;
import org.haarbiter.member.store.BindingRow;
import org.haarbiter.member.store.ShardStore;

/** Finds cases that break no rule but still need an operator's attention. An audit only reports them. For any thread. */
public final class AnomalyReport {
    private static final int PAGE_SIZE = 1_000;

    /** The age at which a reservation is reported. Each instance of the service normally ends a reservation after some seconds. */
    private static final int STALE_RESERVATION_SECONDS = 3_600;

    /** The kinds of remarks. */
    public enum Kind {
        /** A member has more accounts than {@code audit.max-accounts}. */
        TOO_MANY_ACCOUNTS,
        /** More members than {@code audit.max-former-members} have given an account up. */
        FREQUENT_REBINDING,
        /** An account has been reserved for an hour, so that nobody can bind it. */
        STALE_RESERVATION;

        /** The kind's name, as people read it. */
        public String label() {
            return SettingsSection.kebab(this);
        }
    }

    /**
     * One report.
     *
     * @param account the account; for a member with many accounts, one of them
     * @param member the member; for an account that changes hands, one of its former members
     * @param message the report for people
     */
    public record Anomaly(Kind kind, Account account, long member, String message) {}

    private final MemberSettings settings;
    private final ShardStore shards;

    /** Prepares to examine these shards. */
    public AnomalyReport(MemberSettings settings, ShardStore shards) {
        this.settings = settings;
        this.shards = shards;
    }

    /** The current remarks. The search ends with the shard in which their number reaches {@value ConsistencyAudit#MAX_FINDINGS}. */
    public List<Anomaly> find() throws ShardException {
        List<Anomaly> anomalies = new ArrayList<>();
        for (Shard shard : settings.shards().shards()) {
            if (anomalies.size() >= ConsistencyAudit.MAX_FINDINGS) {
                break;
            }
            findManyAccounts(shard, anomalies);
            for (FormerMembers item : shards.audit()
                    .formerMembers(shard, settings.thresholds().maxFormerMembers(), ConsistencyAudit.MAX_FINDINGS)) {
                anomalies.add(new Anomaly(
                        Kind.FREQUENT_REBINDING,
                        item.account(),
                        item.member(),
                        item.members() + " members have given up " + item.account() + " within "
                                + AuditStore.FORMER_RETENTION_DAYS + " days"));
            }
            for (BindingRow item : shards.bindings()
                    .abandonedReservations(shard, STALE_RESERVATION_SECONDS, 0, ConsistencyAudit.MAX_FINDINGS)) {
                anomalies.add(new Anomaly(
                        Kind.STALE_RESERVATION,
                        item.account(),
                        item.member(),
                        item.account() + " has been reserved for member " + item.member()
                                + " for more than an hour: the log of 'member serve' says why"));
            }
        }
        return anomalies;
    }

    /** Writes the remarks into the table {@code finding}, and drops former members that are too old to be reported. */
    public void record(List<Anomaly> anomalies) throws ShardException {
        for (Anomaly item : anomalies) {
            shards.audit().recordFinding(item.kind().label(), item.account(), item.member(), false, item.message());
        }
        for (Shard shard : settings.shards().shards()) {
            shards.audit().purgeFormerMembers(shard);
        }
    }

    private void findManyAccounts(Shard shard, List<Anomaly> anomalies) throws ShardException {
        int maxAccounts = settings.thresholds().maxAccounts();
        long member = Long.MIN_VALUE;
        int accounts = 0;
        List<BindingRow> page = shards.audit().bindings(shard, member, "", PAGE_SIZE);
        while (!page.isEmpty() && anomalies.size() < ConsistencyAudit.MAX_FINDINGS) {
            for (BindingRow binding : page) {
                accounts = binding.member() == member ? accounts + 1 : 1;
                member = binding.member();
                if (accounts == maxAccounts + 1) {
                    anomalies.add(new Anomaly(
                            Kind.TOO_MANY_ACCOUNTS,
                            binding.account(),
                            member,
                            "member " + member + " has more than " + maxAccounts + " accounts"));
                }
            }
            page = shards.audit()
                    .bindings(shard, member, page.get(page.size() - 1).account().platform(), PAGE_SIZE);
        }
    }
}
