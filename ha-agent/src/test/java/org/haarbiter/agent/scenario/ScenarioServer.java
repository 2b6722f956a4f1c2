package org.haarbiter.agent.scenario;

import java.util.List;
import java.util.TreeMap;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ObservedData;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.PriorPosition;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.scenario.ScenarioLine;
import org.jspecify.annotations.Nullable;

/** The scripted server as the engine observes it. Each value persists until another line changes it. */
final class ScenarioServer {
    private static final String SETTINGS =
            "state, detail, responds, full-response, connected, instance, accepts-reads, writable, source,"
                    + " receiving, applying, stopped, received, applied, rebuilding, sync-replicas, sends-acks, elected-term, lag,"
                    + " max-loss, relay-log, required-acks, commit-wait, cancelled, started-ago, response-age, supported,"
                    + " rejects-agent, cluster";

    private ServerState state = ServerState.RUNNING;
    private String detail = "";
    private int process = 1;
    private boolean reachable = true;
    private boolean supported = true;
    private boolean rejectsReads;
    private boolean writable;
    private @Nullable HostPort source;
    private boolean receiving;
    private int lostMillis = -1;
    private String relayLogGeneration = "";
    private boolean applying = true;
    private ReplicationThreads stopped = ReplicationThreads.NONE;
    private String received = "0-1-100";
    private String applied = "";
    private int syncReplicas;
    private int requiredAcks;
    private long waitingMillis = -1;
    private boolean commitsStuck;
    private boolean unsafeSettings;
    private String cancelledUpTo = "";
    private boolean sendsAcks;
    private long lagMillis;
    private boolean rebuilding;
    private long electedTerm = -1;
    private String cluster = "c";
    private boolean responds = true;
    private boolean fullResponse = true;
    private boolean rejectsAgent;
    private @Nullable Observation lastResponse;

    String instance() {
        return instance(process);
    }

    static String instance(int process) {
        return "process-" + process;
    }

    void set(ScenarioLine line, String setting, String value) {
        switch (setting) {
            case "state" -> {
                state = line.oneOf(ServerState.class, value, setting);
                detail = "";
            }
            case "detail" -> detail = value.replace('_', ' ');
            case "responds" -> responds = line.yesOrNo(value, setting);
            case "full-response" -> fullResponse = line.yesOrNo(value, setting);
            case "connected" -> reachable = line.yesOrNo(value, setting);
            case "supported" -> supported = line.yesOrNo(value, setting);
            case "rejects-agent" -> rejectsAgent = line.yesOrNo(value, setting);
            case "instance" -> process = line.number(value, "a process number");
            case "accepts-reads" -> rejectsReads = !line.yesOrNo(value, setting);
            case "writable" -> writable = line.yesOrNo(value, setting);
            case "source" -> {
                source = value.equals("none") ? null : address(value);
                receiving = source != null;
            }
            case "receiving" -> receiving = line.yesOrNo(value, setting);
            case "applying" -> applying = line.yesOrNo(value, setting);
            case "stopped" -> {
                stopped = line.oneOf(ReplicationThreads.class, value, setting);
                receiving = !stopped.hasReceiver();
                applying = !stopped.hasApplier();
            }
            case "received" -> received = value;
            case "applied" -> applied = value;
            case "rebuilding" -> rebuilding = line.yesOrNo(value, setting);
            case "sync-replicas" -> syncReplicas = line.number(value, "a count");
            case "sends-acks" -> sendsAcks = line.yesOrNo(value, setting);
            case "elected-term" -> electedTerm = line.number(value, "a term; 0 for another node");
            case "cluster" -> cluster = value;
            case "lag" -> lagMillis = value.equals("unknown") ? -1 : line.number(value, "a time in ms, or unknown");
            case "max-loss" ->
                lostMillis = value.equals("unknown") ? -1 : line.number(value, "a time in ms, or unknown");
            case "relay-log" -> relayLogGeneration = value;
            case "required-acks" ->
                requiredAcks = value.equals("unknown") ? -1 : line.number(value, "a count, or unknown");
            case "commit-wait" -> waitingMillis = line.millis(value, "a commit wait");
            case "commits-stuck" -> commitsStuck = line.yesOrNo(value, setting);
            case "unsafe-settings" -> unsafeSettings = line.yesOrNo(value, setting);
            case "cancelled" -> cancelledUpTo = value;
            default -> throw line.error("unknown setting '" + setting + "' (known: " + SETTINGS + ")");
        }
    }

    static HostPort address(String member) {
        return new HostPort(member, 3306);
    }

    Observation probe(long ageNanos) {
        if (!reachable) {
            return Observation.ofState(ServerState.UNKNOWN, detail, "");
        }
        if (rejectsAgent) {
            return Observation.ofState(ServerState.UNKNOWN, detail, instance())
                    .withWritable(writable)
                    .withCause(StateCause.LOGIN_REJECTED);
        }
        if (!responds && lastResponse != null) {
            return lastResponse.withState(state, detail, -1);
        }
        lastResponse = current().withAge(ageNanos);
        return lastResponse;
    }

    Observation current() {
        ClusterNode node =
                electedTerm < 0 ? null : new ClusterNode("n1", electedTerm, cluster, new TreeMap<>(), List.of());
        ServerStatus status = new ServerStatus(state, detail, instance(), "server-of-db1", "1", writable);
        if (!supported) {
            return Observation.ofUnsupportedVersion(status, "Its version is too new.");
        }
        return new Observation(
                status,
                new ReplicationStatus(
                        source,
                        receiving,
                        applying,
                        received,
                        applied.isEmpty() ? received : applied,
                        lagMillis,
                        receiving ? 0 : -1),
                new AckStatus(
                        syncReplicas,
                        requiredAcks,
                        waitingMillis,
                        "",
                        new CancelledCommits(cancelledUpTo, 0),
                        "",
                        ReplicaConnections.UNKNOWN),
                sendsAcks,
                unsafeSettings ? List.of(Problem.warning(ProblemCode.UNSAFE_SERVER_SETTING, "Unsafe.", "")) : List.of(),
                new ObservedData(
                        rebuilding ? DataValidity.REBUILD_INTERRUPTED : DataValidity.VALID,
                        false,
                        "",
                        lostMillis,
                        PriorPosition.NONE),
                Observation.DEFAULT_PRIORITY,
                node,
                CheckResults.NONE.withRejectsReads(rejectsReads),
                fullResponse && state.acceptsCommands(),
                relayLogGeneration,
                0,
                stopped,
                commitsStuck);
    }
}
