package org.haarbiter.testkit.chaos;

import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.SiteLossView.GroupForecast;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.chaos.Violation.Kind;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.RunVerifier;
import org.haarbiter.testkit.cluster.SiteClients;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.haarbiter.testkit.workload.SharedCounter;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.jspecify.annotations.Nullable;

/**
 * Runs one episode on a healthy cluster. From the first fault to the verdict it sends no command, apart from a
 * scheduled switchover.
 */
final class EpisodeRunner {
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    /**
     * Allows for two failover cooldowns (10 s and 20 s), the sync replica timeout (10 s) and a server's crash recovery.
     */
    private static final Duration RESUME_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration UNPROMISED_RESUME_TIMEOUT = Duration.ofSeconds(20);
    private static final Duration REDUNDANCY_TIMEOUT = Duration.ofMinutes(2);

    /** The writes that a power failure can take from Redis with {@code appendfsync everysec}, in ms. */
    private static final long AOF_SYNC_MILLIS = 2_000;

    /** Longer than a lease, during which a doomed primary still writes and a stale report still looks healthy. */
    static final Duration SETTLING_TIME = Duration.ofSeconds(4);

    /** A pause is over when it is healed, so the soak test waits only until the reports from before it are stale. */
    private static final Duration SOAK_SETTLING_TIME = Duration.ofMillis(1_500);

    /** After this time without a new fault, the group has adapted to the earlier ones. */
    private static final long INCIDENT_GAP_MILLIS = 30_000;

    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    static final int WARM_UP_WRITES = 20;

    /** The default of {@code redis.max-lag-millis}. */
    private static final long REDIS_MAX_LOSS_MILLIS = 10_000;

    /** With the default lease. */
    private static final Duration RESTART_LEASE = Duration.ofMillis(Leases.restartMillis(3_000));

    private final ChaosCluster chaos;
    private final TestCluster cluster;
    private final List<ScheduledFault> faults;
    private final boolean automaticRebuilds;
    private final @Nullable SoakPlan soak;
    private final GroupView before;
    private final Map<String, GroupForecast> forecasts = new TreeMap<>();
    private final EpisodeRoles roles;
    private final Timeline timeline = new Timeline();
    private final List<Violation> violations = new ArrayList<>();
    private final List<String> notes = new CopyOnWriteArrayList<>();
    private final List<Closeable> unhealed = new CopyOnWriteArrayList<>();

    private boolean awaitsOperator;

    /** As of the start of the last incident. */
    private volatile List<WhyView.Guarantee> guarantees;

    /** The faults to which the guarantees apply. */
    private volatile List<ScheduledFault> incident;

    /** When the first fault was healed or the second began, on the wall clock. */
    private final AtomicLong firstFaultAloneUntilMillis = new AtomicLong(Long.MAX_VALUE);

    /**
     * The outcome of an episode.
     *
     * @param summary the figures and the switches, in one line
     * @param details the clients' errors and the arbiter's final view, for the report file
     * @param timeline an SVG image
     * @param reusable true if the cluster is healthy again
     */
    record Result(
            List<Violation> violations,
            String summary,
            List<String> notes,
            String details,
            String timeline,
            boolean reusable) {}

    /**
     * What an episode has cost the clients and the servers.
     *
     * @param outageMillis the longest time without an acknowledged write
     * @param switched true if another member became the primary
     * @param restarted true if a server was restarted
     */
    record Cost(
            double outageMillis,
            int lostWrites,
            boolean switched,
            boolean restarted,
            boolean rebuilt,
            boolean startedCooldown) {}

    /**
     * Waits until the group is healthy, and records its roles and guarantees.
     *
     * @param leader null to accept any
     * @param soak the soak test, whose episodes have one fault each; null for an independent episode
     */
    EpisodeRunner(
            ChaosCluster chaos,
            List<ScheduledFault> faults,
            @Nullable String leader,
            boolean automaticRebuilds,
            @Nullable SoakPlan soak)
            throws IOException {
        this.chaos = chaos;
        this.cluster = chaos.cluster();
        this.faults = faults;
        this.automaticRebuilds = automaticRebuilds;
        this.soak = soak;
        cluster.api().await(TestCluster.GROUP, "is redundant", START_TIMEOUT, this::isRedundant);
        if (soak == null) {
            // The cooldown would double with each episode. This is rejected if there is none.
            cluster.api()
                    .submit(new AdminCommand.ClearCooldown(TestCluster.GROUP, "chaos", "a new episode"), START_TIMEOUT);
        }
        if (leader != null) {
            cluster.masters().transferLeadership(leader, START_TIMEOUT);
        }
        this.before = cluster.api()
                .await(
                        TestCluster.GROUP,
                        "is redundant and has lease peers",
                        START_TIMEOUT,
                        group -> isRedundant(group)
                                && group.guarantees().peers().size()
                                        == cluster.spec().members() - 1);
        this.guarantees = readGuarantees();
        this.incident = faults;
        this.roles =
                EpisodeRoles.of(cluster, before.primary(), cluster.masters().awaitLeader(START_TIMEOUT));
        for (String site : TestTopology.SITES) {
            forecasts.put(
                    site,
                    Objects.requireNonNull(cluster.api().siteLoss(site), "no leader responds")
                            .groups()
                            .get(0));
        }
    }

    private List<WhyView.Guarantee> readGuarantees() {
        return Objects.requireNonNull(cluster.api().why(TestCluster.GROUP), "no leader responds")
                .guarantees();
    }

    /** The options that recreate this episode's roles in a new cluster, whose first member is the primary. */
    String layoutOptions() {
        return "--sites "
                + roles.members().stream()
                        .map(name -> cluster.servers().siteOf(cluster.database(name)))
                        .collect(Collectors.joining(","))
                + " --leader " + roles.masters().get(0);
    }

    /** Runs the episode, with the write IDs from {@code firstId}. */
    Result run(long firstId, ClientOptions options) throws IOException, InterruptedException, ExecutionException {
        SharedCounter counter = SharedCounter.create(cluster.database(before.primary()), firstId);
        SiteBanks banks =
                options.haClient() ? SiteBanks.start(cluster, cluster.server(before.primary())) : SiteBanks.NONE;
        SiteClients clients = SiteClients.startApplications(
                cluster, firstId, counter, options.queryTimeoutSeconds(), options.requestRate());
        List<Long> serverPids = chaos.serverPids();
        double outageMillis;
        try (clients;
                banks;
                BackgroundJobs jobs = new BackgroundJobs(cluster, options)) {
            clients.awaitMoreWrites(WARM_UP_WRITES, START_TIMEOUT);
            banks.awaitCommits(WARM_UP_WRITES, START_TIMEOUT);
            List<String> earlierFailures = clients.failuresThroughDns();
            timeline.start();
            runConcurrently(faults, fault -> () -> inject(fault));
            awaitRecovery(clients);
            if (onlyRestartsAgents()) {
                checkUndisturbed(clients, earlierFailures, serverPids);
            }
            notes.addAll(jobs.finish());
            outageMillis = timeline.finish(clients.acks());
            if (violations.isEmpty() && unhealed.isEmpty()) {
                addFirst(Kind.STUCK, banks.checkServed(RESUME_TIMEOUT));
            }
        }
        clients.describeRequests().ifPresent(notes::add);
        chaos.takeUnexpectedExits().forEach(exit -> violations.add(new Violation(Kind.CRASHED, exit)));
        RunVerifier verifier = new RunVerifier(cluster, clients, before);
        GroupView after = cluster.api().group(TestCluster.GROUP);
        List<SwitchView> switches = verifier.switches();
        if (faults.get(0).losesSite() && !isLastingSiteLoss()) {
            List<String> promoted = promotedBefore(firstFaultAloneUntilMillis.get());
            String site = lostSite(promoted);
            ForecastChecks.checkBeginning(site, forecast(site), promoted).ifPresent(violations::add);
        }
        Set<Long> stored = clients.acks().stream().map(Acknowledgement::id).collect(Collectors.toSet());
        try {
            stored = checkData(verifier, after, clients, counter, firstId);
            if (options.haClient() && after != null) {
                addFirst(Kind.FALSE_CLAIM, banks.verify(cluster.server(after.primary()), notes::add));
            }
        } catch (IOException e) {
            String message = "the data was not checked: " + e.getMessage();
            if (violations.isEmpty()) {
                violations.add(new Violation(Kind.ERROR, message));
            } else {
                notes.add(message);
            }
        }
        HistoryChecker.CheckResult history = verifier.checkHistory(switches, stored);
        checkLoss(clients, history.lost(), switches);
        checkKills(switches);
        // Without a leader, the sequence of primaries is unknown.
        addFirst(Kind.TWO_WRITERS, after == null ? List.of() : RunVerifier.twoWriters(history));
        List<Acknowledgement> acks = clients.acks();
        List<HistoryChecker.StaleRead> staleReads = history.staleReads().stream()
                .filter(read -> !missesOnlyUnsyncedWrites(read, acks))
                .toList();
        addFirst(Kind.STALE_READ, verifier.staleReads(staleReads, restartLease().toMillis()));
        if (soak != null && after != null) {
            violations.addAll(soak.record(
                    faults.get(0),
                    new Cost(
                            outageMillis,
                            history.lost().size(),
                            switches.stream().anyMatch(view -> !view.to().equals(before.primary())),
                            !chaos.serverPids().equals(serverPids),
                            events().anyMatch(event -> event.kind().equals("rebuild-started")),
                            isCoolingDown(after) && !isCoolingDown(before))));
        }
        violations.sort(Comparator.comparing(Violation::kind));
        return new Result(
                violations,
                String.format(
                        Locale.ROOT,
                        "outage %.1f s, %d acknowledged, %d lost, reads stale by %.1f s; %s",
                        outageMillis / 1_000,
                        history.acknowledged(),
                        history.lost().size(),
                        history.maxStalenessMillis() / 1_000,
                        RunVerifier.describe(switches)),
                notes,
                String.join(
                        "\n\n",
                        roles.toString(),
                        "guarantees before: " + guarantees,
                        "forecasts: " + forecasts,
                        decisions(),
                        String.join("\n", clients.failures()),
                        String.valueOf(after),
                        String.valueOf(cluster.api().why(TestCluster.GROUP))),
                timeline.draw(cluster.servers().group().servers(), clients.acks(), history.lost(), switches),
                violations.isEmpty() && !awaitsOperator && faults.stream().noneMatch(ScheduledFault::isPermanent));
    }

    private boolean onlyRestartsAgents() {
        return faults.stream().allMatch(fault -> fault.kind() == ScheduledFault.Kind.RESTART_AGENT);
    }

    private void checkUndisturbed(SiteClients clients, List<String> earlierFailures, List<Long> serverPids) {
        List<String> costs = new ArrayList<>(clients.failuresThroughDns());
        costs.removeAll(earlierFailures);
        // No agent takes part in a DNS lookup, whose short timeout a busy machine can exceed.
        costs.removeIf(failure -> failure.endsWith("Receive timed out"));
        GroupView group = cluster.api().group(TestCluster.GROUP);
        if (group != null && group.epoch() != before.epoch()) {
            costs.add("a switch");
        }
        if (!chaos.serverPids().equals(serverPids)) {
            costs.add("the restart of a server");
        }
        if (!costs.isEmpty()) {
            violations.add(new Violation(Kind.DISRUPTED, "the restart of an agent has caused " + costs));
        }
    }

    /**
     * How long a primary that another fault hits during its agent's restart may stay unfenced, and delay its failover.
     * Zero if no primary has had a restart lease in this episode.
     */
    private Duration restartLease() {
        Set<String> primaries = new TreeSet<>(Set.of(before.primary()));
        cluster.api().recentSwitches(TestCluster.GROUP).stream()
                .filter(view -> view.epoch() > before.epoch())
                .forEach(view -> primaries.add(view.to()));
        return !onlyRestartsAgents()
                        && primaries.stream()
                                .anyMatch(name -> faultsOf(name).contains(ScheduledFault.Kind.RESTART_AGENT))
                ? RESTART_LEASE
                : Duration.ZERO;
    }

    /**
     * Until it is replaced, a Redis primary that has lost power answers from what was on its disk, as it would without
     * the arbiter. Later writes are excused only for as long as on any other server.
     */
    private boolean missesOnlyUnsyncedWrites(HistoryChecker.StaleRead stale, List<Acknowledgement> acks) {
        HistoryChecker.Read read = stale.read();
        long lostUntilNanos = read.sentNanos() - (long) ((stale.staleMillis() - AOF_SYNC_MILLIS) * 1e6);
        long overdueNanos = read.sentNanos() - 2 * RunVerifier.leaseMillis(cluster) * 1_000_000;
        return !cluster.spec().engine().isSql()
                && roles.members().stream()
                        .anyMatch(name -> cluster.database(name).address().equals(read.server())
                                && faultsOf(name).contains(ScheduledFault.Kind.POWER_OFF))
                && acks.stream().noneMatch(ack -> ack.ackedNanos() > lostUntilNanos && ack.ackedNanos() < overdueNanos);
    }

    private static boolean isCoolingDown(GroupView group) {
        return group.problems().stream().anyMatch(problem -> problem.code() == ProblemCode.FAILOVER_COOLDOWN);
    }

    /** The audit log's events of this episode, other than switches. */
    private Stream<EventView> events() {
        return cluster.api().events().stream().filter(event -> event.timestampMillis() >= timeline.startMillis());
    }

    /** The events, oldest first, with their time in the episode. */
    private String decisions() {
        return events().sorted(Comparator.comparingLong(EventView::timestampMillis))
                .map(event -> String.format(
                        Locale.ROOT,
                        "%5.1f s  %s",
                        (event.timestampMillis() - timeline.startMillis()) / 1e3,
                        event.message()))
                .collect(Collectors.joining("\n"));
    }

    /** Injects each fault on a thread of its own, and waits for all threads. */
    static void runConcurrently(
            List<ScheduledFault> faults, Function<ScheduledFault, Callable<ScheduledFault>> injection)
            throws InterruptedException, ExecutionException {
        ExecutorService executor = Executors.newCachedThreadPool(DaemonThreads.factory("fault"));
        try {
            for (Future<ScheduledFault> done :
                    executor.invokeAll(faults.stream().map(injection).toList())) {
                done.get();
            }
        } finally {
            executor.shutdownNow();
        }
    }

    private ScheduledFault inject(ScheduledFault fault) throws IOException, InterruptedException {
        List<String> hosts = roles.hosts(fault.target());
        if (fault.startsWhenSettled()) {
            awaitSyncSetWithout(roles.lostHosts(faults.subList(0, faults.indexOf(fault)), before.primary()));
        } else {
            Thread.sleep(fault.startMillis());
        }
        if (faults.indexOf(fault) > 0) {
            firstFaultAloneUntilMillis.accumulateAndGet(System.currentTimeMillis(), Math::min);
            beginIncident(faults.indexOf(fault));
        }
        Runnable ended = timeline.beginFault(ScheduledFault.label(fault.kind()) + " " + String.join(", ", hosts));
        Closeable injected = chaos.inject(fault, roles, notes::add);
        Closeable repair = () -> {
            firstFaultAloneUntilMillis.accumulateAndGet(System.currentTimeMillis(), Math::min);
            injected.close();
            ended.run();
        };
        fault.healWhenDue(repair, unhealed);
        return fault;
    }

    private void awaitSyncSetWithout(Set<String> lostHosts) {
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has a sync set without " + lostHosts,
                        RESUME_TIMEOUT,
                        group -> isHealthyExcept(group, lostHosts)
                                && group.members().stream()
                                        .filter(member -> lostHosts.contains(member.name()))
                                        .noneMatch(MemberView::healthy)
                                && syncReplicas(group).stream()
                                        .map(MemberView::name)
                                        .noneMatch(lostHosts::contains)
                                && (!cluster.spec().engine().isSql() || primaryCountsSyncSet(group)));
    }

    /**
     * Reads the guarantees again before a fault that comes long after the others, unless those have changed the roles.
     */
    private synchronized void beginIncident(int index) {
        if (faults.get(index).startMillis() - faults.get(index - 1).startMillis() >= INCIDENT_GAP_MILLIS
                && roles.keepsQuorum(faults)) {
            GroupView group = cluster.api().group(TestCluster.GROUP);
            if (group != null && group.epoch() == before.epoch()) {
                guarantees = readGuarantees();
                incident = faults.subList(index, faults.size());
            }
        }
    }

    private boolean isLastingSiteLoss() {
        return faults.size() == 1 && faults.get(0).losesSite() && faults.get(0).isLasting();
    }

    private GroupForecast forecast(String site) {
        return Objects.requireNonNull(forecasts.get(site));
    }

    /** The site that the first fault has taken from the group. */
    private String lostSite(List<String> promoted) {
        return roles.lostSite(faults.get(0), promoted.isEmpty() ? before.primary() : promoted.getLast())
                .name();
    }

    /** The members that became writable in this episode before a time on the wall clock, in order. */
    private List<String> promotedBefore(long millis) {
        return cluster.api().recentSwitches(TestCluster.GROUP).stream()
                .filter(view -> view.epoch() > before.epoch()
                        && view.outcome().equals("completed")
                        && view.durationMillis() != null
                        && view.startedAtMillis() + view.durationMillis() < millis)
                .sorted(Comparator.comparingLong(SwitchView::epoch))
                .map(SwitchView::to)
                .toList();
    }

    /** True if the arbiter has said that writes resume although the lasting faults stay. */
    private boolean isRecoveryPromised() {
        // Either side of a cut link may be given up.
        return isLastingSiteLoss()
                ? roles.members().stream()
                        .noneMatch(member -> forecast(
                                        roles.lostSite(faults.get(0), member).name())
                                .outcome()
                                .equals("stops"))
                : roles.promisesWrites(guarantees, incident);
    }

    /** Compares the group with the forecast, while the site is still lost. */
    private void checkForecast(boolean writable) {
        List<String> promoted = promotedBefore(Long.MAX_VALUE);
        String site = lostSite(promoted);
        GroupView group = Objects.requireNonNull(cluster.api().group(TestCluster.GROUP), "no leader responds");
        notes.add(ForecastChecks.describe(site, forecast(site)));
        ScheduledFault fault = faults.get(0);
        if (fault.kind() != ScheduledFault.Kind.POWER_OFF
                && roles.lostSite(fault, before.primary()).hosts().containsAll(roles.members())) {
            // A group that is cut off as a whole continues on its peers' leases, for the clients in its site.
            return;
        }
        ForecastChecks.checkOutcome(site, forecast(site), promoted, writable ? acks(group) : "")
                .ifPresent(violations::add);
    }

    /** Who acknowledges commits, in the terms of {@link GroupForecast#acks}. */
    private String acks(GroupView group) {
        if (!cluster.spec().engine().isSql() || group.guarantees().requiredAcks() == 0) {
            return "none";
        }
        String primarySite = cluster.servers().siteOf(cluster.database(group.primary()));
        return syncReplicas(group).stream().noneMatch(member -> member.site().equals(primarySite)) ? "remote" : "local";
    }

    private void awaitRecovery(SiteClients clients) throws IOException {
        if (!unhealed.isEmpty()) {
            boolean promised = isRecoveryPromised();
            boolean resumed = writesResume(clients, promised ? RESUME_TIMEOUT : UNPROMISED_RESUME_TIMEOUT);
            boolean survived = resumed && roles.keepsQuorum(faults) && awaitSurvivors();
            if (isLastingSiteLoss() && (resumed || promised)) {
                checkForecast(resumed);
            } else if (promised) {
                notes.add("predicted: writes resume");
            }
            if (promised && !resumed) {
                violations.add(new Violation(
                        Kind.STUCK,
                        "the arbiter predicted that writes would resume, but they did not. " + diagnosis()));
                healEarly("the data must be checked");
            } else if (!resumed) {
                healEarly("writes did not resume, which the arbiter had not predicted either");
            } else if (!roles.keepsQuorum(faults)) {
                healEarly("only a leader can show the audit log");
            } else if (!survived || faults.stream().anyMatch(ScheduledFault::isPermanent)) {
                return;
            }
            heal();
        }
        if (!writesResume(clients, RESUME_TIMEOUT)) {
            violations.add(
                    new Violation(Kind.STUCK, "writes did not resume after all faults were healed. " + diagnosis()));
        } else if (awaitMembers(Set.of(), group -> isRedundant(group) && allMastersFollow())) {
            long recoveredNanos = System.nanoTime();
            if (!Polling.becomesTrue(RESUME_TIMEOUT, POLL_INTERVAL, () -> clients.allServedSince(recoveredNanos))) {
                violations.add(new Violation(
                        Kind.STUCK, "a client is not served by a group that looks healthy. " + diagnosis()));
            }
        }
    }

    /** Waits until the members that the lasting faults have spared are healthy. */
    private boolean awaitSurvivors() {
        GroupView current = Objects.requireNonNull(cluster.api().group(TestCluster.GROUP), "no leader responds");
        Set<String> lostHosts = roles.lostHosts(faults, current.primary());
        // A leader on the far side of a cut link does not see a group that continues with a peer lease.
        return lostHosts.contains(cluster.masters().awaitLeader(RESUME_TIMEOUT))
                || awaitMembers(lostHosts, group -> isHealthyExcept(group, lostHosts));
    }

    private void healEarly(String reason) throws IOException {
        notes.add("the lasting faults were healed after all, because " + reason);
        heal();
    }

    private void heal() throws IOException {
        for (Closeable repair : unhealed) {
            repair.close();
        }
        unhealed.clear();
    }

    private boolean writesResume(SiteClients clients, Duration timeout) {
        long nanos = System.nanoTime() + (soak == null ? SETTLING_TIME : SOAK_SETTLING_TIME).toNanos();
        return Polling.becomesTrue(
                timeout.plus(restartLease()), POLL_INTERVAL, () -> clients.wroteThroughDnsSince(nanos));
    }

    /**
     * Waits for the processes and the condition, or records a violation. Gives up early if the arbiter keeps asking for
     * a rebuild.
     */
    private boolean awaitMembers(Set<String> lostHosts, Predicate<GroupView> condition) {
        AtomicBoolean redundant = new AtomicBoolean();
        AtomicLong progressNanos = new AtomicLong(System.nanoTime());
        Polling.becomesTrue(REDUNDANCY_TIMEOUT, POLL_INTERVAL, () -> {
            GroupView group = chaos.isUpExcept(lostHosts) ? cluster.api().group(TestCluster.GROUP) : null;
            redundant.set(group != null && condition.test(group));
            Set<String> excused = group == null ? Set.of() : withCommitsOfShutdown(group);
            if (group != null && !excused.isEmpty()) {
                awaitsOperator = true;
                excused.addAll(lostHosts);
                redundant.set(isHealthyExcept(group, excused));
                return redundant.get();
            }
            if (group == null || automaticRebuilds || group.members().stream().noneMatch(ArbiterApi::needsRebuild)) {
                progressNanos.set(System.nanoTime());
            }
            return redundant.get() || System.nanoTime() - progressNanos.get() > 2 * SETTLING_TIME.toNanos();
        });
        if (awaitsOperator) {
            notes.add("a shutdown has completed commits without an ack, so only an operator may rebuild that member");
        }
        if (!redundant.get()) {
            violations.add(new Violation(Kind.DEGRADED, "redundancy did not return. " + diagnosis()));
        }
        return redundant.get();
    }

    /** The members that report possibly lost writes after a shutdown, if another fault may have blocked their acks. */
    private Set<String> withCommitsOfShutdown(GroupView group) {
        return group.members().stream()
                .filter(member -> faults.size() > 1 && !Collections.disjoint(faultsOf(member.name()), KillChecks.STOPS))
                .filter(member -> member.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.ERRANT_TRANSACTIONS
                                && problem.severity() == Severity.CRITICAL))
                .map(MemberView::name)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private Set<ScheduledFault.Kind> faultsOf(@Nullable String host) {
        return faults.stream()
                .filter(fault -> roles.hosts(fault.target()).stream().anyMatch(name -> name.equals(host)))
                .map(ScheduledFault::kind)
                .collect(Collectors.toSet());
    }

    private boolean isRedundant(GroupView group) {
        return ArbiterApi.isRecovered(group, cluster.spec().members())
                && (!cluster.spec().engine().isSql() || primaryCountsSyncSet(group))
                && group.problems().stream().noneMatch(problem -> problem.code() == ProblemCode.WRITES_IN_ONE_SITE)
                && group.readiness() != null
                && group.readiness().blocker().isEmpty();
    }

    /** True if the primary's server counts as many sync replicas as the log does. */
    private static boolean primaryCountsSyncSet(GroupView group) {
        int logged = syncReplicas(group).size();
        return group.members().stream()
                .anyMatch(member -> member.name().equals(group.primary())
                        && Objects.equals(member.writes().syncReplicas(), logged));
    }

    private static List<MemberView> syncReplicas(GroupView group) {
        return group.members().stream()
                .filter(member -> member.writes().ackRole().equals("sync"))
                .toList();
    }

    private static boolean isHealthyExcept(GroupView group, Set<String> lostHosts) {
        return group.phase().equals("steady")
                && group.members().stream()
                        .filter(member -> !lostHosts.contains(member.name()))
                        .allMatch(member -> member.healthy() && member.role().matches("primary|replica"));
    }

    private boolean allMastersFollow() {
        return roles.masters().stream()
                .map(name -> cluster.api().localStatus(cluster.masters().adminAddress(name)))
                .allMatch(status -> status != null && !status.leader().isEmpty());
    }

    private String diagnosis() {
        WhyView why = cluster.api().why(TestCluster.GROUP);
        return why == null
                ? "No leader responds."
                : "hactl why: " + why.summary() + " "
                        + why.problems().stream().map(Problem::code).distinct().toList();
    }

    /** Checks the primary's counter, and compares the healthy replicas with it. Returns the IDs that it stores. */
    private Set<Long> checkData(
            RunVerifier verifier, @Nullable GroupView group, SiteClients clients, SharedCounter counter, long firstId)
            throws IOException {
        if (group == null || !group.phase().equals("steady")) {
            throw new IOException("no leader reports a primary");
        }
        DataClient client = cluster.servers().dataClient();
        DatabaseServer primary = cluster.database(group.primary());

        List<DatabaseServer> replicas = group.members().stream()
                .filter(member -> member.role().equals("replica") && member.healthy())
                .map(member -> cluster.database(member.name()))
                .toList();
        addFirst(
                Kind.DIVERGED,
                verifier.differences(
                        primary,
                        replicas,
                        server -> client.summary(server) + ", counter hash "
                                + counter.read(server).hashCode() + chaos.tableChecksums(server)));
        Set<Long> stored = client.storedIds(primary, firstId);
        List<Acknowledgement> durable = clients.acks().stream()
                .filter(ack -> cluster.spec().engine().isSql() || stored.contains(ack.id()))
                .toList();
        violations.addAll(WriteChecks.checkCounter(durable, counter.acknowledged(), counter.read(primary)));
        return stored;
    }

    private void checkLoss(SiteClients clients, SortedSet<Long> lost, List<SwitchView> switches) {
        boolean lossless = cluster.spec().engine().isSql();
        boolean waitProtects = roles.sparesReplicas(faults);
        List<Long> forbidden = lost.stream()
                .filter(id -> lossless || (waitProtects && clients.waitedForReplica(id)))
                .toList();
        long lossMillis = WriteChecks.longestLossMillis(clients.acks(), lost);
        long maxLossMillis = Math.max(REDIS_MAX_LOSS_MILLIS, restartLease().toMillis());
        if (!forbidden.isEmpty()) {
            violations.add(new Violation(
                    Kind.LOST,
                    forbidden.size() + (lossless ? " acknowledged writes" : " writes that WAIT confirmed")
                            + " are missing on the last primary, such as " + forbidden.get(0)));
        } else if (lossMillis > maxLossMillis) {
            violations.add(new Violation(
                    Kind.LOST,
                    "the writes of " + lossMillis + " ms are lost (must be at most " + maxLossMillis + " ms)"));
        }
        clients.acks().stream()
                .filter(ack -> lost.contains(ack.id()))
                .flatMap(ack -> WriteChecks.checkClaims(
                        switches,
                        ack.id(),
                        timeline.wallClockMillis(ack.sentNanos()),
                        nextSurvivorMillis(clients, lost, ack),
                        lossMillis)
                        .stream())
                .findFirst()
                .ifPresent(violations::add);
    }

    private void checkKills(List<SwitchView> switches) {
        boolean replaced = switches.stream().anyMatch(view -> !view.to().equals(before.primary()));
        for (EventView kill :
                events().filter(event -> event.kind().equals("server-killed")).toList()) {
            KillChecks.check(kill, faultsOf(kill.details().get("member")), replaced)
                    .ifPresent(violations::add);
        }
    }

    private long nextSurvivorMillis(SiteClients clients, Set<Long> lost, Acknowledgement lostWrite) {
        return clients.acks().stream()
                .filter(ack -> ack.sentNanos() - lostWrite.ackedNanos() > 0 && !lost.contains(ack.id()))
                .mapToLong(ack -> timeline.wallClockMillis(ack.ackedNanos()))
                .min()
                .orElse(Long.MAX_VALUE);
    }

    private void addFirst(Kind kind, List<String> messages) {
        messages.stream().findFirst().ifPresent(message -> violations.add(new Violation(kind, message)));
    }
}
