package org.haarbiter.master.daemon;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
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
import org.haarbiter.dns.server.Staleness;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.StaticRecords;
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
 * <p>{@link #onApplied}, {@link #publishChanges}, {@link #onLeadershipChanged} and {@link #tick} are for the decision
 * thread. The other methods are thread-safe.
 */
final class DnsManager implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DnsManager.class);
    private static final long NEVER = Long.MIN_VALUE;

    private final MasterSettings settings;
    private final MasterLoop loop;
    private final JraftNode log;
    private final MasterMetrics metrics;
    private final @Nullable DnsPublisher publisher;
    private final @Nullable GroupRecordPlanner recordPlanner;
    private final @Nullable EmbeddedDnsServer embeddedDns;

    /** The traffic class problems by group; populated only on the leader. */
    private final ConcurrentSkipListMap<String, List<Problem>> classProblems = new ConcurrentSkipListMap<>();

    private volatile long leaderSeenNanos = NEVER;

    /** True if DNS records have changed since the last tick. */
    private boolean dnsChanged;

    DnsManager(
            MasterSettings settings,
            @Nullable DnsProvider provider,
            MasterLoop loop,
            JraftNode log,
            MasterMetrics metrics,
            CollectorRegistry registry) {
        this.settings = settings;
        this.loop = loop;
        this.log = log;
        this.metrics = metrics;
        MasterSettings.Dns dnsSettings = settings.dns();
        if (provider != null && dnsSettings != null) {
            this.recordPlanner =
                    new GroupRecordPlanner(dnsSettings.writeName(), dnsSettings.readName(), dnsSettings.ttlSeconds());
            this.publisher = new DnsPublisher(
                    provider,
                    Duration.ofMillis(dnsSettings.timeoutMillis()),
                    dnsSettings.verifyIntervalMillis(),
                    this::onStatusChanged);
        } else {
            this.recordPlanner = null;
            this.publisher = null;
        }
        EmbeddedDnsSettings embedded = dnsSettings == null ? null : dnsSettings.embedded();
        this.embeddedDns = embedded == null || recordPlanner == null
                ? null
                : new EmbeddedDnsServer(
                        embedded,
                        recordPlanner,
                        this::awaitApplied,
                        waitedNanos -> loop.query(arbiter -> arbiter.awaitsAgents(waitedNanos)),
                        this::staleness);
        if (embeddedDns != null) {
            registry.register(new DnsServerCollector(embeddedDns.server()));
        }
    }

    /**
     * Starts the embedded DNS server, if there is one.
     *
     * @throws IOException if its address cannot be bound
     */
    void start(int maxTcpConnections) throws IOException {
        if (embeddedDns != null) {
            embeddedDns.server().tcpLimits().restrictTo(maxTcpConnections);
            embeddedDns.start();
        }
    }

    void onApplied(ClusterState state) {
        if (embeddedDns != null) {
            embeddedDns.onApplied(state);
        }
    }

    /** Publishes the records that differ between two states. Only for the leader. */
    void publishChanges(ClusterState before, ClusterState after) {
        publishChangedRecords(before, after);
        if (embeddedDns != null && before.dnsIndex() != after.dnsIndex()) {
            dnsChanged = true;
            propagateCommitIndex();
        }
    }

    void onLeadershipChanged(boolean leading, ClusterState state) {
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
        for (Group group : state.groups().values()) {
            if (publisher != null && recordPlanner != null && group.dns().publishedEpoch() >= group.dnsEpoch()) {
                publisher.takeOver(recordPlanner.plan(group).records());
            }
        }
    }

    private void publishChangedRecords(ClusterState before, ClusterState after) {
        if (publisher == null || recordPlanner == null) {
            return;
        }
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
                publisher.publish(recordPlanner.plan(group, settings.sitesByRegion()));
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
        List<Problem> problems = new ArrayList<>(classProblems.getOrDefault(group, List.of()));
        Problem unserved = embeddedDns == null ? null : embeddedDns.problems().get(group);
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
        return publisher == null ? List.of() : publisher.serverProblems();
    }

    /** The state of a group's DNS records; null if it has none or this master is not the leader. */
    DnsPublisher.@Nullable PublishStatus status(String group) {
        return publisher == null ? null : publisher.status(group);
    }

    /** A group's desired DNS records; null if DNS is not managed. */
    @Nullable
    DesiredRecords desiredRecords(Group group) {
        return recordPlanner == null ? null : recordPlanner.plan(group).records();
    }

    /** The DNS provider's name, for operators; empty if no zone is managed. */
    String providerName() {
        return publisher == null ? "" : publisher.provider();
    }

    List<String> nameTemplates() {
        return recordPlanner == null ? List.of() : List.of(recordPlanner.writeName(), recordPlanner.readName());
    }

    /**
     * The commands that raise the log's epochs above those published from an earlier, lost log. An empty group name
     * means all groups.
     */
    List<AdminCommand> epochRepairCommands(String group, String actor, String reason) {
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
        // A secondary's serial is unknown until it fails to update, so always raise the embedded server's serial.
        if (endpointsEpoch > 0 || (embeddedDns != null && group.isEmpty())) {
            commands.add(new AdminCommand.RaiseSerial(endpointsEpoch, actor, reason));
        }
        return commands;
    }

    /** Republishes the DNS records. The result's message describes what was done. */
    CommandResult repair(String group) {
        int sent = publisher == null ? 0 : publisher.repair(group);
        if (sent > 0) {
            return new CommandResult(true, "republishing the DNS records of " + sent + " group(s)", 0, 0);
        }
        return new CommandResult(
                false,
                publisher == null
                        ? "these masters manage no DNS records (section 'dns' of their settings)"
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
        return publisher == null ? CompletableFuture.completedFuture(null) : publisher.verifyNow(group);
    }

    /** Returns why these records cannot be added to the zone; empty if they can. */
    CompletableFuture<String> recordsProblem(StaticRecords records) {
        EmbeddedDnsServer embedded = embeddedDns;
        return embedded == null
                ? CompletableFuture.completedFuture(
                        "without the embedded DNS server, these masters manage only group records, not '"
                                + records.key() + "' (dns: provider: embedded)")
                : loop.query(arbiter -> {
                    String problem = embedded.problem(records, arbiter.state());
                    return problem == null ? "" : problem;
                });
    }

    /** Returns why a traffic class or endpoint group cannot have this name; null if it can. */
    @Nullable
    String nameProblem(String name) {
        if (recordPlanner == null) {
            return "these masters manage no DNS records, so the name would not resolve (section 'dns' of their settings)";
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
        EmbeddedDnsSettings embedded =
                settings.dns() == null ? null : settings.dns().embedded();
        return problem == null && embedded != null && embedded.nameServers().containsKey(name)
                ? "the name '" + name + "' is used by a name server of the zone (choose another name)"
                : problem;
    }

    /** Stops the embedded DNS server. Call it before closing the log, which the server reads. */
    void stopServing() {
        if (embeddedDns != null) {
            embeddedDns.close();
        }
    }

    /** Stops publishing and closes the provider. Call it after closing the loop, which submits records. */
    @Override
    public void close() {
        if (publisher != null) {
            publisher.close();
        }
    }
}
