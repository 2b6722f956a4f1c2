package org.haarbiter.agent.daemon;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.transport.LinkClient;
import org.haarbiter.common.transport.LinkClientListener;
import org.haarbiter.common.transport.LinkLoop;
import org.haarbiter.common.transport.LinkSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An agent's links to the masters, and the thread that runs them. They may connect before their agent exists, so that a
 * reload spends none of the lease on certificates and handshakes. Thread-safe.
 */
final class MasterLinks implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MasterLinks.class);

    /** The handlers of the masters' messages. They run on the links' thread. */
    record Handlers(
            Consumer<HeartbeatResponse> responses, Consumer<Roster> rosters, Consumer<PasswordTask> passwordTasks) {}

    private final List<HostPort> configured;
    private final Timing timing;
    private final @Nullable TlsContext tls;
    private final LinkLoop linkLoop;
    private final List<LinkClient> links = new CopyOnWriteArrayList<>();
    private final Listener listener = new Listener();
    private final AtomicBoolean started = new AtomicBoolean();
    private final AtomicBoolean closed = new AtomicBoolean();

    /** The master that responded last. Only a leader responds. */
    private volatile @Nullable HostPort leader;

    private volatile long respondedNanos;

    /** Creates the links without connecting. The loop is closed with them. */
    MasterLinks(List<HostPort> configured, Timing timing, @Nullable TlsContext tls, LinkLoop linkLoop) {
        this.configured = configured;
        this.timing = timing;
        this.tls = tls;
        this.linkLoop = linkLoop;
        TlsDirectory directory = tls == null ? null : tls.directory();
        (directory == null ? Roster.EMPTY : directory.roster())
                .agentAddresses(configured)
                .forEach(address -> links.add(newLink(address)));
    }

    /**
     * Loads the certificates, and creates the links without connecting.
     *
     * @throws org.haarbiter.common.settings.SettingsException if a certificate cannot be used
     */
    static MasterLinks of(AgentSettings settings) {
        TlsContext tls = settings.tls() == null ? null : TlsContext.load(settings.tls());
        if (tls != null) {
            tls.warmUp();
        }
        return new MasterLinks(settings.masters(), settings.timing(), tls, new LinkLoop());
    }

    private LinkClient newLink(HostPort address) {
        return new LinkClient(
                address,
                "master",
                tls,
                tls == null ? PeerVerifier.ACCEPT_ALL : tls.anyMaster(),
                LinkSettings.of(timing),
                linkLoop,
                Ticker.SYSTEM,
                listener);
    }

    @Nullable
    TlsContext tls() {
        return tls;
    }

    LinkLoop linkLoop() {
        return linkLoop;
    }

    /** Connects, unless that has begun already. */
    void start() {
        if (started.compareAndSet(false, true)) {
            links.forEach(LinkClient::start);
        }
    }

    /**
     * Passes the messages to the agent from now on, beginning with those that a master sends only once per connection.
     */
    void deliverTo(Handlers handlers) {
        linkLoop.executor().execute(() -> listener.bind(handlers));
    }

    /** Connects to the masters that have joined, and disconnects from the removed ones. Call on the links' thread. */
    void update(Roster roster) {
        List<HostPort> missing = new ArrayList<>(roster.agentAddresses(configured));
        for (LinkClient link : List.copyOf(links)) {
            if (!missing.remove(link.remote())) {
                links.remove(link);
                link.close();
            }
        }
        for (HostPort address : missing) {
            LinkClient link = newLink(address);
            links.add(link);
            link.start();
        }
    }

    /** The link to every master. */
    List<LinkClient> all() {
        return links;
    }

    /** The link to the master that responded last; all links if that master is disconnected or none has responded. */
    List<LinkClient> toLeader() {
        HostPort lastResponder = leader;
        for (LinkClient link : links) {
            if (link.remote().equals(lastResponder) && link.connected()) {
                return List.of(link);
            }
        }
        return links;
    }

    /** True if these links reach the leader that responds on the others, or a master that the others do not reach. */
    boolean canReplace(MasterLinks others) {
        HostPort currentLeader = others.isLeaderResponding() ? others.leader : null;
        return links.stream().anyMatch(link -> link.remote().equals(currentLeader))
                ? isConnected(currentLeader)
                : reachesMoreThan(others);
    }

    /** True if a leader has responded within the heartbeat timeout. */
    boolean isLeaderResponding() {
        return Ticker.SYSTEM.nanos() - respondedNanos < TimeUnit.MILLISECONDS.toNanos(timing.heartbeatTimeoutMillis());
    }

    /** True if these links reach a master that the others do not reach. */
    boolean reachesMoreThan(MasterLinks others) {
        return links.stream().anyMatch(link -> link.connected() && !others.isConnected(link.remote()));
    }

    private boolean isConnected(@Nullable HostPort master) {
        return links.stream().anyMatch(link -> link.remote().equals(master) && link.connected());
    }

    /** Closes the links, and waits for their thread to end. Only the first call has an effect. */
    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            links.forEach(LinkClient::close);
            linkLoop.close();
        }
    }

    /** Confined to the links' thread. */
    private final class Listener implements LinkClientListener {
        private @Nullable Handlers handlers;
        private Roster roster = Roster.EMPTY;
        private @Nullable PasswordTask passwordTask;

        void bind(Handlers bound) {
            handlers = bound;
            bound.rosters().accept(roster);
            if (passwordTask != null) {
                bound.passwordTasks().accept(passwordTask);
            }
        }

        @Override
        public void onPasswordTask(PasswordTask task) {
            if (handlers != null) {
                handlers.passwordTasks().accept(task);
            } else {
                passwordTask = task;
            }
        }

        @Override
        public void onRoster(Roster received) {
            if (handlers != null) {
                handlers.rosters().accept(received);
            } else if (received.version() > roster.version()) {
                roster = received;
            }
        }

        @Override
        public void onConnected(HostPort master) {
            LOG.info("connected to master {}", master);
        }

        @Override
        public void onResponse(HostPort master, HeartbeatResponse response) {
            leader = master;
            respondedNanos = Ticker.SYSTEM.nanos();
            if (handlers != null) {
                handlers.responses().accept(response);
            }
        }

        @Override
        public void onResponse(HostPort peer, PeerLeaseResponse response) {
            LOG.warn("ignoring a peer lease response from {}, which is a master", peer);
        }

        @Override
        public void onDisconnected(HostPort master, String reason) {
            LOG.warn("disconnected from master {}: {}", master, reason);
        }
    }
}
