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

/**
 * Finds anomalies, which violate no invariant but need an operator's attention. An audit only reports them.
 * Thread-safe.
 */
public final class AnomalyReport {
    private static final int PAGE_SIZE = 1_000;

    /** The age at which a reservation is reported. The service normally resolves one within seconds. */
    private static final int STALE_RESERVATION_SECONDS = 3_600;

    /** The kinds of anomalies. */
    public enum Kind {
        /** A member has more accounts than {@code audit.max-accounts}. */
        TOO_MANY_ACCOUNTS,
        /** More than {@code audit.max-former-members} members have unbound an account. */
        FREQUENT_REBINDING,
        /** An account has been reserved for an hour, so no member can bind it. */
        STALE_RESERVATION;

        /** The display name. */
        public String label() {
            return SettingsSection.kebab(this);
        }
    }

    /**
     * One anomaly.
     *
     * @param account the account; for a member with too many accounts, one of them
     * @param member the member; for a frequently rebound account, one of its former members
     * @param message a human-readable description
     */
    public record Anomaly(Kind kind, Account account, long member, String message) {}

    private final MemberSettings settings;
    private final ShardStore shards;

    /** Creates a report for these shards. */
    public AnomalyReport(MemberSettings settings, ShardStore shards) {
        this.settings = settings;
        this.shards = shards;
    }

    /**
     * Finds the current anomalies. Stops after the shard in which their number reaches {@value
     * ConsistencyAudit#MAX_FINDINGS}.
     */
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
                        item.members() + " members have unbound " + item.account() + " within "
                                + AuditStore.FORMER_RETENTION_DAYS + " days"));
            }
            for (BindingRow item : shards.bindings()
                    .abandonedReservations(shard, STALE_RESERVATION_SECONDS, 0, ConsistencyAudit.MAX_FINDINGS)) {
                anomalies.add(new Anomaly(
                        Kind.STALE_RESERVATION,
                        item.account(),
                        item.member(),
                        item.account() + " has been reserved for member " + item.member()
                                + " for more than an hour: check the log of 'member serve'"));
            }
        }
        return anomalies;
    }

    /** Writes the anomalies to the table {@code finding}, and purges former members that are too old to report. */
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
