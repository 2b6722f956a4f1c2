package org.haarbiter.master.scenario;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TransitionView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.scenario.ScenarioLine;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.GroupSummaryCache;
import org.haarbiter.master.admin.MasterInfo;
import org.haarbiter.master.admin.SiteViewBuilder;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.ErrantGtids;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.forecast.MasterPlacement;
import org.haarbiter.master.core.rules.forecast.SiteLossPredictor;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/** A scenario after some of its inputs, as an operator finds it. For the test of the remedies. Not thread-safe. */
public final class ScenarioState {
    /** The group of every scenario. */
    public static final String GROUP = MasterScenario.GROUP;

    private static final MasterInfo MASTERS = MasterScenario.masterInfo(List.of("m1", "m2", "m3"));

    /** Matches inputs that only print the state that the previous one has left. */
    private static final Pattern REPEATS_STATE = Pattern.compile("why.*|show|problems|outage|losses|sources");

    private static final int MAX_PLANNING_ROUNDS = 5;

    private final MasterScenario scenario = new MasterScenario();
    private final List<ScenarioLine> inputs = new ArrayList<>();
    private final List<String> printed = new ArrayList<>();
    private @Nullable AdminCommand lastCommand;
    private @Nullable CommandOutcome lastOutcome;

    /**
     * A text that an operator can read in this state.
     *
     * @param code null unless the text is that of a problem
     * @param subject that of the problem; otherwise empty
     */
    public record Advice(@Nullable ProblemCode code, String subject, String text) {}

    private ScenarioState() {
        scenario.onOutput(printed::add);
    }

    /** Runs a scenario, and visits the state after each input, unless it has no leader or a decision is pending. */
    public static void visit(String file, String text, Consumer<ScenarioState> visitor) {
        ScenarioState state = new ScenarioState();
        List<String> lines = text.lines().toList();
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i);
            if (!line.isBlank() && !line.startsWith(" ") && !line.startsWith("#")) {
                state.execute(new ScenarioLine(file, i + 1, List.of(line.strip().split(" +"))));
                if (!REPEATS_STATE.matcher(line).matches()
                        && state.scenario.isAtRest()
                        && state.leader().isKnownGroup(GROUP)) {
                    visitor.accept(state);
                }
            }
        }
    }

    private void execute(ScenarioLine line) {
        printed.clear();
        inputs.add(line);
        scenario.execute(line);
    }

    private void input(String line) {
        execute(new ScenarioLine("", 0, List.of(line.split(" "))));
    }

    private Arbiter leader() {
        return scenario.requireLeader(inputs.getLast());
    }

    /** The file and line of the last input. */
    public String location() {
        ScenarioLine last = inputs.getLast();
        return last.file() + ":" + last.number();
    }

    /** An equal state that can be changed. */
    public ScenarioState copy() {
        ScenarioState copy = new ScenarioState();
        inputs.forEach(copy::execute);
        return copy;
    }

    /** The members that have reported to any master. */
    public List<String> members() {
        TreeSet<String> members = new TreeSet<>(leader().reportsOf(GROUP).keySet());
        scenario.reportingAgents().forEach(agent -> members.add(memberOf(agent)));
        return List.copyOf(members);
    }

    private static String memberOf(String agent) {
        return agent.split("[/@]", -1)[0];
    }

    /** The problems, the rules' verdicts, and what the last input has printed for an operator. */
    public List<Advice> advice() {
        ScenarioLine last = inputs.getLast();
        boolean namesMasters =
                last.verb().equals("problems") && !last.arguments().isEmpty();
        StatusView status = status(namesMasters ? MasterScenario.masterInfo(last.arguments()) : MASTERS);
        List<Problem> problems = new ArrayList<>(status.problems());
        status.groups().forEach(group -> problems.addAll(group.problems()));
        List<Advice> advice = new ArrayList<>();
        problems.forEach(problem -> advice.add(new Advice(problem.code(), problem.subject(), problem.text())));
        List<String> texts = new ArrayList<>();
        // A rule that blocks is a problem already, and one that fires is about to change the state.
        leader().explain(GROUP, scenario.nanos(), scenario.wallMillis()).stream()
                .filter(rule -> rule.outcome().equals("skipped"))
                .forEach(rule -> texts.add(rule.message()));
        printed.stream()
                .filter(line -> last.verb().equals("plan") || line.startsWith("rejected: "))
                .forEach(texts::add);
        if (last.verb().equals("guarantees")) {
            GroupSnapshot snapshot = leader().snapshot(GROUP, scenario.nanos(), scenario.wallMillis());
            snapshot.adopted()
                    .members()
                    .values()
                    .forEach(member -> texts.add(SiteLossPredictor.predict(
                                    snapshot,
                                    new MasterPlacement(new TreeMap<>(Map.of("m1", "elsewhere")), new TreeSet<>()),
                                    member.site())
                            .remedy()
                            .text()));
        }
        texts.forEach(text -> advice.add(new Advice(null, "", text)));
        return advice;
    }

    /** True if the leader would accept the command now. Changes nothing. */
    public boolean wouldAccept(AdminCommand command) {
        return leader().validate(command, scenario.nanos(), scenario.wallMillis())
                        .entry()
                != null;
    }

    /** Commits a command that {@link #wouldAccept} accepts. */
    public void commit(AdminCommand command) {
        scenario.submit(leader(), command);
        input("commit");
    }

    /**
     * Lets time pass, in which decisions are committed, and the agents that are reporting reach their goals.
     *
     * @param stopped the members whose servers and agents are stopped first
     */
    public void settle(int millis, List<String> stopped) {
        List<String> agents = scenario.reportingAgents();
        List<String> remaining = agents.stream()
                .filter(agent -> !stopped.contains(memberOf(agent)))
                .toList();
        for (int elapsed = 0; elapsed < millis; elapsed += MasterScenario.HEARTBEAT_MILLIS) {
            for (String agent : remaining) {
                ReceivedReport last = leader().reportsOf(GROUP).get(memberOf(agent));
                // No goal repairs an applier that has failed, or gets what the primary has purged.
                boolean broken = last != null
                        && last.report().source() != null
                        && (!last.report().applying() || isRejectedForPurge(last));
                input((broken && !isOutOfService(memberOf(agent)) ? "heartbeat " : "converge ") + agent);
            }
            replicate(remaining);
            if (!scenario.isAtRest()) {
                input("commit");
            }
            input("wait " + MasterScenario.HEARTBEAT_MILLIS);
        }
        while (!scenario.isAtRest()) {
            input("commit");
        }
    }

    private boolean isRejectedForPurge(ReceivedReport replica) {
        Group group = leader().state().group(GROUP);
        ReceivedReport primary =
                group == null ? null : leader().reportsOf(GROUP).get(group.primary());
        return group != null
                && primary != null
                && group.replicas().stream()
                        .anyMatch(
                                member -> member.name().equals(replica.report().member()))
                && !replica.report().receiving()
                && replica.missesPurgedFrom(primary);
    }

    private boolean isOutOfService(String member) {
        Group group = leader().state().group(GROUP);
        return group != null && group.isOutOfService(member);
    }

    /** The connected replicas receive all writes, and the primary counts those that acknowledge them. */
    private void replicate(List<String> running) {
        Group group = leader().state().group(GROUP);
        ReceivedReport primary =
                group == null ? null : leader().reportsOf(GROUP).get(group.primary());
        if (group == null || primary == null || !running.contains(group.primary())) {
            return;
        }
        List<ReceivedReport> all = List.copyOf(leader().reportsOf(GROUP).values());
        List<ReceivedReport> connected = all.stream()
                .filter(last -> running.contains(last.report().member())
                        && last.report().state() == ServerState.RUNNING
                        && last.report().receiving())
                .toList();
        long acking = connected.stream()
                .filter(last -> !last.report().agentStatus().acksDisabled())
                .count();
        input("heartbeat " + group.primary() + " sync-replicas=" + acking);
        if (group.protocol() == ReplicationProtocol.MYSQL) {
            Position written = primary.received()
                    .union(MysqlGtidSet.parse(primary.report().ackStatus().waitingCommits()));
            for (ReceivedReport last : all) {
                written = written.union(group.committedPart(last.received()));
            }
            for (ReceivedReport last :
                    Stream.concat(Stream.of(primary), connected.stream()).toList()) {
                String position =
                        GtidShorthand.abbreviate(last.received().union(written).toString());
                input("heartbeat " + last.report().member() + " received=" + position + " applied=" + position);
            }
        }
    }

    /** The last command that arrived through {@link #backend}; null if none has since the last call. */
    public @Nullable AdminCommand takeCommand() {
        AdminCommand command = lastCommand;
        lastCommand = null;
        return command;
    }

    /** The outcome of that command. */
    public CommandOutcome lastOutcome() {
        return Objects.requireNonNull(lastOutcome);
    }

    /**
     * The admin API of the supplied state. A command is committed if it is accepted, but always answered with an error,
     * so that the client does not wait for its effects.
     */
    public static AdminBackend backend(Supplier<ScenarioState> current) {
        return (AdminBackend) Proxy.newProxyInstance(
                AdminBackend.class.getClassLoader(), new Class<?>[] {AdminBackend.class}, (proxy, method, args) -> {
                    if (method.getName().equals("isLeader")) {
                        return true;
                    }
                    try {
                        return CompletableFuture.completedFuture(current.get().respond(method.getName(), args));
                    } catch (AdminException e) {
                        return CompletableFuture.failedFuture(e);
                    }
                });
    }

    private synchronized Object respond(String operation, Object[] arguments) throws AdminException {
        return switch (operation) {
            case "status" -> status(MASTERS);
            case "site" -> SiteViewBuilder.build(leader().state(), (String) arguments[0], List.of());
            case "group" -> groupAfterInspections();
            case "transition" -> plan((AdminBackend.TransitionQuery) arguments[0]);
            case "execute" -> {
                AdminCommand command = (AdminCommand) arguments[0];
                lastOutcome = scenario.submit(leader(), command);
                lastCommand = command;
                if (lastOutcome.entry() != null) {
                    input("commit");
                }
                throw new AdminException(AdminException.Kind.BAD_REQUEST, "the command is recorded");
            }
            default -> throw new AdminException(AdminException.Kind.NOT_FOUND, "a scenario has no " + operation);
        };
    }

    private StatusView status(MasterInfo masters) {
        long nanos = scenario.nanos();
        long millis = scenario.wallMillis();
        return Views.status(
                leader(),
                masters,
                List.of(new GroupSummaryCache().get(leader(), masters, GROUP, nanos, millis)),
                SiteViewBuilder.summaries(leader().state()),
                nanos,
                millis);
    }

    private GroupView group() throws AdminException {
        return Views.group(leader(), MASTERS, GROUP, scenario.nanos(), scenario.wallMillis());
    }

    /** hactl waits until the agents have read the errant transactions. */
    private GroupView groupAfterInspections() throws AdminException {
        for (MemberView member : group().members()) {
            MemberView.Errant errant = member.replication().errant();
            if (errant != null && errant.reading() && member.state().equals("running")) {
                ReceivedReport last =
                        Objects.requireNonNull(leader().reportsOf(GROUP).get(member.name()));
                Position read = ErrantGtids.toInspect(MysqlGtidSet.parse(errant.gtids()), last);
                input("heartbeat " + member.name() + " inspected=" + GtidShorthand.abbreviate(read.toString()));
            }
        }
        return group();
    }

    /** hactl waits until the agents have sent their plans. */
    private TransitionView plan(AdminBackend.TransitionQuery query) throws AdminException {
        for (int round = 0; ; round++) {
            TransitionView plan = Views.transition(leader(), query, scenario.nanos(), scenario.wallMillis());
            if (!plan.state().equals("planning")) {
                return plan;
            }
            if (round == MAX_PLANNING_ROUNDS) {
                throw new AdminException(AdminException.Kind.BAD_REQUEST, plan.message());
            }
            settle(MasterScenario.HEARTBEAT_MILLIS, List.of());
        }
    }
}
