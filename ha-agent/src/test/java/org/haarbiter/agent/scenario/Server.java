package org.haarbiter.agent.scenario;

import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.scenario.Line;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.jspecify.annotations.Nullable;

/** What the engine sees of the scripted server. A setting stays until another line changes it. */
final class Server {
    private static final String SETTINGS = "state, detail, instance, writable, source, receiving, applying, received,"
            + " applied, attached, required, elected, lag, lost, drops, began, late, answers, whole, reached, readers";

    private ServerState state = ServerState.RUNNING;
    private String detail = "";
    private int process = 1;
    private boolean reached = true;
    private boolean refusesReaders;
    private boolean writable;
    private @Nullable Endpoint source;
    private boolean receiving;
    private int lostMillis = -1;
    private boolean restartDrops;
    private boolean applying = true;
    private String received = "0-1-100";
    private String applied = "";
    private int attached;
    private int required;
    private boolean acknowledging;
    private long lagMillis;
    private boolean rebuilding;
    private @Nullable ClusterNode node;
    private boolean answers = true;
    private boolean whole = true;
    private @Nullable Observation answered;

    String instance() {
        return instance(process);
    }

    static String instance(int process) {
        return "process-" + process;
    }

    void set(Line line, String setting, String value) {
        switch (setting) {
            case "state" -> {
                state = line.oneOf(ServerState.class, value, setting);
                detail = "";
            }
            case "detail" -> detail = value.replace('_', ' ');
            case "answers" -> answers = line.yesOrNo(value, setting);
            case "whole" -> whole = line.yesOrNo(value, setting);
            case "reached" -> reached = line.yesOrNo(value, setting);
            case "instance" -> process = line.number(value, "a process number");
            case "readers" -> refusesReaders = !line.yesOrNo(value, setting);
            case "writable" -> writable = line.yesOrNo(value, setting);
            case "source" -> {
                source = value.equals("none") ? null : address(value);
                receiving = source != null;
            }
            case "receiving" -> receiving = line.yesOrNo(value, setting);
            case "applying" -> applying = line.yesOrNo(value, setting);
            case "received" -> received = value;
            case "applied" -> applied = value;
            case "rebuilding" -> rebuilding = line.yesOrNo(value, setting);
            case "attached" -> attached = line.number(value, "a number of acknowledgers");
            case "acknowledging" -> acknowledging = line.yesOrNo(value, setting);
            case "elected" ->
                node = new ClusterNode(
                        "n1", line.number(value, "a term; 0 for another node"), "c", new TreeMap<>(), List.of());
            case "lag" -> lagMillis = value.equals("unknown") ? -1 : line.number(value, "a time in ms, or unknown");
            case "lost" -> lostMillis = value.equals("unknown") ? -1 : line.number(value, "a time in ms, or unknown");
            case "drops" -> restartDrops = line.yesOrNo(value, setting);
            case "required" -> required = line.number(value, "a number of acknowledgers");
            default -> throw line.wrong("unknown setting '" + setting + "' (known: " + SETTINGS + ")");
        }
    }

    static Endpoint address(String member) {
        return new Endpoint(member, 3306);
    }

    Observation look(long lateNanos) {
        if (!reached) {
            return Observation.unseen(ServerState.UNKNOWN, detail, "");
        }
        if (!answers && answered != null) {
            return answered.inState(state, detail, -1);
        }
        answered = present().late(lateNanos);
        return answered;
    }

    Observation present() {
        return new Observation(
                new ServerStatus(state, detail, instance(), "server-of-db1", "1", writable),
                new ReplicationStatus(
                        source,
                        receiving,
                        applying,
                        received,
                        applied.isEmpty() ? received : applied,
                        lagMillis,
                        receiving ? 0 : -1),
                new Acknowledgements(attached, required, -1),
                acknowledging,
                List.of(),
                rebuilding,
                Observation.USUAL_PRIORITY,
                node,
                new Fitness(List.of(), Collections.emptySortedMap(), "", lostMillis, false)
                        .withRefusesReaders(refusesReaders),
                whole && (state == ServerState.RUNNING || state == ServerState.REFUSING),
                restartDrops,
                0);
    }
}
