package org.haarbiter.master.admin;

import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.SiteView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.WhyView;
import org.jspecify.annotations.Nullable;

/**
 * The calls that the admin API makes to a master. Thread-safe; no call blocks. Futures fail with an {@link AdminException}; any
 * other failure is a fault.
 *
 * <p>Only the leader knows leases and takes decisions, so views come from the leader. A master that doesn't lead fails with
 * {@link AdminException#notLeader}. If {@code local} is true, the master answers from its own knowledge instead. No other answer is
 * available while no leader can be elected.
 */
public interface AdminBackend {

    /** The fleet. */
    CompletableFuture<StatusView> status(boolean local);

    /** One group; fails with {@link AdminException.Kind#NOT_FOUND} where no agent and no entry named it. */
    CompletableFuture<GroupView> group(String name, boolean local);

    /** Each rule's verdict on one group; fails as {@link #group} does. */
    CompletableFuture<WhyView> explain(String name, boolean local);

    /** The plan of a switch that would start now; fails as {@link #group} does, and if the group isn't adopted. */
    CompletableFuture<PlanView> plan(PlanQuery query);

    /** One data centre; fails with {@link AdminException.Kind#NOT_FOUND} where no member is in one of that name. */
    CompletableFuture<SiteView> site(String name, boolean local);

    /**
     * The DNS names of the groups.
     *
     * @param group the only group to show; null for all. Fails as {@link #group} does
     * @param verifyNow whether every authoritative server is asked first
     */
    CompletableFuture<DnsView> dns(@Nullable String group, boolean verifyNow, boolean local);

    /** All groups of endpoints. */
    CompletableFuture<EndpointsView> endpoints(boolean local);

    /** One group of endpoints; fails with {@link AdminException.Kind#NOT_FOUND} if there is none of that name. */
    CompletableFuture<EndpointGroupView> endpointGroup(String name, boolean local);

    /** The switch log. */
    CompletableFuture<AuditLogView> auditLog(LogQuery query, boolean local);

    /**
     * The availability report of the groups.
     *
     * @param group the only group to report on; null for all. Fails as {@link #group} does
     * @param site counts only the time while the primary was in this site; null for all sites
     * @param sinceMillis the beginning of the period
     */
    CompletableFuture<ReportView> report(
            @Nullable String group, @Nullable String site, long sinceMillis, boolean local);

    /** The masters. */
    CompletableFuture<MastersView> masters(boolean local);

    /** A consistent copy of the replicated state. Unless {@code local} is true, it has every entry that was committed before the call. */
    CompletableFuture<Backup> backup(boolean local);

    /**
     * Carries out a manual act. The request is well-formed: it has a known action, a reason, a caller, and a group or member if the
     * action needs them.
     *
     * @return a future that completes once the act is committed, or refused with a sentence
     */
    CompletableFuture<CommandResult> execute(AdminCommand command);

    /** The answer that an act would get now. Nothing changes. Fails as a bad request for acts that the decision thread doesn't judge. */
    CompletableFuture<CommandResult> validate(AdminCommand command);

    /** Whether this master leads, as far as it knows. Returns at once. */
    boolean isLeader();

    /**
     * The switch to plan.
     *
     * @param failover whether the primary is replaced as if it were lost, even if it is well
     * @param target the member that is to take over; null for the best
     */
    record PlanQuery(
            String group, boolean failover, @Nullable String target) {}

    /**
     * A filter for the switch log.
     *
     * @param group the only group to show; null for all
     * @param epoch only the switch of this epoch; 0 for all
     * @param limit the maximum number of switches, and also of other events, 1 to 1000
     * @param sinceMillis only switches that began, and other events that happened, at this time or later; 0 for all
     * @param afterIndex only entries after this index; 0 for all
     * @param untilMillis only switches and events that began at this time or earlier; {@code Long.MAX_VALUE} for all
     * @param kind only switches or other events of this kind; null for all
     * @param actor only switches and events by a rule or operator whose name contains this word; null for all
     * @param member only switches and events about this member; null for all
     */
    record LogQuery(
            @Nullable String group,
            long epoch,
            int limit,
            long sinceMillis,
            long afterIndex,
            long untilMillis,
            @Nullable String kind,
            @Nullable String actor,
            @Nullable String member) {}
}
