package org.haarbiter.master.daemon;

import io.prometheus.client.CollectorRegistry;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.server.Staleness;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.haarbiter.master.dns.DnsPublisher;
import org.haarbiter.master.dns.EmbeddedDnsServer;
import org.haarbiter.master.dns.EmbeddedDnsSettings;
import org.haarbiter.master.dns.GroupRecordPlanner;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.raft.JraftNode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps DNS in line with the replicated state. The leader publishes records through the provider, and every master may
 * run the embedded DNS server. Without DNS settings it does nothing.
 *
 * <p>{@link #configure}, {@link #onApplied}, {@link #publishChanges}, {@link #onLeadershipChanged} and {@link #tick}
 * are for the decision thread. The other methods are thread-safe.
 */
final class DnsManager implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DnsManager.class);
    private static final long NEVER = Long.MIN_VALUE;

    private final @Nullable DnsProvider fixedProvider;
    private final MasterLoop loop;
    private final JraftNode log;
    private final MasterMetrics metrics;
    private final EmbeddedDnsServer embeddedDns;

    /** Null while no zone is managed. */
    private volatile @Nullable Zone zone;

    private record Zone(SharedSettings.Dns settings, GroupRecordPlanner planner, DnsPublisher publisher) {}

    private boolean isLeader;

    /** True if the settings name a zone, but this master cannot use its provider. */
    private boolean lacksProvider;

    /** The traffic class problems by group; populated only on the leader. */
    private final ConcurrentSkipListMap<String, List<Problem>> classProblems = new ConcurrentSkipListMap<>();

    private volatile long leaderSeenNanos = NEVER;

    /** True if DNS records have changed since the last tick. */
    private boolean dnsChanged;

    /**
     * Creates a manager without a zone.
     *
     * @param fixedProvider replaces the provider of the settings; null for that one
     */
    DnsManager(
            @Nullable DnsProvider fixedProvider,
            MasterLoop loop,
            JraftNode log,
            MasterMetrics metrics,
            CollectorRegistry registry) {
        this.fixedProvider = fixedProvider;
        this.loop = loop;
        this.log = log;
        this.metrics = metrics;
        this.embeddedDns = new EmbeddedDnsServer(
                this::awaitApplied,
                waitedNanos -> loop.query(arbiter -> arbiter.awaitsAgents(waitedNanos)),
                this::staleness);
        registry.register(new DnsServerCollector(embeddedDns::server));
    }

    /** Lets the embedded DNS server open its ports. */
    void start(int maxTcpConnections) {
        embeddedDns.start(maxTcpConnections);
    }

    /**
     * Switches to these settings, and publishes all records again. Null, or settings without a provider, turn DNS off.
     */
    void configure(SharedSettings.@Nullable Dns settings, ClusterState state) {
        Zone before = zone;
        if (before != null) {
            if (before.settings().equals(settings)) {
                return;
            }
            zone = null;
            before.publisher().close();
            classProblems.clear();
            metrics.clearDnsMetrics();
        }
        DnsSettings provider = settings == null ? null : settings.provider();
        if (lacksProvider) {
            metrics.clearDnsMetrics();
        }
        lacksProvider = settings != null && provider == null;
        if (settings == null || provider == null) {
            embeddedDns.turnOff();
            if (isLeader) {
                publishChangedRecords(ClusterState.empty(), state);
            }
            return;
        }
        EmbeddedDnsSettings embedded = settings.embedded();
        if (embedded == null) {
            embeddedDns.turnOff();
        } else {
            embeddedDns.turnOn(embedded, settings.planner(), state);
        }
        zone = new Zone(
                settings,
                settings.planner(),
                new DnsPublisher(
                        fixedProvider != null ? fixedProvider : provider.open(),
                        Duration.ofMillis(settings.timeoutMillis()),
                        settings.verifyIntervalMillis(),
                        this::onStatusChanged));
        if (isLeader) {
            publishChangedRecords(ClusterState.empty(), state);
        }
    }

    /** See {@link EmbeddedDnsServer#regionOf}. */
    String regionOf(InetAddress client) {
        return embeddedDns.regionOf(client);
    }

    /** Why the embedded DNS server does not run although it is on; null otherwise. */
    @Nullable
    String failure() {
        return embeddedDns.failure();
    }

    private @Nullable DnsPublisher publisher() {
        Zone current = zone;
        return current == null ? null : current.publisher();
    }

    private @Nullable GroupRecordPlanner planner() {
        Zone current = zone;
        return current == null ? null : current.planner();
    }

    private @Nullable EmbeddedDnsSettings embedded() {
        Zone current = zone;
        return current == null ? null : current.settings().embedded();
    }

    void onApplied(ClusterState state) {
        embeddedDns.onApplied(state);
    }

    /** Publishes the records that differ between two states. Only for the leader. */
    void publishChanges(ClusterState before, ClusterState after) {
        publishChangedRecords(before, after);
        if (embedded() != null && before.dnsIndex() != after.dnsIndex()) {
            dnsChanged = true;
            propagateCommitIndex();
        }
    }

    void onLeadershipChanged(boolean leading, ClusterState state) {
        isLeader = leading;
        DnsPublisher publisher = publisher();
        if (leading) {
            takeOverPublishedRecords(state);
            publishChangedRecords(ClusterState.empty(), state);
        } else if (publisher != null) {
            publisher.removeAll();
            classProblems.clear();
        }
    }

    void tick(long nowNanos) {
        if (log.leader() != null) {
            leaderSeenNanos = nowNanos;
        }
        if (dnsChanged) {
            // Repeat for followers that had not yet stored the entry when its commit was announced.
            dnsChanged = false;
            propagateCommitIndex();
        }
    }

    private void takeOverPublishedRecords(ClusterState state) {
        DnsPublisher publisher = publisher();
        GroupRecordPlanner recordPlanner = planner();
        for (Group group : state.groups().values()) {
            if (publisher != null && recordPlanner != null && group.dns().publishedEpoch() >= group.dnsEpoch()) {
                publisher.takeOver(recordPlanner.plan(group).records());
            }
        }
    }

    private void publishChangedRecords(ClusterState before, ClusterState after) {
        Zone current = zone;
        if (current == null) {
            if (lacksProvider) {
                // After a switch, the name still points to the old primary, which must page.
                for (Group group : after.changedSince(before)) {
                    metrics.recordDnsStatus(
                            group.name(), group.dns().publishedEpoch() >= group.dnsEpoch(), new TreeMap<>());
                }
            }
            return;
        }
        DnsPublisher publisher = current.publisher();
        GroupRecordPlanner recordPlanner = current.planner();
        for (Group group : after.changedSince(before)) {
            if (!group.equals(before.group(group.name()))) {
                GroupRecordPlanner.Plan plan = recordPlanner.plan(group);
                classProblems.put(group.name(), plan.problems());
                publisher.publish(plan.records());
            }
        }
        after.tombstones().forEach((name, tombstone) -> {
            if (tombstone.equals(before.tombstones().get(name))) {
                return;
            }
            classProblems.remove(name);
            if (tombstone.dnsRemoved()) {
                publisher.remove(name);
                metrics.removeDnsMetrics(name);
            } else {
                publisher.publish(recordPlanner.planDeletedGroup(name, tombstone));
            }
        });
        for (EndpointGroup group : after.endpoints().values()) {
            if (!group.equals(before.endpoints().get(group.name()))) {
                publisher.publish(recordPlanner.plan(group, current.settings().sitesByRegion()));
            }
        }
        after.removedEndpoints().forEach((name, index) -> {
            if (!index.equals(before.removedEndpoints().get(name))) {
                publisher.publish(recordPlanner.planRemovedEndpoints(name, index));
            }
        });
        for (String name : before.removedEndpoints().keySet()) {
            if (!after.removedEndpoints().containsKey(name)
                    && !after.endpoints().containsKey(name)) {
                publisher.remove(name);
                metrics.removeDnsMetrics(name);
            }
        }
    }

    private void onStatusChanged(DnsPublisher.PublishStatus status) {
        DnsPublisher publisher = publisher();
        metrics.recordDnsStatus(
                status.desired().group(),
                status.served(),
                publisher == null ? new TreeMap<>() : publisher.behindByServer());
        if (status.served()) {
            loop.onDnsVerified(status.desired().group(), status.desired().epoch(), status.removedNames());
        }
    }

    /**
     * Propagates the commit index immediately, so that the followers' DNS servers update without delay. Followers learn
     * of a commit only from the leader's next message, and a read-index request triggers one.
     */
    private void propagateCommitIndex() {
        log.catchUp().whenComplete((ignored, failure) -> {
            if (failure != null) {
                LOG.debug(
                        "cannot propagate the commit index; followers get the DNS change with the next message: {}",
                        ErrorText.of(failure));
            }
        });
    }

    /** Completes once the loop has applied every entry committed before the call. */
    private CompletableFuture<Void> awaitApplied() {
        return log.catchUp()
                .thenCompose(ignored -> loop.query(Arbiter::isLeader))
                .thenApply(leading -> null);
    }

    private Staleness staleness() {
        long seenNanos = leaderSeenNanos;
        return new Staleness(
                loop.appliedIndex(),
                seenNanos == NEVER
                        ? -1
                        : TimeUnit.NANOSECONDS.toMillis(Math.max(0, Ticker.SYSTEM.nanos() - seenNanos)));
    }

    /** The problems of a group's DNS records. */
    List<Problem> problems(String group) {
        DnsPublisher publisher = publisher();
        List<Problem> problems = new ArrayList<>(classProblems.getOrDefault(group, List.of()));
        Problem unserved = embeddedDns.problems().get(group);
        if (unserved != null) {
            problems.add(unserved);
        }
        if (publisher != null) {
            problems.addAll(publisher.warnings(group));
        }
        return problems;
    }

    /** The problems of the authoritative servers; empty unless this master is the leader. */
    List<Problem> serverProblems() {
        DnsPublisher publisher = publisher();
        return publisher == null ? List.of() : publisher.serverProblems();
    }

    /** The state of a group's DNS records; null if it has none or this master is not the leader. */
    DnsPublisher.@Nullable PublishStatus status(String group) {
        DnsPublisher publisher = publisher();
        return publisher == null ? null : publisher.status(group);
    }

    /** A group's desired DNS records; null if DNS is not managed. */
    @Nullable
    DesiredRecords desiredRecords(Group group) {
        GroupRecordPlanner recordPlanner = planner();
        return recordPlanner == null ? null : recordPlanner.plan(group).records();
    }

    /** The DNS provider's name, for operators; empty if no zone is managed. */
    String providerName() {
        DnsPublisher publisher = publisher();
        return publisher == null ? "" : publisher.provider();
    }

    List<String> nameTemplates() {
        GroupRecordPlanner recordPlanner = planner();
        return recordPlanner == null ? List.of() : List.of(recordPlanner.writeName(), recordPlanner.readName());
    }

    /**
     * The commands that raise the log's epochs above those published from an earlier, lost log. An empty group name
     * means all groups.
     */
    List<AdminCommand> epochRepairCommands(String group, String actor, String reason) {
        DnsPublisher publisher = publisher();
        ClusterState state = loop.state();
        List<AdminCommand> commands = new ArrayList<>();
        SortedMap<String, Long> newerEpochs = publisher == null ? new TreeMap<>() : publisher.newerEpochs(group);
        long endpointsEpoch = 0;
        for (Map.Entry<String, Long> entry : newerEpochs.entrySet()) {
            if (state.group(entry.getKey()) != null) {
                commands.add(new AdminCommand.RaiseEpoch(entry.getKey(), entry.getValue(), actor, reason));
            } else if (!state.tombstones().containsKey(entry.getKey())) {
                endpointsEpoch = Math.max(endpointsEpoch, entry.getValue());
            }
        }
        if (endpointsEpoch > 0) {
            commands.add(new AdminCommand.RaiseSerial(endpointsEpoch, actor, reason));
        }
        return commands;
    }

    /** Republishes the DNS records. The result's message describes what was done. */
    CommandResult repair(String group) {
        DnsPublisher publisher = publisher();
        int sent = publisher == null ? 0 : publisher.repair(group);
        if (sent > 0) {
            return new CommandResult(true, "republishing the DNS records of " + sent + " group(s)", 0, 0);
        }
        return new CommandResult(
                false,
                publisher == null
                        ? "these masters manage no DNS records (hactl config set dns.zone=ZONE)"
                        : group.isEmpty()
                                ? "there are no DNS records yet: no group is adopted"
                                : "no DNS records for group '" + group + "' (known: "
                                        + String.join(
                                                ", ", loop.state().groups().keySet()) + ")",
                0,
                0);
    }

    /**
     * Completes once the group's records have been queried on every DNS server. An empty group name means all groups.
     */
    CompletableFuture<Void> verify(String group) {
        DnsPublisher publisher = publisher();
        return publisher == null ? CompletableFuture.completedFuture(null) : publisher.verifyNow(group);
    }

    /** Returns why these records cannot be added to the zone; empty if they can. */
    CompletableFuture<String> recordsProblem(StaticRecords records) {
        return loop.query(arbiter -> Objects.requireNonNullElse(embeddedDns.problem(records, arbiter.state()), ""));
    }

    /** Returns why a traffic class or endpoint group cannot have this name; null if it can. */
    @Nullable
    String nameProblem(String name) {
        GroupRecordPlanner recordPlanner = planner();
        if (recordPlanner == null) {
            return "these masters manage no DNS records, so the name would not resolve (hactl config set dns.zone=ZONE)";
        }
        TreeSet<String> groups = new TreeSet<>(loop.state().groups().keySet());
        loop.state().tombstones().forEach((group, tombstone) -> {
            if (!tombstone.dnsRemoved()) {
                groups.add(group);
            }
        });
        String problem = recordPlanner.nameConflict(name, groups);
        if (problem == null) {
            problem = recordPlanner.potentialNameConflict(name);
        }
        EmbeddedDnsSettings embedded = embedded();
        return problem == null && embedded != null && embedded.nameServers().containsKey(name)
                ? "the name '" + name + "' is used by a name server of the zone (choose another name)"
                : problem;
    }

    /** Stops the embedded DNS server. Call it before closing the log, which the server reads. */
    void stopServing() {
        embeddedDns.close();
    }

    /** Stops publishing and closes the provider. Call it after closing the loop, which submits records. */
    @Override
    public void close() {
        DnsPublisher publisher = publisher();
        if (publisher != null) {
            publisher.close();
        }
    }
}
