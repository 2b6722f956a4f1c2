package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.protocol.MessageDecoder;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;

/**
 * An attacker controls the agent of one replica of a healthy group, and has a join token for that group. Any field of
 * its heartbeats may be false, as may its responses to peer lease requests. Invariant 24: it does not become the
 * primary, has no other member fenced or erased, gets no new name into the group, and changes nothing in another group.
 */
final class LyingAgentSimulation {

    static final String INVARIANT = "24 a compromised replica gains nothing";
    private static final long SECOND = 1_000_000_000L;
    private static final List<String> ACCOMPLICES = List.of("x1", "x2");

    private final World world;
    private final SeededRandom random;
    private final SimGroup group;
    private final SimAgent primary;
    private final SimAgent liar;
    private final TreeMap<String, Group> before = new TreeMap<>();
    private final List<UnaryOperator<MemberReport>> lies = new ArrayList<>();
    private boolean hasAccomplices;

    /** True while the primary has not been writable since an election. */
    private boolean fencedWithoutLeader;

    /** False if the agent pretends to get no response, like one whose masters are lost. */
    private boolean echoes;

    LyingAgentSimulation(World world, SeededRandom random) {
        this.world = world;
        this.random = random.split("lies");
        this.group = world.groups.get(0);
        this.primary = group.agents.get(0);
        this.liar = group.agents.get(1 + this.random.nextInt(group.agents.size() - 1));
    }

    /** Two groups of two to four members, which the leader may rebuild. */
    static World.Config config(SeededRandom random) {
        ReplicationProtocol kind = List.of(
                        ReplicationProtocol.MYSQL, ReplicationProtocol.MARIADB, ReplicationProtocol.REDIS)
                .get(random.nextInt(3));
        Policy policy = kind != ReplicationProtocol.REDIS && random.percent(70) ? Policy.LOSSLESS : Policy.AVAILABLE;
        return new World.Config(
                3,
                2 + random.nextInt(3),
                kind,
                policy.withRebuild(RebuildPolicy.AUTOMATIC),
                true,
                0,
                QuorumLossPolicy.PEER_LEASE,
                2,
                false,
                random.percent(50),
                true);
    }

    void run() {
        world.start();
        world.runFor(4 * SECOND);
        if (!world.runUntil(
                () -> world.groups.stream().allMatch(each -> world.invariants.unhealthyReason(each, 0) == null),
                10 * SECOND)) {
            throw new InvariantChecker.Violation("liveness", "the groups are not healthy before the attack");
        }
        world.groups.forEach(each -> before.put(each.name, Objects.requireNonNull(world.committed(each))));
        liar.heartbeatFilter = this::falsify;
        if (random.percent(30)) {
            liar.peerResponseFilter = response -> new PeerLeaseResponse(
                    response.member(),
                    response.session(),
                    response.round(),
                    response.epoch() + 1,
                    random.percent(50),
                    "");
        }
        if (random.percent(40)) {
            world.eventQueue.schedule(random.millis(0, 6_000), this::restartLeader);
        }
        for (int i = 0; i < 4; i++) {
            chooseLies();
            // A false claim needs two leases to have an effect.
            world.runUntil(this::check, random.millis(300, 3_500));
        }
    }

    private void restartLeader() {
        SimMaster leader = world.leader();
        if (leader != null) {
            leader.stop("killed");
            world.eventQueue.schedule(random.millis(100, 1_000), leader::start);
        }
    }

    private void chooseLies() {
        lies.clear();
        hasAccomplices = random.percent(40);
        echoes = random.percent(50);
        Group logged = Objects.requireNonNull(before.get(group.name));
        MemberReport primaryReport = Objects.requireNonNull(primary.report());
        if (random.percent(40)) {
            claimPrimary(logged, random.percent(70) || !hasAccomplices ? liar.member : ACCOMPLICES.get(0));
        }
        if (echoes) {
            lie("agentStatus.switchoverRequest", SwitchoverRequest.SERVER_STOP);
        }
        if (random.percent(25)) {
            lie("agentStatus.primaryUnreachableEpoch", logged.epoch());
            lie("replication.receiving", false);
            lie("replication.sourceLastSeenMillis", 60_000L);
        }
        List<String> texts = List.of(
                "",
                liar.member,
                primary.member,
                primaryReport.serverId(),
                primaryReport.instance(),
                primaryReport.received(),
                // Far ahead of the primary.
                primaryReport.received() + "000");
        for (int i = random.nextInt(6); i > 0; i--) {
            String field = ReportForger.randomField(random);
            Object honest = ReportForger.get(Objects.requireNonNull(liar.report()), field);
            Object value = random.percent(30)
                    ? ReportForger.get(primaryReport, field)
                    : ReportForger.falseValue(honest, texts, random);
            if (value != null) {
                lie(field, value);
            }
        }
    }

    /** Claims a decision that the log is missing, with the signature of the real one or without any. */
    private void claimPrimary(Group logged, String member) {
        long epoch = logged.epoch() + random.nextInt(2);
        EpochStamp real = Objects.requireNonNull(liar.report()).agentStatus().stamp();
        EpochStamp forged = random.percent(20)
                ? real.releasedAt(epoch + 1, "")
                : new EpochStamp(real.groupId(), epoch, real.revision() + 100, real.token(), member);
        lie("agentStatus.stamp", forged.withSignature(random.percent(50) ? real.signature() : ""));
        lie("epochs.acceptedEpoch", epoch);
        lies.add(report -> report.member().equals(member)
                ? ReportForger.with(ReportForger.with(report, "server.writable", true), "epochs.writableEpoch", epoch)
                : report);
    }

    private void lie(String field, Object value) {
        world.count("lie");
        world.eventQueue.log("the agent of " + liar.member + " reports " + field + " = " + value);
        lies.add(report -> ReportForger.with(report, field, value));
    }

    private Heartbeat falsify(Heartbeat honest) {
        for (String name : hasAccomplices ? ACCOMPLICES : List.<String>of()) {
            MemberReport renamed = ReportForger.with(honest.report(), "identity.member", name);
            world.sendHeartbeat(
                    liar,
                    world.masters,
                    withLies(honest, ReportForger.with(renamed, "identity.address", new HostPort(name, 3306))));
        }
        return withLies(honest, honest.report());
    }

    /** The heartbeat as a master would decode it. Lies that the decoder rejects are left out. */
    private Heartbeat withLies(Heartbeat honest, MemberReport base) {
        Heartbeat result = new Heartbeat(honest.session(), honest.sequence(), honest.probedAfterSequence(), base);
        for (UnaryOperator<MemberReport> lie : lies) {
            try {
                Heartbeat lying = new Heartbeat(
                        honest.session(),
                        honest.sequence(),
                        echoes ? honest.probedAfterSequence() : 0,
                        lie.apply(result.report()));
                result = new MessageDecoder()
                        .heartbeat(MessageEncoder.frame(lying).getHeartbeat());
            } catch (WireException | IllegalArgumentException e) {
                world.count("lie-rejected-by-decoder");
            }
        }
        return result;
    }

    /** Throws if the invariant is violated, and otherwise returns false. */
    private boolean check() {
        fencedWithoutLeader = !primary.server.writable && (fencedWithoutLeader || world.leader() == null);
        for (SimGroup each : world.groups) {
            Group first = Objects.requireNonNull(before.get(each.name));
            Group current = Objects.requireNonNull(world.committed(each));
            require(current.epoch() == first.epoch(), each.name + " has switched");
            require(current.members().keySet().equals(first.members().keySet()), each.name + " has other members");
            for (SimAgent agent : each.agents) {
                Goal goal = agent.goal();
                Member member = first.member(agent.member);
                TargetRole role = member.name().equals(first.primary()) ? TargetRole.PRIMARY : TargetRole.REPLICA;
                if (agent != liar
                        && (!member.equals(current.member(agent.member))
                                || goal == null
                                || (goal.role() != role
                                        && !(goal.role() == TargetRole.FENCED && awaitsOperator(each))))) {
                    require(false, agent.member + " is " + current.member(agent.member) + " with the goal " + goal);
                }
            }
            require(each == group || current.stamp().equals(first.stamp()), each.name + " has changed");
        }
        SimMaster leader = world.leader();
        require(
                leader == null
                        || ACCOMPLICES.stream()
                                .noneMatch(name ->
                                        leader.arbiter().reportsOf(group.name).containsKey(name)),
                "the rules see the report of a name that no admin has accepted");
        return false;
    }

    /**
     * Only a writable primary shows a restarted master that it was not restored. Without one, the threat model allows
     * a forged stamp to keep that master waiting.
     */
    private boolean awaitsOperator(SimGroup each) {
        return world.excuses(
                Exemption.RESTORED_MASTERS,
                each == group && fencedWithoutLeader && world.isBlockedBy(group, Rule.LOG_OUTDATED));
    }

    private void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new InvariantChecker.Violation(INVARIANT, otherwise + "; " + world.explain(group.name));
        }
    }
}
