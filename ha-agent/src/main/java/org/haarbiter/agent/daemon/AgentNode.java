package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.AgentLimits;
import org.haarbiter.agent.core.Identity;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.link.LinkClient;
import org.haarbiter.link.LinkClientListener;
import org.haarbiter.link.LinkLoop;
import org.haarbiter.link.LinkSettings;
import org.haarbiter.link.PeerCheck;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsRenewal;
import org.haarbiter.settings.Timing;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A whole agent in one object: engine, loop, and a link to every master. */
public final class AgentNode implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AgentNode.class);

    private static final int REBUILD_RETRY_MILLIS = 30_000;

    /** One part in this many of a fence's time is kept for killing the server, if it isn't closed by then. */
    private static final int KILL_FRACTION = 5;

    /** The least age at which a probe counts as stale. A short pause of the agent must not take a server out of a load balancer. */
    private static final int LEAST_STALE_MILLIS = 2_000;

    private static final Duration STOP_LIMIT = Duration.ofSeconds(5);

    private final Engine engine;
    private final EpochFile epochFile;
    private final ExecutorService epochWriter;
    private final LinkLoop links;
    private final List<LinkClient> masters = new ArrayList<>();
    private final PeerLinks peers;

    private final @Nullable TlsRenewal renewal;
    private final Supervision supervision;
    private final LeftLease leftLease;
    private final WholeHistory wholeHistory;
    private final AgentLoop loop;
    private final SourceTrials sources;
    private final StateDirectoryProbe stateProbe;
    private final AdoptionMarker adoption;
    private final ExecutorService adoptionWriter = singleThread("agent-adoption");

    // Only the loop's thread uses these.
    private final AgentCore core;
    private EpochStamp storedStamp;
    private boolean remembering;
    private boolean serverSeen;
    private @Nullable Problem epochProblem;

    /**
     * Starts at once.
     *
     * @param engine the engine, which is closed with this node
     * @param clientEvictionMillis see {@link AgentSettings#clientEvictionMillis}
     * @param supervision the service manager, which is told the agent's status
     * @throws IOException if the state directory or the port for peers can't be used; the engine isn't closed then
     */
    public AgentNode(
            Identity identity,
            Engine engine,
            Timing timing,
            int clientEvictionMillis,
            java.nio.file.Path stateDirectory,
            List<Endpoint> masterAddresses,
            @Nullable Tls tls,
            Supervision supervision)
            throws IOException {
        this.engine = engine;
        this.sources = new SourceTrials(this::unreachable, Ticker.SYSTEM);

        this.supervision = supervision;
        this.epochFile = new EpochFile(stateDirectory);
        this.storedStamp = epochFile.read();
        this.stateProbe = new StateDirectoryProbe(
                stateDirectory, StateDirectoryProbe::writeFile, StateDirectoryProbe.INTERVAL, Ticker.SYSTEM);
        if (storedStamp.epoch() > 0) {
            engine.markAdopted();
        }
        this.leftLease = new LeftLease(stateDirectory);
        this.wholeHistory = new WholeHistory(stateDirectory);
        long left = leftLease.take(TimeUnit.MILLISECONDS.toNanos(timing.leaseMillis()));
        long now = Ticker.SYSTEM.nanos();
        this.epochWriter = singleThread("agent-epoch");
        this.adoption = new AdoptionMarker(
                identity.group(), identity.member(), engine::dataDirectory, adoptionWriter, Ticker.SYSTEM);
        this.core = new AgentCore(
                identity,
                engine.traits(),
                new AgentLimits(
                        timing.fenceBudgetMillis(),
                        timing.fenceBudgetMillis() / KILL_FRACTION,
                        timing.heartbeatMillis(),
                        REBUILD_RETRY_MILLIS,
                        timing.leaseMillis() / 2,
                        timing.leaseMillis() - timing.fenceBudgetMillis(),
                        timing.leaseMillis(),
                        timing.driftPerMille(),
                        clientEvictionMillis),
                new SecureRandom().nextLong(),
                storedStamp,
                left == Long.MIN_VALUE ? left : now + left,
                wholeHistory.read(),
                now);
        this.links = new LinkLoop();
        LinkSettings linkSettings = LinkSettings.of(timing);
        Heard heard = new Heard();
        for (Endpoint address : masterAddresses) {
            masters.add(new LinkClient(
                    address,
                    "master",
                    tls,
                    tls == null ? PeerCheck.ANYBODY : tls.anyMaster(),
                    linkSettings,
                    links,
                    Ticker.SYSTEM,
                    heard));
        }
        try {
            this.peers = new PeerLinks(
                    identity.group(),
                    identity.agent(),
                    tls,
                    LinkSettings.amongPeers(timing),
                    links,
                    Ticker.SYSTEM,
                    heard::asked,
                    heard::answered);
        } catch (IOException e) {
            links.close();
            if (left != Long.MIN_VALUE) {
                // For the agent that gets further.
                leftLease.leave(now + left - Ticker.SYSTEM.nanos());
            }
            throw e;
        }
        this.renewal = tls == null ? null : new TlsRenewal(tls);
        this.loop = new AgentLoop(
                core,
                engine,
                new AgentLoop.Timing(
                        timing.heartbeatMillis(),
                        timing.hungMillis(),
                        Math.max(AgentLoop.Timing.MIN_COMMAND_MILLIS, timing.leaseMillis()),
                        timing.fenceBudgetMillis()),
                Ticker.SYSTEM,
                System::currentTimeMillis,
                new AgentLoop.Masters() {
                    @Override
                    public void tell(Heartbeat heartbeat) {
                        send(masters, heartbeat);
                    }

                    @Override
                    public void tellLeader(Heartbeat heartbeat) {
                        send(leader(heard.leader), heartbeat);
                    }
                },
                peers,
                this::lastWord,
                stateDirectory.resolve("surplus"),
                links.thread(),
                supervision);
        heard.loop = loop;
        masters.forEach(LinkClient::start);
        sources.start();
        stateProbe.start();
    }

    private static ExecutorService singleThread(String name) {
        return Executors.newSingleThreadExecutor(task -> {
            Thread thread = new Thread(task, name);
            thread.setDaemon(true);
            return thread;
        });
    }

    /** See {@link AgentCore#lastRenewalBefore}; the time is that of {@link Ticker#SYSTEM}. Any thread. */
    void lastRenewalBefore(long nanos) {
        loop.post(() -> core.lastRenewalBefore(nanos));
    }

    /** The health answers for load balancers. */
    HealthAnswers health(Identity identity, Timing timing) {
        int staleMillis = Math.max(LEAST_STALE_MILLIS, 2 * timing.silenceMillis() + timing.hungMillis());
        return new HealthAnswers(identity, loop::health, loop::permitted, Ticker.SYSTEM, staleMillis);
    }

    /** The link to the master that answered last. All links if that master is gone, or no master has answered. */
    private List<LinkClient> leader(@Nullable Endpoint answered) {
        for (LinkClient master : masters) {
            if (master.remote().equals(answered) && master.connected()) {
                return List.of(master);
            }
        }
        return masters;
    }

    private void send(List<LinkClient> receivers, Heartbeat heartbeat) {
        LinkClient.sendToAll(receivers, heartbeat);
        supervision.status(() -> status(heartbeat.sighting()));
        EpochStamp stamp = heartbeat.sighting().peering().stamp();
        // A stored epoch means that the member is adopted, which an observed member of an adopted group is not.
        if (stamp.isAfter(storedStamp) && !remembering && loop.managed()) {
            remembering = true;
            remember(stamp);
        }
        Goal goal = core.goal();
        if (goal != null) {
            sources.told(goal);
        }
        wholeHistory.saw(core.wholeHistory(), epochWriter);
        Sighting server = heartbeat.sighting();
        if (server.state() == ServerState.RUNNING || server.state() == ServerState.REFUSING) {
            // Only at first: a node that is elected later must wait for its goal instead of fencing at once.
            if (!serverSeen && engine.showsAdoption()) {
                loop.post(() -> core.adoptedEarlier(server.instance()));
            }
            serverSeen = true;
            adoption.update(
                    server.instance(),
                    goal != null && goal.role() != Role.OBSERVE,
                    instance -> loop.post(() -> core.adoptedEarlier(instance)));
        }
    }

    private void remember(EpochStamp stamp) {
        long epoch = stamp.epoch();
        try {
            epochWriter.execute(() -> {
                Problem problem = null;
                try {
                    epochFile.write(stamp);
                } catch (IOException e) {
                    problem = Problem.warning(
                            ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                            "The agent cannot persist epoch " + epoch + ": " + e + ".",
                            "Free space in the state directory, or fix its permissions.");
                }
                Problem failure = problem;
                loop.post(() -> remembered(stamp, failure));
            });
        } catch (RejectedExecutionException e) {
            LOG.warn("epoch {} isn't remembered: the agent is stopping", epoch);
        }
    }

    private void remembered(EpochStamp stamp, @Nullable Problem problem) {
        // Where it failed the next heartbeat tries again.
        remembering = false;
        if (problem == null) {
            storedStamp = stamp;
            loop.remembered(stamp.epoch());
        } else if (!problem.equals(epochProblem)) {
            LOG.error("{}", problem);
        }
        epochProblem = problem;
    }

    private String status(Sighting sighting) {
        String server;
        if (sighting.state() != ServerState.RUNNING) {
            server = "its server is " + sighting.state().name().toLowerCase(Locale.ROOT)
                    + (sighting.detail().isEmpty() ? "" : ": " + sighting.detail());
        } else if (sighting.openEpoch() > 0) {
            server = "primary, takes writes under epoch " + sighting.openEpoch();
        } else if (sighting.writable()) {
            server = "its server takes writes, not by this agent's doing";
        } else if (sighting.receiving()) {
            server = "replica of " + sighting.source();
        } else {
            server = sighting.fencedEpoch() > 0 ? "fenced" : "its server refuses writes";
        }
        return mastersConnected() + " of " + masters.size() + " masters connected; " + server;
    }

    private @Nullable Unreached unreachable(Endpoint server, Duration limit) {
        // Once in a while, for each other member: its agent is where its server is.
        peers.expect(server.host());
        return engine.unreachable(server, limit);
    }

    private Sighting lastWord(Sighting sighting) {
        if (sighting.positionKind().ofTransactions()) {
            sources.observed(sighting.replication());
        }
        return withLinkProblems(sighting.withGuard(supervision.guard())
                .withFitness(sighting.fitness().withUnreached(sources.unreached())));
    }

    private Sighting withLinkProblems(Sighting sighting) {
        List<Problem> problems = new ArrayList<>(sighting.problems());
        Problem unwritable = epochProblem != null ? epochProblem : stateProbe.problem();
        if (unwritable != null) {
            problems.add(unwritable);
        }
        Problem unrecorded = adoption.problem();
        if (unrecorded != null) {
            problems.add(unrecorded);
        }
        if (renewal != null) {
            problems.addAll(renewal.problems());
        }
        problems.addAll(peers.problems());
        for (LinkClient master : masters) {
            String failure = master.failure();
            if (!master.connected() && failure != null) {
                problems.add(Problem.warning(
                        ProblemCode.MASTER_LINK_DOWN,
                        "The agent cannot reach a master: " + failure + ".",
                        "If the master at " + master.remote()
                                + " was removed or has moved, delete this address from the agent's settings."
                                + " Otherwise start that master, and check the network path to it."));
            }
        }
        return problems.size() == sighting.problems().size()
                ? sighting
                : sighting.withProblems(sighting.speaker().attribute(problems));
    }

    /** The limits of the agent's port for peers, with its refusals. */
    PortLimits limits() {
        return peers.limits();
    }

    /** The loop, for metrics and watchdogs. */
    public AgentLoop loop() {
        return loop;
    }

    /** How many masters the agent is connected to. */
    public long mastersConnected() {
        return masters.stream().filter(LinkClient::connected).count();
    }

    /** The listener for messages from masters and peers. A message that comes before the loop exists is dropped: it will be sent again. */
    private static final class Heard implements LinkClientListener {
        volatile @Nullable AgentLoop loop;

        /** The master that answered last, since only a leader answers. */
        volatile @Nullable Endpoint leader;

        @Override
        public void connected(Endpoint master) {
            LOG.info("master {} is there", master);
        }

        @Override
        public void answer(Endpoint master, Answer answer) {
            leader = master;
            AgentLoop running = loop;
            if (running != null) {
                running.answered(answer);
            }
        }

        @Override
        public void answer(Endpoint peer, PeerAnswer answer) {
            LOG.warn("{} is a master and answers as an agent of the group; ignored", peer);
        }

        PeerAnswer asked(PeerRequest request, Predicate<String> at) {
            AgentLoop running = loop;
            return running == null
                    ? new PeerAnswer(
                            request.member(), request.session(), request.round(), 0, false, "the agent is starting")
                    : running.asked(request, at);
        }

        void answered(PeerAnswer answer) {
            AgentLoop running = loop;
            if (running != null) {
                running.answered(answer);
            }
        }

        @Override
        public void disconnected(Endpoint master, String reason) {
            LOG.warn("master {} is gone: {}", master, reason);
        }
    }

    /**
     * Ends its work in good order, before {@link #close}. A server that takes writes under a running lease goes on, and the lease is left for the next agent. Any other
     * server is fenced first.
     *
     * @return false if that wasn't possible: whoever started this process must then see to it that the server is fenced
     */
    boolean leave() {

        @Nullable Long heldUntil = loop.leave(STOP_LIMIT);
        boolean left = heldUntil != null;
        if (heldUntil != null && heldUntil != Long.MIN_VALUE) {
            try {
                leftLease.leave(heldUntil - Ticker.SYSTEM.nanos());
            } catch (IOException e) {
                LOG.error("the permission to write can't be left for the next agent", e);
                left = false;
            }
        }
        return left;
    }

    /** Leaves the server as it is. */
    @Override
    public void close() {
        loop.close();
        sources.close();
        masters.forEach(LinkClient::close);
        peers.close();
        links.close();
        if (renewal != null) {
            renewal.close();
        }
        epochWriter.shutdownNow();
        adoptionWriter.shutdownNow();
        engine.close();
        stateProbe.close();
    }
}
