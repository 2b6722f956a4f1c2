package org.haarbiter.master.daemon;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.api.ChangesView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ConfigView;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.api.GroupHistoryView;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.ScrapeTarget;
import org.haarbiter.common.api.SiteLossView;
import org.haarbiter.common.api.SiteSummary;
import org.haarbiter.common.api.SiteView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TransitionView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.ChangeViewBuilder;
import org.haarbiter.master.admin.GroupSummaryCache;
import org.haarbiter.master.admin.MasterInfo;
import org.haarbiter.master.admin.ReplicationHistory;
import org.haarbiter.master.admin.ScrapeTargetBuilder;
import org.haarbiter.master.admin.SiteLossViewBuilder;
import org.haarbiter.master.admin.SiteViewBuilder;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.audit.AuditHistory;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.commands.ChangeCommands;
import org.haarbiter.master.core.commands.CommandArguments;
import org.haarbiter.master.core.commands.CommandTable;
import org.haarbiter.master.core.commands.InvalidCommandException;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.ConfigEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.dns.DnsPublisher;
import org.haarbiter.master.loop.InactiveFormatException;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.pki.JoinServer;
import org.haarbiter.master.raft.NotLeaderException;
import org.haarbiter.master.report.CapacityTracker;
import org.jspecify.annotations.Nullable;

/** Implements the admin API on top of the master loop and the Raft log. */
final class LoopBackend implements AdminBackend, AutoCloseable {
    /**
     * The maximum number of events read with their evidence. Each takes a kilobyte or more, and a master's heap is
     * small.
     */
    private static final int MAX_FULL_EVENTS = 5_000;

    /**
     * How long a status build waits for the audit log files. On timeout it omits the last successful switches until the
     * next build.
     */
    private static final long INDEX_WAIT_MILLIS = 100;

    /** The maximum number of events read without their evidence, for a report. */
    private static final int MAX_STRIPPED_EVENTS = 20_000;

    private static final long MAX_REPORT_PERIOD_MILLIS = TimeUnit.DAYS.toMillis(366);

    private final MasterNode node;
    private final MasterSettings settings;
    private final RaftMembershipService membership;
    private final LastSwitchIndex lastSwitches;
    private final GroupSummaryCache summaryCache = new GroupSummaryCache();
    private final ReplicationHistory replicationHistory;
    private final FleetStatusCache<StatusView> fleetCache;
    private final ConcurrentHashMap<String, FleetStatusCache<SiteView>> siteCaches = new ConcurrentHashMap<>();
    private final ConcurrentHashMap<String, FleetStatusCache<SiteLossView>> siteLossCaches = new ConcurrentHashMap<>();

    /** Runs the parts of fleet-wide views that do not need the arbiter. */
    private final ScheduledExecutorService viewExecutor =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("status-builder"));

    /** The latest update of {@code lastSwitches}. Confined to {@code viewExecutor}. */
    private CompletableFuture<?> indexUpdate = CompletableFuture.completedFuture(null);

    /** The latest fleet status built as leader; null if there is none since this master became leader. */
    private volatile @Nullable StatusView leaderStatus;

    /** Reads the audit log files, one query at a time to bound memory use. */
    private final ThreadPoolExecutor auditReader = new ThreadPoolExecutor(
            1, 1, 10, TimeUnit.SECONDS, new ArrayBlockingQueue<>(64), DaemonThreads.factory("audit-log-reader"));

    LoopBackend(MasterNode node, MasterSettings settings, RaftMembershipService membership) {
        this.node = node;
        this.settings = settings;
        this.membership = membership;
        auditReader.allowCoreThreadTimeOut(true);
        this.lastSwitches = new LastSwitchIndex(node.history());
        this.fleetCache = new FleetStatusCache<>(node.loop(), this::fleetViewBuilder, viewExecutor);
        FleetStatusCache<Boolean> refreshCache =
                new FleetStatusCache<>(node.loop(), this::summaryRefresher, viewExecutor);
        // A refresh fails only if the master is overloaded. The next status build then rebuilds the summaries.
        var _ = viewExecutor.scheduleWithFixedDelay(
                () -> node.loop().queryLowPriority(GroupSummaryCache::isEnabled).thenAccept(cacheEnabled -> {
                    if (!isLeader()) {
                        leaderStatus = null;
                        return;
                    }
                    // For the problem metrics. Right after a refresh, this rebuilds only the groups with problems.
                    var unusedStatus = (cacheEnabled ? refreshCache.get() : CompletableFuture.completedFuture(true))
                            .thenCompose(refreshed -> fleetCache.get());
                }),
                GroupSummaryCache.REFRESH_SECONDS,
                GroupSummaryCache.REFRESH_SECONDS,
                TimeUnit.SECONDS);
        this.replicationHistory = new ReplicationHistory(settings.timing().heartbeatTimeoutMillis());
        FleetStatusCache<Boolean> sampling =
                new FleetStatusCache<>(node.loop(), term -> historySampler(), viewExecutor);
        // A round fails only if the master is overloaded, and leaves a gap in the history.
        var unusedSampling = viewExecutor.scheduleWithFixedDelay(
                sampling::get,
                ReplicationHistory.SAMPLE_INTERVAL_SECONDS,
                ReplicationHistory.SAMPLE_INTERVAL_SECONDS,
                TimeUnit.SECONDS);
        FleetStatusCache<Boolean> usageSampling =
                new FleetStatusCache<>(node.loop(), term -> usageSampler(), viewExecutor);
        var unusedUsageSampling = viewExecutor.scheduleWithFixedDelay(
                usageSampling::get,
                CapacityTracker.SAMPLE_INTERVAL_SECONDS,
                CapacityTracker.SAMPLE_INTERVAL_SECONDS,
                TimeUnit.SECONDS);
    }

    /** Samples the resource usage of every group's reachable members. */
    private FleetStatusCache.Builder<Boolean> usageSampler() {
        long timeoutNanos = TimeUnit.MILLISECONDS.toNanos(settings.timing().heartbeatTimeoutMillis());
        return new FleetStatusCache.Builder<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis) {
                if (arbiter.state().group(group) != null) {
                    List<MemberReport> reports = arbiter.reportsOf(group).values().stream()
                            .filter(received -> nowNanos - received.arrivedNanos() < timeoutNanos)
                            .map(ReceivedReport::report)
                            .toList();
                    node.capacity().sample(group, reports);
                }
            }

            @Override
            public Boolean build(Arbiter arbiter, long nowNanos, long timestampMillis) {
                node.capacity().evictUnknown(arbiter.state());
                return true;
            }
        };
    }

    /** Samples every group. As a builder it runs in short low-priority slices, which do not hold up decisions. */
    private FleetStatusCache.Builder<Boolean> historySampler() {
        return new FleetStatusCache.Builder<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis) {
                replicationHistory.sample(arbiter, group, nowNanos);
            }

            @Override
            public Boolean build(Arbiter arbiter, long nowNanos, long timestampMillis) {
                replicationHistory.evictUnknown(arbiter);
                return true;
            }
        };
    }

    /**
     * The fleet status, at most about {@link GroupSummaryCache#REFRESH_SECONDS} old; null unless this master is the
     * leader. Thread-safe.
     */
    @Nullable
    StatusView leaderStatus() {
        return isLeader() ? leaderStatus : null;
    }

    /** Rebuilds every group summary even without clients, so that the first request does not have to wait. */
    private FleetStatusCache.Builder<Boolean> summaryRefresher(long term) {
        MasterInfo masterInfo = masterInfo(term);
        return new FleetStatusCache.Builder<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis) {
                if (arbiter.isKnownGroup(group)) {
                    var _ = summaryCache.refresh(arbiter, masterInfo, group, nowNanos, timestampMillis);
                }
            }

            @Override
            public Boolean build(Arbiter arbiter, long nowNanos, long timestampMillis) {
                summaryCache.evictUnknown(arbiter);
                return true;
            }
        };
    }

    /** A query that runs on the arbiter's thread. */
    @FunctionalInterface
    private interface Query<T> {
        T run(Arbiter arbiter, MasterInfo masterInfo, long nowNanos, long timestampMillis) throws AdminException;
    }

    @Override
    public CompletableFuture<StatusView> status(boolean local) {
        return getCached(local, fleetCache::get);
    }

    private <T> CompletableFuture<T> getCached(boolean local, Supplier<CompletableFuture<T>> cache) {
        CompletableFuture<T> future = new CompletableFuture<>();
        node.loop()
                .queryLowPriority(Arbiter::isLeader)
                .thenComposeAsync(
                        isLeader -> isLeader || local
                                ? cache.get()
                                : CompletableFuture.failedFuture(
                                        notLeader(node.log().leader())),
                        viewExecutor)
                .whenComplete((view, failure) -> complete(future, view, failure));
        return future;
    }

    private FleetStatusCache.Builder<StatusView> fleetViewBuilder(long term) {
        MasterInfo masterInfo = masterInfo(term);
        ClusterState state = node.loop().state();
        if (lastSwitches.isBehind(state) && indexUpdate.isDone()) {
            // As a stage, this fails instead of throwing if the reader is overloaded. hactl why reports unreadable
            // files.
            indexUpdate = CompletableFuture.completedFuture(state)
                    .thenApplyAsync(
                            current -> callUnchecked(() -> updateSwitchIndex(current, masterInfo)), auditReader);
            var _ = indexUpdate
                    .handle((done, failure) -> true)
                    .completeOnTimeout(false, INDEX_WAIT_MILLIS, TimeUnit.MILLISECONDS)
                    .join();
        }
        List<GroupSummary> groups = new ArrayList<>();
        List<SiteSummary> summaries = SiteViewBuilder.summaries(state);
        return new FleetStatusCache.Builder<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis) {
                if (arbiter.isKnownGroup(group)) {
                    groups.add(summaryCache.get(arbiter, masterInfo, group, nowNanos, timestampMillis));
                }
            }

            @Override
            public StatusView build(Arbiter arbiter, long nowNanos, long timestampMillis) {
                StatusView status = Views.status(arbiter, masterInfo, groups, summaries, nowNanos, timestampMillis);
                leaderStatus = arbiter.isLeader() ? status : null;
                return status;
            }
        };
    }

    private LastSwitchIndex updateSwitchIndex(ClusterState state, MasterInfo masterInfo) throws IOException {
        lastSwitches.catchUp(state, masterInfo);
        return lastSwitches;
    }

    @Override
    public void close() {
        viewExecutor.shutdownNow();
        auditReader.shutdownNow();
    }

    @Override
    public CompletableFuture<GroupView> group(String name, boolean local) {
        return runQuery(
                local,
                (arbiter, masterInfo, now, timestampMillis) ->
                        Views.group(arbiter, masterInfo, name, now, timestampMillis));
    }

    @Override
    public CompletableFuture<WhyView> explain(String name, boolean local) {
        record Explained(WhyView view, QueryContext context) {}

        return runQuery(
                        local,
                        (arbiter, masterInfo, now, timestampMillis) -> new Explained(
                                Views.explain(arbiter, masterInfo, name, now, timestampMillis),
                                new QueryContext(arbiter.state(), masterInfo, timestampMillis)))
                .thenApplyAsync(
                        explained -> callUnchecked(() -> explained
                                .view()
                                .withLastSwitch(updateSwitchIndex(
                                                explained.context().state(),
                                                explained.context().masterInfo())
                                        .get(name))),
                        auditReader);
    }

    @Override
    public CompletableFuture<GroupHistoryView> history(String name, boolean local) {
        return runQuery(
                local,
                (arbiter, masterInfo, now, wallMillis) -> replicationHistory.view(arbiter, name, now, wallMillis));
    }

    @Override
    public CompletableFuture<PlanView> plan(PlanQuery query) {
        return runQuery(
                false,
                (arbiter, masterInfo, now, timestampMillis) ->
                        Views.plan(arbiter, masterInfo, query, node.dns()::desiredRecords, now, timestampMillis));
    }

    @Override
    public CompletableFuture<TransitionView> transition(TransitionQuery query) {
        return runQuery(
                false,
                (arbiter, masterInfo, now, timestampMillis) -> Views.transition(arbiter, query, now, timestampMillis));
    }

    @Override
    public CompletableFuture<SiteView> site(String name, boolean local) {
        return getCached(
                local,
                () -> callUnchecked(() -> {
                    requireSite(name);
                    return siteCaches
                            .computeIfAbsent(
                                    name,
                                    site -> new FleetStatusCache<>(
                                            node.loop(), term -> siteViewBuilder(site), viewExecutor))
                            .get();
                }));
    }

    private void requireSite(String name) throws AdminException {
        SiteViewBuilder.requireSite(
                node.loop().state(), node.settings().quorum().sites().values(), name);
    }

    @Override
    public CompletableFuture<SiteLossView> siteLoss(String name) {
        return getCached(
                false,
                () -> callUnchecked(() -> {
                    requireSite(name);
                    return siteLossCaches
                            .computeIfAbsent(
                                    name,
                                    site -> new FleetStatusCache<>(
                                            node.loop(), term -> siteLossBuilder(site, term), viewExecutor))
                            .get();
                }));
    }

    private FleetStatusCache.Builder<SiteLossView> siteLossBuilder(String site, long term) {
        SiteLossViewBuilder builder = new SiteLossViewBuilder(site, masterInfo(term));
        return new FleetStatusCache.Builder<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis) {
                builder.add(arbiter, group, nowNanos, timestampMillis);
            }

            @Override
            public SiteLossView build(Arbiter arbiter, long nowNanos, long timestampMillis) {
                return builder.build();
            }
        };
    }

    private static FleetStatusCache.Builder<SiteView> siteViewBuilder(String site) {
        List<SiteView.GroupMove> moves = new ArrayList<>();
        return new FleetStatusCache.Builder<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis) {
                SiteView.GroupMove move = SiteViewBuilder.groupMove(arbiter, site, group, nowNanos, timestampMillis);
                if (move != null) {
                    moves.add(move);
                }
            }

            @Override
            public SiteView build(Arbiter arbiter, long nowNanos, long timestampMillis) {
                return SiteViewBuilder.build(arbiter.state(), site, moves);
            }
        };
    }

    @Override
    public CompletableFuture<DnsView> dns(@Nullable String group, boolean verifyNow, boolean local) {
        CompletableFuture<Void> verification =
                verifyNow ? node.dns().verify(group == null ? "" : group) : CompletableFuture.completedFuture(null);
        return verification
                .thenCompose(ignored -> runQuery(
                        local,
                        (arbiter, masterInfo, now, timestampMillis) ->
                                new QueryContext(Views.stateForDns(arbiter, group), masterInfo, timestampMillis)))
                .thenApplyAsync(context -> Views.dns(context.state(), context.masterInfo(), group), viewExecutor);
    }

    @Override
    public CompletableFuture<EndpointsView> endpoints(boolean local) {
        return runQuery(
                local, (arbiter, masterInfo, now, timestampMillis) -> Views.endpoints(arbiter, masterInfo, now));
    }

    @Override
    public CompletableFuture<EndpointGroupView> endpointGroup(String name, boolean local) {
        return runQuery(
                local,
                (arbiter, masterInfo, now, timestampMillis) -> Views.endpointGroup(arbiter, masterInfo, name, now));
    }

    @Override
    public CompletableFuture<AuditLogView> auditLog(LogQuery query, boolean local) {
        return runQuery(
                        local,
                        (arbiter, masterInfo, now, timestampMillis) ->
                                new QueryContext(arbiter.state(), masterInfo, timestampMillis))
                .thenApplyAsync(
                        context -> callUnchecked(() -> Views.auditLog(
                                loadEvents(query, context.state()), context.state(), context.masterInfo(), query)),
                        auditReader);
    }

    /**
     * The state has the most recent events of all groups. A query by group or time may need older ones from the files.
     */
    private List<AuditEvent> loadEvents(LogQuery query, ClusterState state) throws IOException {
        String group = query.group();
        if (query.afterIndex() > 0 || (group == null && query.sinceMillis() == 0)) {
            return state.recentEvents();
        }
        return group != null && query.sinceMillis() == 0
                ? node.history().readGroup(group, state, MAX_FULL_EVENTS)
                : node.history()
                        .readSince(
                                query.sinceMillis(),
                                state,
                                event -> matchesGroup(event, group) ? event : null,
                                MAX_FULL_EVENTS)
                        .events();
    }

    @Override
    public CompletableFuture<ChangesView> changes(ChangeQuery query, boolean local) {
        return runQuery(local, (arbiter, masterInfo, now, timestampMillis) -> arbiter.state())
                .thenApplyAsync(state -> callUnchecked(() -> ChangeViewBuilder.build(state, query)), viewExecutor);
    }

    @Override
    public CompletableFuture<ReportView> report(
            @Nullable String group, @Nullable String site, long sinceMillis, boolean local) {
        return report(group, site, sinceMillis, Long.MAX_VALUE, local);
    }

    /** The report of a period that ends at {@code untilMillis}, or now if that is earlier. */
    CompletableFuture<ReportView> report(
            @Nullable String group, @Nullable String site, long sinceMillis, long untilMillis, boolean local) {
        return runQuery(
                        local,
                        (arbiter, masterInfo, now, timestampMillis) -> new ReportContext(
                                arbiter.state(),
                                masterInfo,
                                timestampMillis,
                                arbiter.ongoingOutages(now, timestampMillis)))
                .thenCombineAsync(
                        status(local),
                        (context, status) -> callUnchecked(() -> {
                            AuditHistory.Range range = node.history()
                                    .readSince(
                                            sinceMillis,
                                            context.state(),
                                            event -> matchesGroup(event, group) ? Views.stripEvidence(event) : null,
                                            MAX_STRIPPED_EVENTS);
                            long nowMillis = context.timestampMillis();
                            Views.ReportPeriod period = new Views.ReportPeriod(
                                    range.fromMillis(),
                                    Math.min(untilMillis, nowMillis),
                                    nowMillis,
                                    node.shared().current().reports().targetPercent(),
                                    context.ongoingOutages());
                            return Views.withCurrentState(
                                    Views.report(
                                                    range.events(),
                                                    context.state(),
                                                    context.masterInfo(),
                                                    group,
                                                    site,
                                                    period)
                                            .withRequestedStart(sinceMillis),
                                    status,
                                    node.capacity().forecasts(context.state().reports(), nowMillis),
                                    group == null && site == null);
                        }),
                        auditReader);
    }

    /** The inputs of a response that reads files and is therefore built off the loop's thread. */
    private record QueryContext(ClusterState state, MasterInfo masterInfo, long timestampMillis) {}

    private record ReportContext(
            ClusterState state, MasterInfo masterInfo, long timestampMillis, List<AuditEvent> ongoingOutages) {}

    private static boolean matchesGroup(AuditEvent event, @Nullable String group) {
        return group == null || event.group().equals(group);
    }

    private static <T> T callUnchecked(Callable<T> task) {
        try {
            return task.call();
        } catch (IOException e) {
            throw new CompletionException(new AdminException(
                    AdminException.Kind.INTERNAL_ERROR,
                    "cannot read this master's audit log: " + ErrorText.of(e) + " (fix its permissions)",
                    e));
        } catch (Exception e) {
            throw new CompletionException(e);
        }
    }

    @Override
    public CompletableFuture<EnrollmentsView> enrollments(boolean local) {
        JoinServer joinServer = node.joinServer();
        if (joinServer == null) {
            return CompletableFuture.failedFuture(
                    new AdminException(
                            AdminException.Kind.NOT_FOUND,
                            "this master issues no certificates (it must be set up with 'ha-master init' or 'ha-master join')"));
        }
        return runQuery(local, (arbiter, masterInfo, now, timestampMillis) -> arbiter.state())
                .thenApplyAsync(joinServer::view, viewExecutor);
    }

    @Override
    public CompletableFuture<List<ScrapeTarget>> scrapeTargets() {
        return runQuery(
                true,
                (arbiter, masterInfo, now, timestampMillis) -> ScrapeTargetBuilder.build(arbiter, masterInfo, now));
    }

    @Override
    public CompletableFuture<Void> catchUp() {
        return node.log()
                .catchUp()
                .thenCompose(ignored -> node.loop().query(Arbiter::isLeader))
                .handle((leading, failure) -> {
                    if (failure != null) {
                        throw new CompletionException(notLeader(null));
                    }
                    return null;
                });
    }

    @Override
    public CompletableFuture<ConfigView> config(boolean local) {
        return runQuery(local, (arbiter, masterInfo, now, timestampMillis) -> Views.config(arbiter.state()));
    }

    @Override
    public CompletableFuture<MastersView> masters(boolean local) {
        return runQuery(local, (arbiter, masterInfo, now, timestampMillis) -> Views.masters(masterInfo));
    }

    @Override
    public CompletableFuture<Backup> backup(boolean local) {
        if (!local && !isLeader()) {
            return CompletableFuture.failedFuture(notLeader(node.log().leader()));
        }
        CompletableFuture<Backup> future = new CompletableFuture<>();
        node.backup(local).whenComplete((backup, failure) -> complete(future, backup, failure));
        return future;
    }

    @Override
    public boolean isLeader() {
        HostPort leader = node.log().leader();
        return leader != null && leader.equals(settings.self().raft());
    }

    private <T> CompletableFuture<T> runQuery(boolean local, Query<T> query) {
        CompletableFuture<T> future = new CompletableFuture<>();
        node.loop()
                .queryLowPriority(arbiter -> {
                    try {
                        if (!local && !arbiter.isLeader()) {
                            throw notLeader(node.log().leader());
                        }
                        return query.run(
                                arbiter, masterInfo(arbiter.term()), Ticker.SYSTEM.nanos(), System.currentTimeMillis());
                    } catch (AdminException e) {
                        throw new CompletionException(e);
                    }
                })
                .whenComplete((value, failure) -> complete(future, value, failure));
        return future;
    }

    private <T> void complete(CompletableFuture<T> future, @Nullable T value, @Nullable Throwable failure) {
        if (failure == null && value != null) {
            future.complete(value);
            return;
        }
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        future.completeExceptionally(
                switch (cause) {
                    case NotLeaderException notLeader -> notLeader(notLeader.leader());
                    case InactiveFormatException _ ->
                        new AdminException(AdminException.Kind.BAD_REQUEST, ErrorText.of(cause));
                    case RejectedExecutionException _ ->
                        new AdminException(AdminException.Kind.OVERLOADED, ErrorText.of(cause));
                    case null -> new IllegalStateException("no result");
                    default -> cause;
                });
    }

    private AdminException notLeader(@Nullable HostPort leader) {
        MasterAddresses addresses = leader == null
                ? null
                : node.settings().masters().get(node.settings().nameOf(leader));
        return AdminException.notLeader(addresses == null ? null : addresses.admin());
    }

    private MasterInfo masterInfo(long term) {
        HostPort leader = node.log().leader();
        String leaderName = "";
        List<MasterView> masters = new ArrayList<>();
        for (HostPort member : node.log().members()) {
            String name = node.settings().nameOf(member);
            MasterAddresses addresses = node.settings().masters().get(name);
            boolean isLeader = member.equals(leader);
            if (isLeader) {
                leaderName = name;
            }
            boolean reachable =
                    member.equals(settings.self().raft()) || node.log().isConnected(member);
            masters.add(new MasterView(
                    name,
                    addresses == null ? "" : addresses.site(),
                    member.toString(),
                    addresses == null ? "" : addresses.agents().toString(),
                    addresses == null ? "" : addresses.admin().toString(),
                    isLeader ? "leader" : reachable ? "follower" : "unreachable",
                    isLeader || reachable
                            ? ""
                            : "no connection from " + settings.name()
                                    + " (start it, or check its log and the network)"));
        }
        SharedSettings shared = node.shared().current();
        SharedSettings.Dns dns = shared.dns();
        return new MasterInfo(
                settings.clusterId(),
                settings.name(),
                leaderName,
                term,
                node.loop().appliedIndex(),
                masters,
                node.timestamps(),
                new MasterInfo.Zone(
                        dns == null ? "" : dns.zone(),
                        node.dns().providerName(),
                        dns == null ? DnsView.Provider.NONE : dns.providerView(),
                        node.dns().nameTemplates(),
                        shared.sitesByRegion(),
                        this::dnsStatus),
                node.clientParameters(),
                lastSwitches::get,
                node::groupProblems,
                node.statusProblems());
    }

    private @Nullable DnsNamesView dnsStatus(String group) {
        DnsPublisher.PublishStatus status = node.dns().status(group);
        return status == null
                ? null
                : Views.dnsNames(
                        status.desired(), status.served(), status.detail(), status.results(), status.timestampMillis());
    }

    @Override
    public CompletableFuture<CommandResult> validate(AdminCommand command) {
        if (bypassesCore(command)) {
            return CompletableFuture.failedFuture(new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    AdminCommandBinder.action(command)
                            + " has no dry run (must be a command on groups, sites, DNS records or endpoints)"));
        }
        return withChecks(
                command,
                checked -> runQuery(
                        false,
                        (arbiter, masterInfo, now, timestampMillis) ->
                                Views.dryRunResult(arbiter.validate(checked, now, timestampMillis))));
    }

    @Override
    public CompletableFuture<CommandResult> execute(AdminCommand command) {
        if (bypassesCore(command)) {
            return isLeader()
                    ? executeLocally(command)
                    : CompletableFuture.failedFuture(notLeader(node.log().leader()));
        }
        return withChecks(
                command,
                checked -> node.loop().submitCommand(checked).thenApply(validated -> toResult(checked, validated)));
    }

    private static boolean bypassesCore(AdminCommand command) {
        return command instanceof AdminCommand.MasterScoped
                || command instanceof AdminCommand.ActivateFormat
                || command instanceof AdminCommand.RepairDns
                || command instanceof AdminCommand.SendReport;
    }

    private CompletableFuture<CommandResult> activateFormat(AdminCommand.ActivateFormat command) {
        String done = "format version " + command.version() + " is active";
        CompletableFuture<CommandResult> future = new CompletableFuture<>();
        // A new leader may not have applied the last change of the voters yet.
        catchUp()
                .thenCompose(current -> {
                    FormatActivation activation = node.formatActivation();
                    if (activation.active() != FormatVersion.NONE && command.version() == activation.active()) {
                        return CompletableFuture.completedFuture(new CommandResult(true, done + " already", 0, 0));
                    }
                    String rejection = activation.rejection(command.version());
                    if (rejection == null) {
                        // A master that joins meanwhile is either rejected, or seen by the second check.
                        node.log().requireOfJoiners(activation.build());
                        rejection = node.formatActivation().rejection(command.version());
                    }
                    return rejection != null
                            ? rejected(rejection)
                            : node.loop()
                                    .commit(millis -> new ConfigEntries.FormatActivated(
                                            activation.build(), command.actor(), command.reason(), millis))
                                    .thenApply(index -> new CommandResult(true, done, 0, index));
                })
                .whenComplete((result, failure) -> complete(future, result, failure));
        return future;
    }

    private CompletableFuture<CommandResult> sendReport(AdminCommand.SendReport command) {
        if (command.periodMillis() < 1_000 || command.periodMillis() > MAX_REPORT_PERIOD_MILLIS) {
            return CompletableFuture.failedFuture(new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    "the report's period is " + command.periodMillis() + " ms (must be 1 s to 366 days)"));
        }
        CompletableFuture<CommandResult> future = new CompletableFuture<>();
        node.reports()
                .sendNow(command, System.currentTimeMillis())
                .whenComplete((result, failure) -> complete(future, result, failure));
        return future;
    }

    /**
     * Executes a command that bypasses the decision thread: a DNS repair, a report, a format's activation, or a Raft
     * membership or leadership change.
     */
    private CompletableFuture<CommandResult> executeLocally(AdminCommand command) {
        if (command instanceof AdminCommand.RepairDns repair) {
            return repairDns(repair);
        }
        if (command instanceof AdminCommand.SendReport send) {
            return sendReport(send);
        }
        if (command instanceof AdminCommand.ActivateFormat activate) {
            return activateFormat(activate);
        }
        HostPort master;
        try {
            master = HostPort.parse(((AdminCommand.MasterScoped) command).member());
        } catch (IllegalArgumentException e) {
            return CompletableFuture.failedFuture(new AdminException(
                    AdminException.Kind.BAD_REQUEST, "member: " + e.getMessage() + ": the master's Raft address", e));
        }
        if (command instanceof AdminCommand.AddMaster) {
            return membership.add(command.actor(), command.reason(), master);
        }
        return command instanceof AdminCommand.RemoveMaster
                ? membership.remove(command.actor(), command.reason(), master)
                : membership.transferLeadership(command.actor(), command.reason(), master);
    }

    /**
     * Raises the log's epochs above the zone's, one command at a time, and republishes the records. Fails if any
     * command is rejected.
     */
    private CompletableFuture<CommandResult> repairDns(AdminCommand.RepairDns repair) {
        String group = repair.group() == null ? "" : repair.group();
        List<String> rejections = new ArrayList<>();
        CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
        for (AdminCommand command : node.dns().epochRepairCommands(group, repair.actor(), repair.reason())) {
            done = done.thenCompose(previous -> node.loop().submitCommand(command))
                    .thenAccept(validated -> {
                        if (validated.outcome().entry() == null) {
                            rejections.add(validated.outcome().message());
                        }
                    });
        }
        CompletableFuture<CommandResult> future = new CompletableFuture<>();
        done.thenApply(ignored -> {
                    CommandResult repairResult = node.dns().repair(group);
                    return rejections.isEmpty()
                            ? repairResult
                            : new CommandResult(false, String.join("; ", rejections), 0, 0);
                })
                .whenComplete((result, failure) -> complete(future, result, failure));
        return future;
    }

    /**
     * Forwards a command, unless an argument is malformed, its settings are invalid, or the DNS provider cannot store
     * its records.
     */
    private CompletableFuture<CommandResult> withChecks(
            AdminCommand command, Function<AdminCommand, CompletableFuture<CommandResult>> next) {
        try {
            CommandTable.checkArguments(command);
        } catch (InvalidCommandException e) {
            return CompletableFuture.failedFuture(AdminException.badRequest(e));
        }
        // A follower has its own files, and may lag.
        if (!isLeader()) {
            return CompletableFuture.failedFuture(notLeader(node.log().leader()));
        }
        ClusterState state = node.loop().state();
        AdminCommand resolved = ChangeCommands.resolve(state, command);
        if (resolved instanceof AdminCommand.AddUser && settings.security().tls() == null) {
            return rejected("these masters have no TLS, so every client has full access (docs/how-to/security.md)");
        }
        AdminCommand checked;
        try {
            AdminCommand valid = resolved instanceof AdminCommand.SetConfig set
                    ? node.shared().validate(set, state)
                    : command;
            checked = command instanceof AdminCommand.Undo ? command : valid;
        } catch (SettingsException e) {
            return rejected(String.join("; ", e.errors()));
        }
        CompletableFuture<CommandResult> future = new CompletableFuture<>();
        dnsProblem(resolved)
                .thenCompose(problem -> problem.isEmpty() ? next.apply(checked) : rejected(problem))
                .whenComplete((result, failure) -> complete(future, result, failure));
        return future;
    }

    private static CompletableFuture<CommandResult> rejected(String message) {
        return CompletableFuture.completedFuture(new CommandResult(false, message, 0, 0));
    }

    /** Returns why the DNS records that a command sets are invalid; empty if they are valid. */
    private CompletableFuture<String> dnsProblem(AdminCommand command) {
        if (command instanceof AdminCommand.SetRecords set) {
            return node.dns().recordsProblem(CommandArguments.recordsToSet(set));
        }
        String dnsName = command instanceof AdminCommand.SetTrafficClass set
                ? set.trafficClass().name()
                : command instanceof AdminCommand.SetEndpoints set ? set.group() : "";
        return CompletableFuture.completedFuture(
                dnsName.isEmpty() ? "" : Objects.requireNonNullElse(node.dns().nameProblem(dnsName), ""));
    }

    private CommandResult toResult(AdminCommand command, MasterLoop.CommandReceipt validated) {
        boolean accepted = validated.outcome().entry() != null;
        Group group = accepted
                ? node.loop().group(CommandTable.databaseGroup(node.loop().state(), command))
                : null;
        return new CommandResult(
                accepted, validated.outcome().message(), group == null ? 0 : group.nextEpoch(), validated.index());
    }
}
