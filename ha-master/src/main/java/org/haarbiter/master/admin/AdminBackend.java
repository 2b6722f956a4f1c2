package org.haarbiter.master.admin;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.api.ChangesView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ConfigView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.api.GroupHistoryView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.ScrapeTarget;
import org.haarbiter.common.api.SiteLossView;
import org.haarbiter.common.api.SiteView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TransitionView;
import org.haarbiter.common.api.WhyView;
import org.jspecify.annotations.Nullable;

/**
 * The master operations behind the admin API. Thread-safe; no call blocks. Futures fail with an {@link AdminException};
 * any other failure is a bug.
 *
 * <p>Only the leader tracks leases and makes decisions, so views come from the leader, and other masters fail with
 * {@link AdminException#notLeader}. If {@code local} is true, the master responds from its local state instead. That is
 * the only response available while no leader can be elected.
 */
public interface AdminBackend {

    /** Returns the fleet status. */
    CompletableFuture<StatusView> status(boolean local);

    /**
     * Returns one group; fails with {@link AdminException.Kind#NOT_FOUND} if no agent or log entry has mentioned it.
     */
    CompletableFuture<GroupView> group(String name, boolean local);

    /** Each rule's verdict on one group; fails as {@link #group} does. */
    CompletableFuture<WhyView> explain(String name, boolean local);

    /** A group's last hour of lag and commit wait; fails as {@link #group} does. */
    CompletableFuture<GroupHistoryView> history(String name, boolean local);

    /** Plans a switch as if it started now; fails as {@link #group} does, and if the group is not adopted. */
    CompletableFuture<PlanView> plan(PlanQuery query);

    /** The plan or the progress of an adoption or a release; fails as {@link #group} does. */
    CompletableFuture<TransitionView> transition(TransitionQuery query);

    /** Returns one site; fails with {@link AdminException.Kind#NOT_FOUND} if the site has no members and no masters. */
    CompletableFuture<SiteView> site(String name, boolean local);

    /** Predicts what the loss of a site would do to every group; fails as {@link #site} does. */
    CompletableFuture<SiteLossView> siteLoss(String name);

    /**
     * Returns the DNS records of the groups.
     *
     * @param group the only group to show; null for all. Fails as {@link #group} does
     * @param verifyNow whether to query every authoritative server first
     */
    CompletableFuture<DnsView> dns(@Nullable String group, boolean verifyNow, boolean local);

    /** Returns all endpoint groups. */
    CompletableFuture<EndpointsView> endpoints(boolean local);

    /** Returns one endpoint group; fails with {@link AdminException.Kind#NOT_FOUND} if it does not exist. */
    CompletableFuture<EndpointGroupView> endpointGroup(String name, boolean local);

    /** Queries the audit log. */
    CompletableFuture<AuditLogView> auditLog(LogQuery query, boolean local);

    /** Queries the change history; fails with {@link AdminException.Kind#NOT_FOUND} for an unknown change or group. */
    CompletableFuture<ChangesView> changes(ChangeQuery query, boolean local);

    /**
     * The availability report of the groups.
     *
     * @param group the only group to report on; null for all. Fails as {@link #group} does
     * @param site counts only the time while the primary was in this site; null for all sites
     * @param sinceMillis the beginning of the period
     */
    CompletableFuture<ReportView> report(
            @Nullable String group, @Nullable String site, long sinceMillis, boolean local);

    /**
     * The join tokens and issued certificates; fails with {@link AdminException.Kind#NOT_FOUND} without a built-in CA.
     */
    CompletableFuture<EnrollmentsView> enrollments(boolean local);

    /** The masters and agents that this master knows, even if it is not the leader. */
    CompletableFuture<List<ScrapeTarget>> scrapeTargets();

    /**
     * Completes once this master has applied everything that was committed before the call. Fails if it reaches no
     * leader.
     */
    CompletableFuture<Void> catchUp();

    /** The shared settings and the users. */
    CompletableFuture<ConfigView> config(boolean local);

    /** The masters. */
    CompletableFuture<MastersView> masters(boolean local);

    /**
     * Returns a consistent backup of the replicated state. Unless {@code local} is true, it includes every entry
     * committed before the call.
     */
    CompletableFuture<Backup> backup(boolean local);

    /**
     * Executes an operator command. The command must be well-formed: it has a known action, a reason, an actor, and a
     * group or member if the action requires one.
     *
     * @return a future that completes once the command is committed or rejected with a message
     */
    CompletableFuture<CommandResult> execute(AdminCommand command);

    /**
     * Validates a command without executing it. Fails as a bad request for commands that the decision thread does not
     * validate.
     */
    CompletableFuture<CommandResult> validate(AdminCommand command);

    /** Returns whether this master considers itself the leader. Does not block. */
    boolean isLeader();

    /**
     * The switch to plan.
     *
     * @param failover whether to replace the primary as if it had failed, even if it is healthy
     * @param target the member to promote; null for the best candidate
     */
    record PlanQuery(
            String group, boolean failover, @Nullable String target) {}

    /**
     * A filter for the change history.
     *
     * @param id the only change to show; 0 for all
     * @param group only changes of this database group or endpoint group, and markers without a group; null for all
     * @param actor only changes by an operator whose name contains this string; null for all
     * @param sinceMillis only changes at this time or later; 0 for all
     * @param limit the maximum number of changes
     */
    record ChangeQuery(
            long id, @Nullable String group, @Nullable String actor, long sinceMillis, int limit) {}

    /**
     * A filter for the audit log.
     *
     * @param group the only group to show; null for all
     * @param epoch only the switch of this epoch; 0 for all
     * @param limit the maximum number of switches, and also of other events, 1 to 1000
     * @param sinceMillis only switches and events that began at this time or later; 0 for all
     * @param afterIndex only entries after this index; 0 for all
     * @param untilMillis only switches and events that began at this time or earlier; {@code Long.MAX_VALUE} for all
     * @param kind only switches and events of this kind; null for all
     * @param actor only switches and events by a rule or operator whose name contains this string; null for all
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

    /**
     * The adoption or release to describe.
     *
     * @param plan {@code adopt} or {@code release} for the plan of that command; null for the progress of the latest
     *     one
     */
    record TransitionQuery(
            String group, @Nullable String plan, boolean noSwitchover, boolean ignoreUnmanagedReplicas) {}
}
