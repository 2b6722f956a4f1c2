package org.haarbiter.master.daemon;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.Acts;
import org.haarbiter.admin.Backup;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.DnsView;
import org.haarbiter.admin.EndpointGroupView;
import org.haarbiter.admin.EndpointsView;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.LogView;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.MastersView;
import org.haarbiter.admin.NamesView;
import org.haarbiter.admin.PlanView;
import org.haarbiter.admin.ReportView;
import org.haarbiter.admin.SiteSummary;
import org.haarbiter.admin.SiteView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.WhyView;
import org.haarbiter.master.admin.AdminBackend;
import org.haarbiter.master.admin.AdminException;
import org.haarbiter.master.admin.GroupLines;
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
import org.haarbiter.master.names.NamePublisher;
import org.haarbiter.master.raft.NotLeaderException;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/** Answers the admin API from the loop and the log. */
final class LoopBackend implements AdminBackend, AutoCloseable {
    /** The most entries that are read with their evidence. Such an entry takes a kilobyte or more, and a master's heap is small. */
    private static final int MOST_WHOLE_ENTRIES = 5_000;

    /** How long a picture waits for the switch log's files. Without them it lacks proofs, and the next picture has them. */
    private static final long PROOFS_MILLIS = 100;

    /** The most entries that are read without their evidence, cut down to what a report needs. */
    private static final int MOST_ENTRIES = 20_000;

    private final MasterNode node;
    private final MasterSettings settings;
    private final MasterChanges changes;
    private final Proofs proofs;
    private final GroupLines lines = new GroupLines();
    private final Picture<StatusView> fleet;
    private final ConcurrentHashMap<String, Picture<SiteView>> sites = new ConcurrentHashMap<>();

    /** Makes what is about all groups and needs no arbiter. */
    private final ScheduledExecutorService pictures = Executors.newSingleThreadScheduledExecutor(task -> {
        Thread thread = new Thread(task, "picture");
        thread.setDaemon(true);
        return thread;
    });

    /** The newest reading of proofs. Only the thread of the pictures uses it. */
    private CompletableFuture<?> proving = CompletableFuture.completedFuture(null);

    /** The newest status of the fleet that this master made as the leader; null if it has made none since it became the leader. */
    private volatile @Nullable StatusView leaderStatus;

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
        this.proofs = new Proofs(node.history());
        this.fleet = new Picture<>(node.loop(), this::drawFleet, pictures);
        Picture<Boolean> renewal = new Picture<>(node.loop(), this::renewLines, pictures);
        // One that fails finds the master overloaded. The next picture then reads the groups itself.
        var unused = pictures.scheduleWithFixedDelay(
                () -> node.loop().look(GroupLines::kept).thenAccept(kept -> {
                    if (!leading()) {
                        leaderStatus = null;
                        return;
                    }
                    // For the metric of problems. Right after the renewal it only reads the groups that have problems.
                    var unusedStatus = (kept ? renewal.get() : CompletableFuture.completedFuture(true))
                            .thenCompose(renewed -> fleet.get());
                }),
                GroupLines.RENEW_SECONDS,
                GroupLines.RENEW_SECONDS,
                TimeUnit.SECONDS);
    }

    /** The status of the fleet, at most about {@link GroupLines#RENEW_SECONDS} old; null unless this master leads. Any thread. */
    @Nullable
    StatusView leaderStatus() {
        return leading() ? leaderStatus : null;
    }

    /** Reads every group anew, also while nobody looks: the first who does mustn't wait for that. */
    private Picture.Drawing<Boolean> renewLines(long term) {
        MasterFacts facts = facts(term);
        return new Picture.Drawing<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long wallMillis) {
                if (arbiter.knows(group)) {
                    var unused = lines.renew(arbiter, facts, group, nowNanos, wallMillis);
                }
            }

            @Override
            public Boolean whole(Arbiter arbiter, long nowNanos, long wallMillis) {
                lines.keepKnown(arbiter);
                return true;
            }
        };
    }

    /** A question to the arbiter on its own thread. */
    @FunctionalInterface
    private interface Question<T> {
        T answer(Arbiter arbiter, MasterFacts facts, long nowNanos, long wallMillis) throws AdminException;
    }

    @Override
    public CompletableFuture<StatusView> status(boolean local) {
        return shared(local, fleet::get);
    }

    private <T> CompletableFuture<T> shared(boolean local, Supplier<CompletableFuture<T>> picture) {
        CompletableFuture<T> answer = new CompletableFuture<>();
        node.loop()
                .look(Arbiter::leading)
                .thenComposeAsync(
                        leads -> leads || local
                                ? picture.get()
                                : CompletableFuture.failedFuture(
                                        notLeader(node.log().leader())),
                        pictures)
                .whenComplete((view, failure) -> finish(answer, view, failure));
        return answer;
    }

    private Picture.Drawing<StatusView> drawFleet(long term) {
        MasterFacts facts = facts(term);
        ClusterState state = node.loop().state();
        if (proofs.behind(state) && proving.isDone()) {
            // As a stage it fails, and doesn't throw, where the reader is overloaded. hactl why tells of files that
            // can't be read.
            proving = CompletableFuture.completedFuture(state)
                    .thenApplyAsync(known -> answer(() -> readProofs(known, facts)), files);
            var unused = proving.handle((done, failure) -> true)
                    .completeOnTimeout(false, PROOFS_MILLIS, TimeUnit.MILLISECONDS)
                    .join();
        }
        List<GroupSummary> groups = new ArrayList<>();
        List<SiteSummary> summaries = SiteReading.summaries(state);
        return new Picture.Drawing<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long wallMillis) {
                if (arbiter.knows(group)) {
                    groups.add(lines.of(arbiter, facts, group, nowNanos, wallMillis));
                }
            }

            @Override
            public StatusView whole(Arbiter arbiter, long nowNanos, long wallMillis) {
                StatusView status = Views.status(arbiter, facts, groups, summaries, nowNanos, wallMillis);
                leaderStatus = arbiter.leading() ? status : null;
                return status;
            }
        };
    }

    private Proofs readProofs(ClusterState state, MasterFacts facts) throws IOException {
        proofs.read(state, facts);
        return proofs;
    }

    @Override
    public void close() {
        pictures.shutdownNow();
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
                        reasons -> answer(() -> reasons.view()
                                .withProved(readProofs(
                                                reasons.known().state(),
                                                reasons.known().facts())
                                        .of(name))),
                        files);
    }

    @Override
    public CompletableFuture<PlanView> plan(PlanQuery query) {
        return ask(false, (arbiter, facts, now, wall) -> Views.plan(arbiter, facts, query, node::namesOf, now, wall));
    }

    @Override
    public CompletableFuture<SiteView> site(String name, boolean local) {
        return shared(
                local,
                () -> answer(() -> {
                    SiteReading.checkKnown(node.loop().state(), name);
                    return sites.computeIfAbsent(
                                    name, site -> new Picture<>(node.loop(), term -> drawSite(site), pictures))
                            .get();
                }));
    }

    private static Picture.Drawing<SiteView> drawSite(String site) {
        List<SiteView.GroupMove> moves = new ArrayList<>();
        return new Picture.Drawing<>() {
            @Override
            public void add(Arbiter arbiter, String group, long nowNanos, long wallMillis) {
                SiteView.GroupMove move = SiteReading.move(arbiter, site, group, nowNanos, wallMillis);
                if (move != null) {
                    moves.add(move);
                }
            }

            @Override
            public SiteView whole(Arbiter arbiter, long nowNanos, long wallMillis) {
                return SiteReading.view(arbiter.state(), site, moves);
            }
        };
    }

    @Override
    public CompletableFuture<DnsView> dns(@Nullable String group, boolean readNow, boolean local) {
        CompletableFuture<Void> read =
                readNow ? node.readNames(group == null ? "" : group) : CompletableFuture.completedFuture(null);
        return read.thenCompose(nothing -> ask(
                        local,
                        (arbiter, facts, now, wall) -> new Known(Views.stateWithNames(arbiter, group), facts, wall)))
                .thenApplyAsync(known -> Views.dns(known.state(), known.facts(), group), pictures);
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
        return ask(local, (arbiter, facts, now, wall) -> new Known(arbiter.state(), facts, wall))
                .thenApplyAsync(
                        known -> answer(
                                () -> Views.log(past(query, known.state()), known.state(), known.facts(), query)),
                        files);
    }

    /** The newest entries of all groups are in the state. Of one group, or of a time, more may be in the files. */
    private List<AuditEvent> past(LogQuery query, ClusterState state) throws IOException {
        String group = query.group();
        if (query.afterIndex() > 0 || (group == null && query.sinceWallMillis() == 0)) {
            return state.recent();
        }
        return group != null && query.sinceWallMillis() == 0
                ? node.history().of(group, state, MOST_WHOLE_ENTRIES)
                : node.history()
                        .since(
                                query.sinceWallMillis(),
                                state,
                                event -> isOf(event, group) ? event : null,
                                MOST_WHOLE_ENTRIES)
                        .events();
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
    public CompletableFuture<Backup> backup(boolean local) {
        if (!local && !leading()) {
            return CompletableFuture.failedFuture(notLeader(node.log().leader()));
        }
        CompletableFuture<Backup> answer = new CompletableFuture<>();
        node.backup(local).whenComplete((backup, failure) -> finish(answer, backup, failure));
        return answer;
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
                .whenComplete((value, failure) -> finish(answer, value, failure));
        return answer;
    }

    private <T> void finish(CompletableFuture<T> answer, @Nullable T value, @Nullable Throwable failure) {
        if (failure == null && value != null) {
            answer.complete(value);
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
        return new MasterFacts(
                settings.clusterId(),
                settings.name(),
                leaderName,
                term,
                node.loop().appliedIndex(),
                masters,
                node.dates(),
                new MasterFacts.Zone(
                        settings.names() == null
                                ? ""
                                : settings.names().provider().zone(),
                        node.zoneKeptBy(),
                        settings.names() == null
                                ? DnsView.Provider.NONE
                                : settings.names().providerView(),
                        node.nameTemplates(),
                        settings.sitesByRegion(),
                        this::names),
                proofs::of,
                node::groupProblems,
                node.statusProblems());
    }

    private @Nullable NamesView names(String group) {
        NamePublisher.NamesStatus status = node.names(group);
        return status == null
                ? null
                : Views.names(
                        status.wanted(), status.served(), status.detail(), status.readings(), status.wallMillis());
    }

    @Override
    public CompletableFuture<CommandResult> judge(Act act) {
        if (act instanceof Act.OfMaster || act instanceof Act.RepairDns) {
            return CompletableFuture.failedFuture(new AdminException(
                    AdminException.Kind.BAD_REQUEST,
                    Acts.word(act) + " has no plan (must be an act on groups, sites, names or endpoints)"));
        }
        return checked(
                act,
                command -> ask(false, (arbiter, facts, now, wall) -> Views.judged(arbiter.judge(command, now, wall))));
    }

    @Override
    public CompletableFuture<CommandResult> command(Act act) {
        if (act instanceof Act.OfMaster || act instanceof Act.RepairDns) {
            return leading()
                    ? byThisMaster(act)
                    : CompletableFuture.failedFuture(notLeader(node.log().leader()));
        }
        return checked(act, command -> node.loop().command(command).thenApply(judged -> result(command, judged)));
    }

    /** Carries out a command that the decision thread doesn't judge: a DNS repair, or a change of masters. */
    private CompletableFuture<CommandResult> byThisMaster(Act act) {
        if (act instanceof Act.RepairDns repair) {
            return repairDns(repair);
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

    /** Overtakes newer epochs in the zone, one command at a time, and sends the names again. Fails if any command is rejected. */
    private CompletableFuture<CommandResult> repairDns(Act.RepairDns repair) {
        String group = repair.group() == null ? "" : repair.group();
        List<String> rejections = new ArrayList<>();
        CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
        for (Command command : node.commandsToOvertakeDns(group, repair.by(), repair.reason())) {
            done = done.thenCompose(previous -> node.loop().command(command)).thenAccept(judged -> {
                if (judged.outcome().entry() == null) {
                    rejections.add(judged.outcome().sentence());
                }
            });
        }
        CompletableFuture<CommandResult> answer = new CompletableFuture<>();
        done.thenApply(nothing -> {
                    CommandResult sent = node.repairNames(group);
                    return rejections.isEmpty() ? sent : new CommandResult(false, String.join("; ", rejections), 0, 0);
                })
                .whenComplete((result, failure) -> finish(answer, result, failure));
        return answer;
    }

    /** Hands an act's command on, unless the DNS stands against the names in it. */
    private CompletableFuture<CommandResult> checked(
            Act act, Function<Command, CompletableFuture<CommandResult>> next) {
        Command command;
        try {
            command = Requests.command(act);
        } catch (AdminException e) {
            return CompletableFuture.failedFuture(e);
        }
        CompletableFuture<CommandResult> answer = new CompletableFuture<>();
        namesProblem(command)
                .thenCompose(problem -> problem.isEmpty()
                        ? next.apply(command)
                        : CompletableFuture.completedFuture(new CommandResult(false, problem, 0, 0)))
                .whenComplete((result, failure) -> finish(answer, result, failure));
        return answer;
    }

    /** Why the DNS can't have the names that a command sets; empty if it can. */
    private CompletableFuture<String> namesProblem(Command command) {
        if (command instanceof Command.SetRecords set && !set.records().values().isEmpty()) {
            return node.recordsProblem(set.records());
        }
        String named =
                command instanceof Command.SetClass set && !set.trafficClass().equals(TrafficClass.REMOVED)
                        ? set.name()
                        : command instanceof Command.SetEndpoints set ? set.name() : "";
        return CompletableFuture.completedFuture(
                named.isEmpty() ? "" : Objects.requireNonNullElse(node.nameProblem(named), ""));
    }

    private CommandResult result(Command command, MasterLoop.Judged judged) {
        boolean accepted = judged.outcome().entry() != null;
        Group group = accepted ? node.loop().group(command.group()) : null;
        return new CommandResult(
                accepted, judged.outcome().sentence(), group == null ? 0 : group.nextEpoch(), judged.index());
    }
}
