package org.haarbiter.agent.scenario;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Collectors;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.AgentTimeouts;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.daemon.HealthChecks;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.FollowRequest.SourceEvidence;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.ErrantGoal;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.NeededThreads;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.scenario.ScenarioFile;
import org.haarbiter.common.scenario.ScenarioLine;
import org.jspecify.annotations.Nullable;

/**
 * Runs one scenario file against one agent's core. Inputs and comments start in column 0; output is indented. Time is
 * simulated, and stops at each heartbeat and deadline. The verbs are in src/test/scenario-format.md.
 */
final class AgentScenario {
    private static final long START_WALL_MILLIS = 1_000_000_000_000L;
    private static final long HEARTBEAT_NANOS = 100_000_000;
    private static final long START_NANOS = 5_000_000_000L;
    private static final String VERBS =
            "agent, probe, heartbeat, response, wait, stall, suspend, done, done-with, position, commit-wait, failed, exited,"
                    + " persisted, marker, renewed, peer-request, request-peer-lease, peer-response, prepare-stop, stop, health,"
                    + " grace-period, watchdog, check-lease, source-moved, start-confirmed, reload, command-failure,"
                    + " cancelled";

    private static final MemberIdentity IDENTITY =
            new MemberIdentity("shop", "db1", "north", ScenarioServer.address("db1"), new HostPort("db1", 7401), true);
    private static final int STALE_MILLIS = 2_000;

    private final ScenarioFile out = new ScenarioFile();
    private final ScenarioServer server = new ScenarioServer();
    private final List<Step> inProgress = new ArrayList<>();
    private long nowNanos = START_NANOS;
    private long suspendedMillis;
    private long sequence;
    private long round;
    private long session = 7;
    private long term = 1;
    private long epoch = 1;
    private @Nullable AgentCore core;
    private String printedLease = "";
    private ReplicationProtocol protocol = ReplicationProtocol.MARIADB;

    /** Returns the scenario with its outputs regenerated. */
    static String run(String file, String text) {
        AgentScenario scenario = new AgentScenario();
        return scenario.out.run(file, text, scenario::execute);
    }

    private void execute(ScenarioLine line) {
        if (line.verb().equals("agent")) {
            restartAgent(line);
            return;
        }
        AgentCore agent = core == null
                ? start(
                        new AgentTimeouts(250, 50, 500, 30_000, 500, 2_000, 3_000, 10, 0, 3_000, 0),
                        0,
                        Long.MIN_VALUE,
                        "",
                        true)
                : core;
        switch (line.verb()) {
            case "probe" -> probe(line, agent);
            case "heartbeat" -> {
                line.requireAtMost(0);
                sendHeartbeat(agent);
            }
            case "response" -> deliverResponse(line, agent);
            case "wait" -> {
                line.requireAtMost(1);
                advanceTime(agent, line.millis(line.argument(0, "time"), "a time"));
            }
            case "stall" -> {
                line.requireAtMost(1);
                nowNanos += line.millis(line.argument(0, "time"), "a time") * 1_000_000L;
            }
            case "suspend" -> {
                // The monotonic clock does not advance while the machine is suspended.
                line.requireAtMost(1);
                suspendedMillis += line.millis(line.argument(0, "time"), "a time");
            }
            case "done" -> {
                line.requireAtMost(1);
                agent.onStepFinished(takeStep(line), null, nowNanos);
            }
            case "done-with" -> {
                Step step = takeStep(line);
                for (String arg : line.arguments().subList(1, line.arguments().size())) {
                    String[] parts = line.pair(arg);
                    server.set(line, parts[0], parts[1]);
                }
                agent.onStepFinished(step, server.current(), nowNanos, nowNanos);
            }
            case "position" -> {
                line.requireAtMost(0);
                MemberReport report = agent.report(HostStatus.NONE);
                print("reports received " + report.received() + ", required acks " + report.requiredAcks());
            }
            case "commit-wait" -> {
                line.requireAtMost(0);
                print("reports a commit wait of "
                        + agent.report(HostStatus.NONE).waitingMillis() + " ms");
            }
            case "cancelled" -> {
                line.requireAtMost(0);
                print("cancelled up to '"
                        + agent.report(HostStatus.NONE).ackStatus().cancelledUpTo() + "'");
            }
            case "start-confirmed" -> {
                line.requireAtMost(0);
                print("start confirmed: "
                        + (agent.report(HostStatus.NONE).data().unconfirmedStart() ? "no" : "yes"));
            }
            case "failed" -> {
                String problem = line.argument(1, "problem").replace('_', ' ');
                line.requireAtMost(2);
                agent.onStepFinished(takeStep(line), problem, nowNanos);
            }
            case "killed" -> {
                line.requireAtMost(0);
                agent.onServerKilled(nowNanos);
            }
            case "exited" -> {
                String evidence = line.argument(0, "evidence").replace('_', ' ');
                line.requireAtMost(1);
                agent.onProcessExit(server.instance(), evidence);
            }
            case "persisted" -> {
                line.requireAtMost(1);
                agent.onEpochPersisted(line.number(line.argument(0, "epoch"), "an epoch"));
            }
            case "source-moved" -> {
                line.requireAtMost(1);
                agent.onSourceMoved(new HostPort(line.argument(0, "source"), 3306));
            }
            case "marker" -> {
                line.requireAtMost(1);
                agent.markPreviouslyAdopted(
                        ScenarioServer.instance(line.number(line.argument(0, "process"), "a process number")));
            }
            case "renewed" -> {
                line.requireAtMost(1);
                agent.setLastRenewalBound(nowNanos - line.number(line.argument(0, "age"), "milliseconds") * 1_000_000L);
            }
            case "peer-request" -> deliverPeerRequest(line, agent);
            case "request-peer-lease" -> {
                line.requireAtMost(0);
                requestPeerLease(agent);
            }
            case "peer-response" -> deliverPeerResponse(line, agent);
            case "prepare-stop" -> {
                line.requireAtMost(0);
                print(agent.prepareStop(true) ? "the stop waits for a lease" : "the stop may proceed");
            }
            case "stop" -> {
                line.requireAtMost(0);
                stop(agent, false);
                return;
            }
            case "reload" -> {
                line.requireAtMost(1);
                if (agent.canHandOver(line.yesOrNo(line.argument(0, "connected"), "connected"), nowNanos)) {
                    stop(agent, true);
                    return;
                }
                print("the reload waits");
            }
            case "command-failure" -> {
                line.requireAtMost(0);
                print("command failure: '"
                        + agent.report(HostStatus.NONE).agentStatus().commandFailure() + "'");
            }
            case "health" -> {
                line.requireAtMost(0);
                printHealth(agent);
            }
            case "grace-period" -> {
                line.requireAtMost(0);
                print("grace period before the server is killed: " + agent.graceNanos(nowNanos) / 1_000_000 + " ms");
            }
            case "watchdog" -> {
                line.requireAtMost(0);
                print("watchdog timeout: " + (agent.mayNeedFence() ? "short" : "long")
                        + (agent.mayNeedFence() && agent.commitsWaitForAcks() ? ", unless the agent is starting" : ""));
            }
            case "check-lease" -> {
                line.requireAtMost(1);
                long leaseEpoch = line.number(line.argument(0, "epoch"), "an epoch");
                print("may enable writes at epoch " + leaseEpoch + ": "
                        + (agent.hasLease(leaseEpoch, nowNanos) ? "yes" : "no"));
            }
            default -> throw line.error("unknown verb '" + line.verb() + "' (known: " + VERBS + ")");
        }
        runSteps(agent);
    }

    /** Prints the health check responses for the status that the loop last published. */
    private void printHealth(AgentCore agent) {
        HealthChecks checks = new HealthChecks(
                IDENTITY,
                agent::health,
                leaseEpoch -> agent.hasLease(leaseEpoch, nowNanos),
                () -> nowNanos,
                STALE_MILLIS);
        for (String path : List.of("/primary", "/replica", "/read-only", "/health")) {
            HealthChecks.Response response = checks.respond(path, path.equals("/read-only") ? "max-lag=1s" : null);
            Object reason = Objects.requireNonNull(response.body().get("reason"));
            print(path + ": " + response.status() + (reason.equals("") ? "" : ": " + reason));
        }
    }

    /** Starts an agent. A second start is a process restart, which loses everything except the epoch on disk. */
    private void restartAgent(ScenarioLine line) {
        int slack = 250;
        int retry = 500;
        int confirmTimeout = 2_000;
        int knownEpoch = 0;
        int eviction = 0;
        long leaseEnd = Long.MIN_VALUE;
        long fenceGraceNanos = 0;
        long restartId = 0;
        String completeInstance = "";
        String previousMarker = core == null ? "" : core.completenessMarker();
        boolean survivesRestart = true;
        for (String arg : line.arguments()) {
            String[] parts = line.pair(arg);
            switch (parts[0]) {
                case "session" -> session = line.number(parts[1], "a session");
                case "known-epoch" -> knownEpoch = line.number(parts[1], "an epoch");
                case "slack" -> slack = line.millis(parts[1], "the slack");
                case "retry" -> retry = line.millis(parts[1], "a retry interval");
                case "confirm-timeout" -> confirmTimeout = line.millis(parts[1], "a timeout");
                case "eviction" -> eviction = line.millis(parts[1], "the client eviction period");
                case "inherited-lease" -> leaseEnd = nowNanos + line.millis(parts[1], "a lease") * 1_000_000L;
                case "inherited-grace" -> fenceGraceNanos = line.millis(parts[1], "a grace period") * 1_000_000L;
                case "restart-id" -> restartId = line.number(parts[1], "the ID of a restart lease");
                case "marker" -> completeInstance = line.yesOrNo(parts[1], parts[0]) ? previousMarker : "";
                case "complete-relay-log" -> completeInstance += " " + parts[1];
                case "complete-instance" ->
                    completeInstance = parts[1].equals(AgentCore.LOST)
                            ? AgentCore.LOST
                            : ScenarioServer.instance(line.number(parts[1], "a process number"));
                case "shard" ->
                    protocol = line.yesOrNo(parts[1], parts[0])
                            ? ReplicationProtocol.REDIS_CLUSTER
                            : ReplicationProtocol.MARIADB;
                case "stream" ->
                    protocol =
                            line.yesOrNo(parts[1], parts[0]) ? ReplicationProtocol.STREAM : ReplicationProtocol.MARIADB;
                case "async" ->
                    protocol =
                            line.yesOrNo(parts[1], parts[0]) ? ReplicationProtocol.REDIS : ReplicationProtocol.MARIADB;
                case "history-survives" -> survivesRestart = line.yesOrNo(parts[1], parts[0]);
                default ->
                    throw line.error(
                            "unknown setting '" + parts[0]
                                    + "' (known: session, known-epoch, slack, retry, confirm-timeout, eviction,"
                                    + " inherited-lease, inherited-grace, restart-id, complete-instance, marker, history-survives, shard, stream, async)");
            }
        }
        AgentCore started = start(
                new AgentTimeouts(slack, slack / 5, retry, 30_000, 500, confirmTimeout, 3_000, 10, eviction, 3_000, 0),
                knownEpoch,
                leaseEnd,
                completeInstance,
                survivesRestart);
        started.inheritFenceGrace(fenceGraceNanos);
        started.inheritRestartId(restartId);
    }

    private AgentCore start(
            AgentTimeouts timeouts, long knownEpoch, long leaseEnd, String completeInstance, boolean survivesRestart) {
        inProgress.clear();
        sequence = 0;
        printedLease = "";
        AgentCore started = new AgentCore(
                IDENTITY,
                new EngineCapabilities("mariadb", protocol, survivesRestart),
                timeouts,
                session,
                new EpochStamp(0, knownEpoch, 0, 0, ""),
                leaseEnd,
                completeInstance,
                nowNanos);
        started.inheritReplicationMarker(core == null ? "" : core.replicationMarker());
        core = started;
        return started;
    }

    private void probe(ScenarioLine line, AgentCore agent) {
        long startNanos = nowNanos;
        long ageNanos = 0;
        for (String arg : line.arguments()) {
            String[] parts = line.pair(arg);
            if (parts[0].equals("started-ago")) {
                // The probe started this long ago, so it may miss later changes.
                startNanos -= line.millis(parts[1], "the time since the probe started") * 1_000_000L;
            } else if (parts[0].equals("response-age")) {
                ageNanos = line.millis(parts[1], "the age of the response") * 1_000_000L;
            } else {
                server.set(line, parts[0], parts[1]);
            }
        }
        agent.onObservation(server.probe(ageNanos), startNanos);
    }

    private void sendHeartbeat(AgentCore agent) {
        Heartbeat heartbeat = agent.heartbeat(HostStatus.NONE, nowNanos);
        sequence = heartbeat.sequence();
        MemberReport report = heartbeat.report();
        print("heartbeat " + sequence + ": " + report.state().name().toLowerCase(Locale.ROOT)
                + (report.detail().isEmpty() ? "" : " (" + report.detail() + ")")
                + (report.server().cause() == StateCause.FENCE ? " during a fence" : "")
                + (report.writable() ? ", possibly writable" : "")
                + (report.receiving() ? ", receiving" : "")
                + (report.agentStatus().acksDisabled() ? ", acks disabled" : "")
                + (report.writableEpoch() == 0 ? "" : ", writable at epoch " + report.writableEpoch())
                + (report.sealedEpoch() == 0 ? "" : ", sealed at epoch " + report.sealedEpoch())
                + (report.fencedEpoch() == 0 ? "" : ", fenced at epoch " + report.fencedEpoch())
                + (report.data().historyComplete() ? "" : ", history incomplete")
                + (report.agentStatus().restartId() == 0
                        ? ""
                        : ", restart lease " + report.agentStatus().restartId())
                + ", term " + report.acceptedTerm() + " epoch " + report.acceptedEpoch()
                + (heartbeat.probedAfterSequence() == 0
                        ? ""
                        : ", probed after response " + heartbeat.probedAfterSequence())
                + (report.peerLeaseStatus().peerNames().isEmpty()
                        ? ""
                        : ", peers " + report.peerLeaseStatus().peerNames())
                + (report.peerLeaseStatus().leaseGranted() ? ", peer lease granted" : "")
                + (report.peerLeaseStatus().lastRequestMillis() < 0
                        ? ""
                        : ", peer lease requested " + report.peerLeaseStatus().lastRequestMillis() + " ms ago")
                + (report.data().validity() != DataValidity.VALID ? ", rebuilding" : "")
                + (report.problems().isEmpty()
                        ? ""
                        : ", problems: "
                                + report.problems().stream()
                                        .map(Problem::toString)
                                        .collect(Collectors.joining("; "))));
    }

    private void deliverResponse(ScenarioLine line, AgentCore agent) {
        TargetRole role = line.oneOf(TargetRole.class, line.argument(0, "role"), "role");
        HostPort source = null;
        String targetPosition = "";
        long lease = role == TargetRole.PRIMARY || role.isElection() ? 3_000 : 0;
        int requiredAcks = 0;
        boolean sendsAcks = false;
        NeededThreads needed = NeededThreads.NONE;
        String position = null;
        String barrier = null;
        String replicated = "";
        String accept = "";
        String savedBeyond = "";
        String writerId = "";
        long restartId = 0;
        String selected = "";
        boolean driftPending = false;
        String[] peers = {};
        boolean released = false;
        boolean restart = false;
        boolean peerLease = true;
        int mibPerSecond = 0;
        long toSequence = sequence;
        long toSession = session;
        for (String arg : line.arguments().subList(1, line.arguments().size())) {
            String[] parts = line.pair(arg);
            switch (parts[0]) {
                case "term" -> term = line.number(parts[1], "a term");
                case "epoch" -> epoch = line.number(parts[1], "an epoch");
                case "source" -> source = ScenarioServer.address(parts[1]);
                case "up-to" -> targetPosition = parts[1];
                case "lease" -> lease = line.millis(parts[1], "the lease");
                case "required-acks" -> requiredAcks = line.number(parts[1], "a count");
                case "sends-acks" -> sendsAcks = line.yesOrNo(parts[1], parts[0]);
                case "needs" -> needed = line.oneOf(NeededThreads.class, parts[1], parts[0]);
                case "position" -> position = parts[1].equals("empty") ? "" : parts[1];
                case "barrier" -> barrier = parts[1];
                case "replicated" -> replicated = parts[1];
                case "accept" -> accept = parts[1];
                case "saved-beyond" -> savedBeyond = parts[1];
                case "selected" -> selected = parts[1];
                case "writer-id" -> writerId = parts[1];
                case "drift-pending" -> driftPending = parts[1].equals("yes");
                case "peers" -> peers = parts[1].split(",");
                case "peer-lease" -> peerLease = line.yesOrNo(parts[1], parts[0]);
                case "mib-per-second" -> mibPerSecond = line.number(parts[1], "a bandwidth");
                case "restart" -> restart = line.yesOrNo(parts[1], parts[0]);
                case "released" -> released = line.yesOrNo(parts[1], parts[0]);
                case "to" ->
                    toSequence = parts[1].equals("advisory") ? Long.MAX_VALUE : line.number(parts[1], "a heartbeat");
                case "restart-id" -> restartId = line.number(parts[1], "the ID of a restart lease");
                case "session" -> toSession = line.number(parts[1], "a session");
                default ->
                    throw line.error(
                            "unknown setting '" + parts[0] + "' (known: term, epoch, source, up-to, lease,"
                                    + " required-acks, drift-pending, sends-acks, needs, position, barrier, replicated, writer-id, peers, peer-lease, released, restart, restart-id, saved-beyond, mib-per-second, to, session)");
            }
        }
        if (role == TargetRole.REPLICA && source == null) {
            throw line.error("a replica needs source=MEMBER");
        }
        RoleGoal target = switch (role) {
            case OBSERVE -> new RoleGoal.Observe(false);
            case PRIMARY ->
                new RoleGoal.Primary(
                        targetPosition,
                        lease,
                        requiredAcks,
                        driftPending,
                        peerList(peers, peerLease),
                        replicated,
                        writerId,
                        false,
                        restartId);
            case REPLICA ->
                new RoleGoal.Replica(
                        Objects.requireNonNull(source),
                        sendsAcks,
                        targetPosition,
                        position,
                        barrier == null ? position : barrier.equals("none") ? null : barrier,
                        peerList(peers, peerLease),
                        needed);
            case SEALED -> new RoleGoal.Sealed(targetPosition);
            case FENCED -> new RoleGoal.Fenced(position, false);
            case DRAINED -> new RoleGoal.Drained();
            case REBUILT ->
                new RoleGoal.Rebuild(
                        Objects.requireNonNull(source),
                        targetPosition,
                        Objects.requireNonNullElse(position, ""),
                        savedBeyond,
                        mibPerSecond > 0,
                        mibPerSecond);
            case KILLED -> new RoleGoal.Kill();
            case ELECT, ELECT_FORCED, TAKE_OVER -> new RoleGoal.Elect(role, Objects.requireNonNull(source), lease);
        };
        Goal goal = new Goal(term, epoch, target, "the leader's goal").withErrant(new ErrantGoal("", accept));
        if (!selected.isEmpty()) {
            goal = goal.withStamp(new EpochStamp(0, epoch, 0, 0, selected));
        }
        if (restart) {
            goal = goal.withTask(new PreparationTask(
                    1,
                    Purpose.RELEASE,
                    Action.RESTART,
                    0,
                    agent.report(HostStatus.NONE).instance()));
        }
        agent.onResponse(
                new HeartbeatResponse(toSession, toSequence, released ? Goal.ofRelease(term, epoch, null) : goal),
                nowNanos);
    }

    private void stop(AgentCore agent, boolean reloading) {
        Step.Fence fence = agent.fenceBeforeStop(reloading, nowNanos);
        long leaseEnd = agent.handoverLeaseEndNanos();
        if (fence != null) {
            print("before shutdown: " + describe(fence));
        } else {
            print("shuts down without fencing"
                    + (leaseEnd == Long.MIN_VALUE
                            ? ""
                            : ", lease remaining " + (leaseEnd - nowNanos) / 1_000_000 + " ms"));
        }
    }

    private static PeerList peerList(String[] names, boolean peerLease) {
        return new PeerList(
                Arrays.stream(names)
                        .map(name -> new Peer(name, new HostPort(name, 7401)))
                        .toList(),
                names.length > 0 && peerLease);
    }

    private void deliverPeerRequest(ScenarioLine line, AgentCore agent) {
        String member = line.argument(0, "member");
        int requestEpoch = line.number(line.argument(1, "epoch"), "an epoch");
        boolean writable = true;
        int lease = 3_000;
        boolean atSource = true;
        for (String arg : line.arguments().subList(2, line.arguments().size())) {
            String[] parts = line.pair(arg);
            switch (parts[0]) {
                case "writable" -> writable = line.yesOrNo(parts[1], parts[0]);
                case "lease" -> lease = line.millis(parts[1], "the lease");
                case "at-source" -> atSource = line.yesOrNo(parts[1], parts[0]);
                default -> throw line.error("unknown setting '" + parts[0] + "' (known: writable, lease, at-source)");
            }
        }
        boolean isAtHost = atSource;
        PeerLeaseResponse response = agent.onPeerRequest(
                new PeerLeaseRequest("shop", member, 9, 1, requestEpoch, writable, lease), host -> isAtHost, nowNanos);
        print("peer lease for " + member + ": " + (response.granted() ? "granted" : "rejected, " + response.reason()));
    }

    private void requestPeerLease(AgentCore agent) {
        PeerLeaseRequest request = agent.peerRequest(nowNanos);
        if (request == null) {
            print("no peer lease request");
            return;
        }
        round = request.round();
        print("peer lease request, round " + round + ", for " + request.leaseMillis() + " ms at epoch "
                + request.epoch() + (request.writable() ? "" : ", to enable writes"));
    }

    private void deliverPeerResponse(ScenarioLine line, AgentCore agent) {
        String member = line.argument(0, "member");
        long knownEpoch = epoch;
        long responseRound = round;
        String rejection = "";
        for (String arg : line.arguments().subList(1, line.arguments().size())) {
            String[] parts = line.pair(arg);
            switch (parts[0]) {
                case "epoch" -> knownEpoch = line.number(parts[1], "an epoch");
                case "round" -> responseRound = line.number(parts[1], "a round");
                case "rejects" -> rejection = parts[1].replace('_', ' ');
                default -> throw line.error("unknown setting '" + parts[0] + "' (known: epoch, round, rejects)");
            }
        }
        agent.onPeerResponse(
                new PeerLeaseResponse(member, session, responseRound, knownEpoch, rejection.isEmpty(), rejection));
    }

    /** As in the agent's loop, the core wakes for each heartbeat and for its own deadlines. */
    private void advanceTime(AgentCore agent, long millis) {
        long end = nowNanos + millis * 1_000_000;
        while (nowNanos < end) {
            long nextHeartbeat = nowNanos - nowNanos % HEARTBEAT_NANOS + HEARTBEAT_NANOS;
            nowNanos = Math.min(end, Math.min(nextHeartbeat, agent.deadlineNanos(nowNanos)));
            runSteps(agent);
        }
    }

    private void runSteps(AgentCore agent) {
        long wallMillis = START_WALL_MILLIS + (nowNanos - START_NANOS) / 1_000_000 + suspendedMillis;
        for (Step step = agent.nextStep(nowNanos, wallMillis);
                step != null;
                step = agent.nextStep(nowNanos, wallMillis)) {
            inProgress.add(step);
            print("engine: " + describe(step));
        }
        Goal goal = agent.goal();
        String leaseText =
                goal != null && agent.hasLease(goal.epoch(), nowNanos) ? "lease valid at epoch " + goal.epoch() : "";
        if (!leaseText.equals(printedLease)) {
            print(leaseText.isEmpty() ? "no valid lease" : leaseText);
            printedLease = leaseText;
        }
    }

    private Step takeStep(ScenarioLine line) {
        String kind = line.argument(0, "step");
        for (Step step : inProgress) {
            if (ScenarioFile.kind(step.getClass()).equals(kind)) {
                inProgress.remove(step);
                return step;
            }
        }
        throw line.error("no '" + kind + "' is in progress (in progress: "
                + inProgress.stream().map(s -> ScenarioFile.kind(s.getClass())).toList() + ")");
    }

    private String describe(Step step) {
        String text = ScenarioFile.kind(step.getClass()) + " at epoch " + step.epoch();
        if (step instanceof Step.Fence fence) {
            return (fence.provisional() ? "provisional " : "") + text + " (" + fence.reason() + ")";
        }
        if (step instanceof Step.AcceptErrant accept) {
            return text + (accept.primary() ? ", commits " : ", skips ") + accept.gtids();
        }
        if (step instanceof Step.Promote promote) {
            return text
                    + (promote.request().targetPosition().isEmpty()
                            ? ""
                            : " up to " + promote.request().targetPosition())
                    + ", required acks " + promote.request().requiredAcks();
        }
        if (step instanceof Step.Follow follow) {
            ReplicationThreads kept =
                    follow.request().keepStopped().intersect(server.current().stoppedThreads());
            return text + " " + follow.request().source().host()
                    + (kept == ReplicationThreads.NONE
                            ? ""
                            : ", keeps " + kept.name().toLowerCase(Locale.ROOT) + " stopped")
                    + (follow.request().sendsAcks() ? ", sends acks" : "")
                    + (follow.request().reconnect() ? ", reconnects" : "")
                    + (follow.request().evidence() == SourceEvidence.EARLIER ? ", source last seen earlier" : "");
        }
        if (step instanceof Step.Seal seal
                && seal.keepsCommits()
                && server.current().waitingMillis() > 0) {
            return text + ", completes the waiting commits";
        }
        if (step instanceof Step.Rebuild rebuild) {
            return text + " from " + rebuild.donor().host()
                    + (rebuild.savedBeyond().isEmpty() ? "" : ", saving what is beyond " + rebuild.savedBeyond());
        }
        if (step instanceof Step.SetRequiredAcks setAcks) {
            return text + ": " + setAcks.requiredAcks();
        }
        return text;
    }

    private void print(String text) {
        out.print((nowNanos - START_NANOS) / 1_000_000, text);
    }
}
