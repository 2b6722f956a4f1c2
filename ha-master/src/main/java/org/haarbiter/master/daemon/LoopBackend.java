package org.haarbiter.master.daemon;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.DnsView;
import org.haarbiter.admin.EndpointGroupView;
import org.haarbiter.admin.EndpointsView;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.MastersView;
import org.haarbiter.admin.NamesView;
import org.haarbiter.admin.PlanView;
import org.haarbiter.admin.ReportView;
import org.haarbiter.admin.SiteView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.WhyView;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.MasterFacts;
import org.haarbiter.master.admin.Requests;
import org.haarbiter.master.admin.SiteReading;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.audit.AuditHistory;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.raft.NotLeaderException;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/** Answers the admin API from the loop and the log. */
final class LoopBackend implements AdminBackend, AutoCloseable {
    /** The most entries that are read with their evidence. Such an entry takes a kilobyte or more, and a master's heap is small. */
    private static final int MOST_WHOLE_ENTRIES = 5_000;

    /** The age up to which a switch counts as proof: a year. An older switch proves little. */
    private static final long PROOF_MILLIS = 366L * 86_400_000;

    /** The most entries that are read without their evidence, cut down to what a report needs. */
    private static final int MOST_ENTRIES = 20_000;

    private final MasterNode node;
    private final MasterSettings settings;
    private final MasterChanges changes;
    private final Picture picture;
    private final ConcurrentHashMap<String, CompletableFuture<SiteView>> sites = new ConcurrentHashMap<>();

    /** Reads the files of the switch log: one question at a time, so that many don't fill the memory. */
    private final ThreadPoolExecutor files =
            new ThreadPoolExecutor(1, 1, 10, TimeUnit.SECONDS, new ArrayBlockingQueue<>(64), task -> {
                Thread thread = new Thread(task, "switch-log-reader");
                thread.setDaemon(true);
                return thread;
            });

    LoopBackend(MasterNode node, MasterSettings settings, MasterChanges changes) {
        this.node = node;
        this.settings = settings;
        this.changes = changes;
        files.allowCoreThreadTimeOut(true);
        this.picture = new Picture(node.loop()::look, this::facts, node.loop()::appliedIndex);
    }

    /** A question to the arbiter on its own thread. */
    @FunctionalInterface
    private interface Question<T> {
        T answer(Arbiter arbiter, MasterFacts facts, long nowNanos, long wallMillis) throws AdminException;
    }

    @Override
    public CompletableFuture<StatusView> status(boolean local) {
        CompletableFuture<StatusView> answer = new CompletableFuture<>();
        node.loop()
                .look(Arbiter::leading)
                .thenCompose(leads -> leads || local
                        ? picture.get()
                        : CompletableFuture.failedFuture(notLeader(node.log().leader())))
                .whenComplete((view, failure) -> finish(answer, view, failure, Function.identity()));
        return answer;
    }

    @Override
    public void close() {
        picture.close();
        files.shutdownNow();
    }

    @Override
    public CompletableFuture<GroupView> group(String name, boolean local) {
        return ask(local, (arbiter, facts, now, wall) -> Views.group(arbiter, facts, name, now, wall));
    }

    @Override
    public CompletableFuture<WhyView> why(String name, boolean local) {
        record Reasons(WhyView view, Known known) {}

        return ask(
                        local,
                        (arbiter, facts, now, wall) -> new Reasons(
                                Views.why(arbiter, facts, name, now, wall), new Known(arbiter.state(), facts, wall)))
                .thenApplyAsync(
                        reasons -> answer(() -> reasons.view().withProved(proved(name, reasons.known()))), files);
    }

    /**
     * Finds a past switch that proves that the group can switch; null if there is none. Reads the files only if they may hold such a
     * switch and the state holds none.
     */
    private WhyView.@Nullable Proof proved(String name, Known known) throws IOException {
        Group group = known.state().group(name);
        if (group == null || group.atFirstEpoch()) {
            return null;
        }
        WhyView.Proof recent = Views.proved(known.state().recent(), known.state(), known.facts(), name);
        return recent != null
                ? recent
                : Views.proved(
                        node.history()
                                .since(
                                        known.wallMillis() - PROOF_MILLIS,
                                        known.state(),
                                        event -> isOf(event, name) ? Views.reported(event) : null,
                                        MOST_ENTRIES)
                                .events(),
                        known.state(),
                        known.facts(),
                        name);
    }

    @Override
    public CompletableFuture<PlanView> plan(PlanQuery query) {
        return ask(false, (arbiter, facts, now, wall) -> Views.plan(arbiter, facts, query, node::namesOf, now, wall));
    }

    @Override
    public CompletableFuture<SiteView> site(String name, boolean local) {
        // It looks at each group, which takes some ms: who asks before it has begun gets the same answer.
        String key = local + " " + name;
        CompletableFuture<SiteView> answer = sites.computeIfAbsent(
                key,
                wanted -> ask(local, (arbiter, facts, now, wall) -> {
                    sites.remove(wanted);
                    return SiteReading.of(arbiter, name, now, wall);
                }));
        var unused = answer.whenComplete((view, failure) -> sites.remove(key, answer));
        return answer.copy();
    }

    @Override
    public CompletableFuture<DnsView> dns(@Nullable String group, boolean readNow, boolean local) {
        CompletableFuture<Void> read =
                readNow ? node.readNames(group == null ? "" : group) : CompletableFuture.completedFuture(null);
        return read.thenCompose(nothing -> ask(local, (arbiter, facts, now, wall) -> Views.dns(arbiter, facts, group)));
    }

    @Override
    public CompletableFuture<EndpointsView> endpoints(boolean local) {
        return ask(local, (arbiter, facts, now, wall) -> Views.endpoints(arbiter, facts, now));
    }

    @Override
    public CompletableFuture<EndpointGroupView> endpointGroup(String name, boolean local) {
        return ask(local, (arbiter, facts, now, wall) -> Views.endpointGroup(arbiter, facts, name, now));
    }

    @Override
    public CompletableFuture<LogView> log(LogQuery query, boolean local) {
        // The newest entries of all groups are in the state; of one group, or of a time, more may be in the files.
        boolean reachesBack = query.group() != null || query.sinceWallMillis() > 0;
        return ask(local, (arbiter, facts, now, wall) -> new Known(arbiter.state(), facts, wall))
                .thenApplyAsync(
                        known -> answer(() -> Views.log(
                                reachesBack && query.afterIndex() == 0
                                        ? node.history()
                                                .since(
                                                        query.sinceWallMillis(),
                                                        known.state(),
                                                        event -> isOf(event, query.group()) ? event : null,
                                                        MOST_WHOLE_ENTRIES)
                                                .events()
                                        : known.state().recent(),
                                known.state(),
                                known.facts(),
                                query)),
                        files);
    }

    @Override
    public CompletableFuture<ReportView> report(
            @Nullable String group, @Nullable String site, long sinceWallMillis, boolean local) {
        return ask(local, (arbiter, facts, now, wall) -> new Known(arbiter.state(), facts, wall))
                .thenApplyAsync(
                        known -> answer(() -> {
                            AuditHistory.Past past = node.history()
                                    .since(
                                            sinceWallMillis,
                                            known.state(),
                                            event -> isOf(event, group) ? Views.reported(event) : null,
                                            MOST_ENTRIES);
                            return Views.report(
                                    past.events(),
                                    known.state(),
                                    known.facts(),
                                    group,
                                    site,
                                    past.fromWallMillis(),
                                    known.wallMillis());
                        }),
                        files);
    }

    /** The inputs of an answer that reads files, and is therefore made off the loop's thread. */
    private record Known(ClusterState state, MasterFacts facts, long wallMillis) {}

    private static boolean isOf(AuditEvent event, @Nullable String group) {
        return group == null || event.group().equals(group);
    }

    private static <T> T answer(Callable<T> question) {
        try {
            return question.call();
        } catch (IOException e) {
            throw new CompletionException(new AdminException(
                    AdminException.Kind.FAULT,
                    "this master's switch log can't be read: " + e.getMessage() + " (mend its permissions)",
                    e));
        } catch (Exception e) {
            throw new CompletionException(e);
        }
    }

    @Override
    public CompletableFuture<MastersView> masters(boolean local) {
        return ask(local, (arbiter, facts, now, wall) -> Views.masters(facts));
    }

    @Override
    public boolean leading() {
        Endpoint leader = node.log().leader();
        return leader != null && leader.equals(settings.own().raft());
    }

    private <T> CompletableFuture<T> ask(boolean local, Question<T> question) {
        CompletableFuture<T> answer = new CompletableFuture<>();
        node.loop()
                .look(arbiter -> {
                    try {
                        if (!local && !arbiter.leading()) {
                            throw notLeader(node.log().leader());
                        }
                        return question.answer(
                                arbiter, facts(arbiter.term()), Ticker.SYSTEM.nanos(), System.currentTimeMillis());
                    } catch (AdminException e) {
                        throw new CompletionException(e);
                    }
                })
                .whenComplete((value, failure) -> finish(answer, value, failure, Function.identity()));
        return answer;
    }

    private <T, R> void finish(
            CompletableFuture<R> answer, @Nullable T value, @Nullable Throwable failure, Function<T, R> result) {
        if (failure == null && value != null) {
            answer.complete(result.apply(value));
            return;
        }
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        if (cause instanceof AdminException) {
            answer.completeExceptionally(cause);
        } else if (cause instanceof NotLeaderException notLeader) {
            answer.completeExceptionally(notLeader(notLeader.leader()));
        } else if (cause instanceof RejectedExecutionException) {
            answer.completeExceptionally(
                    new AdminException(AdminException.Kind.OVERLOADED, String.valueOf(cause.getMessage())));
        } else {
            answer.completeExceptionally(cause == null ? new IllegalStateException("no answer") : cause);
        }
    }

    private AdminException notLeader(@Nullable Endpoint leader) {
        MasterSettings.Addresses known =
                leader == null ? null : settings.masters().get(settings.nameOf(leader));
        return AdminException.notLeader(known == null ? null : known.admin());
    }

    private MasterFacts facts(long term) {
        Endpoint leader = node.log().leader();
        String leaderName = "";
        List<MasterView> masters = new ArrayList<>();
        for (Endpoint member : node.log().members()) {
            String name = settings.nameOf(member);
            MasterSettings.Addresses known = settings.masters().get(name);
            boolean leads = member.equals(leader);
            if (leads) {
                leaderName = name;
            }
            boolean reached = member.equals(settings.own().raft()) || node.log().reaches(member);
            masters.add(new MasterView(
                    name,
                    member.toString(),
                    known == null ? "" : known.agents().toString(),
                    known == null ? "" : known.admin().toString(),
                    leads ? "leader" : reached ? "follower" : "unreachable",
                    leads || reached
                            ? ""
                            : "no connection from " + settings.name()
                                    + " (start it, or look at its log and at the network)"));
        }
        TreeMap<String, NamesView> names = new TreeMap<>();
        node.names()
                .forEach((group, status) -> names.put(
                        group, Views.names(status.wanted(), status.served(), status.detail(), status.readings())));
        return new MasterFacts(
                settings.clusterId(),
                settings.name(),
                leaderName,
                term,
                node.loop().appliedIndex(),
                masters,
                settings.names() == null ? "" : settings.names().provider().zone(),
                node.zoneKeptBy(),
                settings.sitesByRegion(),
                names,
                node.groupProblems(),
                node.problems());
    }

    @Override
    public CompletableFuture<CommandResult> command(Act act) {
        if (act instanceof Act.OfMaster || act instanceof Act.RepairDns) {
            return leading()
                    ? byThisMaster(act)
                    : CompletableFuture.failedFuture(notLeader(node.log().leader()));
        }
        CompletableFuture<CommandResult> answer = new CompletableFuture<>();
        try {
            judge(Requests.command(act), answer);
        } catch (AdminException e) {
            answer.completeExceptionally(e);
        }
        return answer;
    }

    /** Carries out a command that the decision thread doesn't judge: a DNS repair, or a change of masters. */
    private CompletableFuture<CommandResult> byThisMaster(Act act) {
        if (act instanceof Act.RepairDns repair) {
            return CompletableFuture.completedFuture(node.repairNames(repair.group() == null ? "" : repair.group()));
        }
        Endpoint master;
        try {
            master = Endpoint.parse(((Act.OfMaster) act).member());
        } catch (IllegalArgumentException e) {
            return CompletableFuture.failedFuture(new AdminException(
                    AdminException.Kind.BAD_REQUEST, "member: " + e.getMessage() + ": the master's Raft address", e));
        }
        if (act instanceof Act.AddMaster) {
            return changes.add(act.by(), act.reason(), master);
        }
        return act instanceof Act.RemoveMaster
                ? changes.remove(act.by(), act.reason(), master)
                : changes.transfer(act.by(), act.reason(), master);
    }

    private void judge(Command command, CompletableFuture<CommandResult> answer) {
        String named =
                command instanceof Command.SetClass set && !set.trafficClass().equals(TrafficClass.REMOVED)
                        ? set.name()
                        : command instanceof Command.SetEndpoints set ? set.name() : "";
        if (!named.isEmpty()) {
            String problem = node.nameProblem(named);
            if (problem != null) {
                answer.complete(new CommandResult(false, problem, 0, 0));
                return;
            }
        }
        if (command instanceof Command.SetRecords set && !set.records().values().isEmpty()) {
            node.recordsProblem(set.records()).whenComplete((problem, failure) -> {
                if (failure == null && problem.isEmpty()) {
                    submit(command, answer);
                } else if (failure == null) {
                    answer.complete(new CommandResult(false, problem, 0, 0));
                } else {
                    finish(answer, null, failure, Function.identity());
                }
            });
            return;
        }
        submit(command, answer);
    }

    private void submit(Command command, CompletableFuture<CommandResult> answer) {
        node.loop()
                .command(command)
                .whenComplete((judged, failure) -> finish(answer, judged, failure, j -> result(command, j)));
    }

    private CommandResult result(Command command, MasterLoop.Judged judged) {
        boolean accepted = judged.outcome().entry() != null;
        Group group = accepted ? node.loop().group(command.group()) : null;
        return new CommandResult(
                accepted, judged.outcome().sentence(), group == null ? 0 : group.nextEpoch(), judged.index());
    }
}
