package org.haarbiter.sim;

import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.ShardStatus;
import org.jspecify.annotations.Nullable;

/**
 * A Redis Cluster node: its epochs, votes, and the rules for conflicting claims from the Redis Cluster specification.
 * Epochs and roles survive a restart. A primary that is cut off never stops writing, which is the worst case.
 *
 * <p>A replica asks for votes after the node timeout.
 */
final class SimClusterNode extends SimProcess {
    private static final long ELECTION_NANOS = ShardStatus.ELECTION_TIMEOUT_MILLIS * 1_000_000;

    private static final long NODE_TIMEOUT_NANOS = 3_000_000_000L;

    /** A primary's claim to the slots of its shard. */
    private record Claim(SimClusterNode node, long epoch) {}

    final String shard;
    final HostPort address;

    /** The other side of an open slot, which survives a restart; null if none is open. */
    @Nullable
    SimClusterNode migrationPeer;

    private final ShardSimulation simulation;
    private final SeededRandom random;
    private final TreeMap<String, Claim> claims = new TreeMap<>();

    /** True if a partition resets this node's replication link. Otherwise the link stays up. */
    private final boolean resetsLinks;

    private final TreeSet<String> votes = new TreeSet<>();
    private long currentEpoch;
    private long votedEpoch;
    private long electionEpoch;
    private long electionEndNanos;
    private int starts;
    private long startNanos;

    private long history = 0xa;
    private long offset = 1;
    private String earlierHistories = "";
    private long lastContactNanos;

    SimClusterNode(String name, String shard, ShardSimulation simulation, SeededRandom random) {
        super(name, simulation.world.eventQueue, random);
        this.shard = shard;
        this.address = new HostPort(name, 6379);
        this.simulation = simulation;
        this.random = random;
        this.resetsLinks = random.percent(50);
    }

    /** Sets the primary of a shard before the first start. */
    void configure(SimClusterNode primary, long epoch) {
        claims.put(primary.shard, new Claim(primary, epoch));
        currentEpoch = Math.max(currentEpoch, epoch);
    }

    void start() {
        markStarted();
        starts++;
        electionEpoch = 0;
        startNanos = eventQueue.now();
        gossip();
    }

    private Claim ownClaim() {
        return claims.getOrDefault(shard, new Claim(this, 0));
    }

    /** The shard's primary, as far as this node knows. */
    SimClusterNode primary() {
        return ownClaim().node();
    }

    boolean isPrimary() {
        return ownClaim().node() == this;
    }

    String instance() {
        return name + "/" + starts;
    }

    private void send(SimClusterNode to, Runnable action) {
        simulation.world.network.sendDatagram(name, to.name, () -> to.deliver(to.incarnation(), action));
    }

    private void gossip() {
        broadcast();
        long now = eventQueue.now();
        if (!isPrimary()
                && now - Math.max(lastContactNanos, startNanos) > NODE_TIMEOUT_NANOS
                && now > electionEndNanos) {
            simulation.world.count("automatic-election");
            requestVotes();
        }
        schedule(random.millis(200, 600), this::gossip);
    }

    private void broadcast() {
        long epoch = currentEpoch;
        Claim claim = isPrimary() ? ownClaim() : null;
        for (SimClusterNode other : simulation.nodes) {
            if (other != this) {
                send(other, () -> other.onPing(epoch, claim));
            }
        }
    }

    private void onPing(long senderEpoch, @Nullable Claim claim) {
        currentEpoch = Math.max(currentEpoch, senderEpoch);
        if (claim == null) {
            return;
        }
        SimClusterNode sender = claim.node();
        Claim known = claims.getOrDefault(sender.shard, claim);
        onClaim(claim);
        if (known.epoch() > claim.epoch()) {
            send(sender, () -> sender.onClaim(known));
        }
        if (isPrimary() && claim.epoch() == ownClaim().epoch() && name.compareTo(sender.name) < 0) {
            simulation.world.count("epoch-collision");
            claim(++currentEpoch, "a collision with " + sender.name);
        }
    }

    private void onClaim(Claim claim) {
        SimClusterNode claimant = claim.node();
        currentEpoch = Math.max(currentEpoch, claim.epoch());
        if (claimant == this
                || claim.epoch() <= claims.getOrDefault(claimant.shard, claim).epoch()) {
            return;
        }
        if (claimant.shard.equals(shard)) {
            electionEpoch = 0;
        }
        claims.put(claimant.shard, claim);
    }

    /** Runs {@code CLUSTER FAILOVER}. The command without an option first needs the primary's response. */
    void failover(TargetRole role) {
        SimClusterNode primary = primary();
        if (primary == this) {
            return;
        }
        if (role == TargetRole.ELECT_FORCED) {
            requestVotes();
        } else {
            send(primary, () -> primary.send(this, this::requestVotes));
        }
    }

    private void requestVotes() {
        long epoch = ++currentEpoch;
        long replaced = ownClaim().epoch();
        electionEpoch = epoch;
        electionEndNanos = eventQueue.now() + ELECTION_NANOS;
        votes.clear();
        for (SimClusterNode voter : simulation.nodes) {
            send(voter, () -> voter.onVoteRequest(this, epoch, replaced));
        }
    }

    private void onVoteRequest(SimClusterNode candidate, long epoch, long replacedEpoch) {
        currentEpoch = Math.max(currentEpoch, epoch);
        Claim known = claims.get(candidate.shard);
        if (isPrimary()
                && epoch == currentEpoch
                && votedEpoch < epoch
                && (known == null || known.epoch() <= replacedEpoch)) {
            votedEpoch = epoch;
            send(candidate, () -> candidate.onVote(name, epoch));
        }
    }

    private void onVote(String voter, long epoch) {
        if (epoch == electionEpoch
                && eventQueue.now() < electionEndNanos
                && votes.add(voter)
                && votes.size() > claims.size() / 2) {
            simulation.world.count("election-won");
            promote(epoch);
        }
    }

    private void promote(long epoch) {
        electionEpoch = 0;
        earlierHistories = "," + Long.toHexString(history) + ":" + offset;
        history = random.next() >>> 16;
        claim(epoch, "an election");
        simulation.onElected(this);
        if (isUp()) {
            broadcast();
        }
    }

    private void claim(long epoch, String cause) {
        eventQueue.log("node " + name + " claims " + shard + " at epoch " + epoch + " after " + cause);
        claims.put(shard, new Claim(this, epoch));
    }

    /** Handles a client's write, and sends the position to the replicas. Returns true if the write is acknowledged. */
    boolean write() {
        if (!isUp() || isFrozen() || !isPrimary()) {
            return false;
        }
        offset++;
        long sentHistory = history;
        long sentOffset = offset;
        String sentEarlier = earlierHistories;
        for (SimClusterNode replica : simulation.nodes) {
            if (replica != this && replica.shard.equals(shard)) {
                send(replica, () -> replica.onReplication(this, sentHistory, sentOffset, sentEarlier));
            }
        }
        return true;
    }

    private void onReplication(SimClusterNode source, long newHistory, long newOffset, String newEarlier) {
        if (ownClaim().node() == source) {
            offset = history == newHistory ? Math.max(offset, newOffset) : newOffset;
            history = newHistory;
            earlierHistories = newEarlier;
            lastContactNanos = eventQueue.now();
        }
    }

    /** What the agent's probe returns.  */
    Observation probe() {
        SimClusterNode primary = primary();
        boolean linkUp =
                primary != this && (simulation.world.network.isCut(primary.name, name) ? !resetsLinks : primary.isUp());
        String position = Long.toHexString(history) + ":" + offset + earlierHistories;
        ShardStatus status = new ShardStatus(
                "cluster",
                claims.size(),
                ownClaim().epoch(),
                isPrimary(),
                new ShardStatus.OpenSlots(migrationPeer == null ? List.of() : List.of(migrationPeer.name), false),
                new ShardStatus.Primary(
                        primary.name,
                        !isPrimary() && eventQueue.now() - lastContactNanos > NODE_TIMEOUT_NANOS,
                        NODE_TIMEOUT_NANOS / 1_000_000),
                true);
        return new Observation(
                new ServerStatus(ServerState.RUNNING, "", instance(), name, "7.0.15", isPrimary(), status),
                new ReplicationStatus(
                        isPrimary() ? null : primary.address,
                        linkUp,
                        linkUp,
                        position,
                        position,
                        linkUp ? 0 : -1,
                        isPrimary() ? -1 : (eventQueue.now() - lastContactNanos) / 1_000_000),
                AckStatus.UNKNOWN,
                false,
                List.of());
    }
}
