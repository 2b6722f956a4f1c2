package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.DeathListener;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.Progress;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.Surplus;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.DeathWatch;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;

/**
 * The engine for Redis 7.0 and newer, and Valkey. The server must be configured to start as a replica of nobody ({@code replicaof
 * 127.0.0.1 1}): a primary that comes back empty would otherwise empty its replicas.
 *
 * <p>Redis acknowledges a write before any replica has it, so what the replicas lack of a dead primary's writes is lost. A fenced
 * server is a replica of {@code 127.0.0.1 1}, keeps its data and its history, and refuses writes; its own replicas stay attached.
 */
public final class RedisEngine implements Engine {
    /** Redis' traits: a restart loses everything without a file, and with one the writes after the last snapshot or the last second. */
    private static final Traits TRAITS = new Traits("redis", PositionKind.REPLICATION_OFFSET, false);

    private final RedisSettings settings;
    private final Links links;
    private final DeathWatch watch;
    private final ConnectionReset reset;
    private final RebuildMarker marker;
    private final Line command;
    private final Line slow;
    private final Line fencing;
    private final Upkeep upkeep;
    private final Looks looks;
    private final Orders orders;

    /** A rebuild is under way in this process. */
    private final AtomicBoolean replacing = new AtomicBoolean();

    /**
     * Starts watching; the server may come later.
     *
     * @throws org.haarbiter.settings.SettingsException where the TLS files can't be used
     */
    public RedisEngine(RedisSettings settings) {
        this.settings = settings;
        this.links = new Links(settings);
        this.command = new Line(links);
        this.slow = new Line(links);
        this.fencing = new Line(links);
        this.reset = new ConnectionReset(settings.address());
        this.marker = new RebuildMarker(settings.stateDirectory());
        this.watch = new DeathWatch(settings.address(), settings.limits().watchMillis(), reset);
        Keeping keeping = new Keeping(settings.stateDirectory(), this::dataDirectory);
        this.upkeep = new Upkeep(settings, links, this::attached, List.of(fencing, command), reset, keeping);
        this.looks = new Looks(settings, links, watch, upkeep, keeping);
        this.orders = new Orders(settings, links, looks, watch, reset, command, fencing);
        upkeep.start();
    }

    private @Nullable Attached attached() {
        return looks.watched().server();
    }

    @Override
    public Traits traits() {
        return TRAITS;
    }

    @Override
    public @Nullable Path dataDirectory() {
        Attached server = looks.watched().server();
        if (settings.dataDirectory() != null || server == null) {
            return settings.dataDirectory();
        }
        // The server's dir setting is its working directory. This path also leads into a container.
        Path workingDirectory = Path.of("/proc/" + server.process().pid() + "/cwd");
        try {
            Files.readSymbolicLink(workingDirectory);
            return workingDirectory;
        } catch (IOException e) {
            // A sandbox with PrivateUsers hides the link.
            return upkeep.reportedDirectory();
        }
    }

    // Death.

    @Override
    public void onDeath(DeathListener deathListener) {
        watch.onDeath(deathListener);
    }

    @Override
    public void markAdopted() {
        upkeep.markAdopted();
    }

    // Looking.

    @Override
    public Observation observe(Duration limit) {
        Observation seen = looks.watched().observe(deadline(limit));
        upkeep.answers(seen.state() == ServerState.RUNNING || seen.state() == ServerState.REFUSING);
        links.changes().writeDue();
        return judged(seen);
    }

    private Observation judged(Observation seen) {
        Problem why = notWhole();
        return why == null ? seen : seen.whileRebuilding(why);
    }

    private @Nullable Problem notWhole() {
        return marker.problem(replacing.get());
    }

    /**
     * Throws if the server's data is incomplete. For commands that rely on the server's history, or would change the data of a running
     * rebuild.
     */
    private void requireWhole(String aim) throws EngineException {
        Problem why = notWhole();
        if (why != null) {
            throw new EngineException(aim + ": refused: " + why);
        }
    }

    private static long deadline(Duration limit) {
        return System.nanoTime() + limit.toNanos();
    }

    // Commands.

    @Override
    public void kill() throws EngineException {
        orders.kill();
    }

    @Override
    public void fence(Duration limit, Patience patience) throws EngineException {
        try {
            orders.fence(patience);
        } finally {
            // A fence may be the last thing that this process does.
            links.changes().flush();
        }
    }

    @Override
    public @Nullable Observation drain(Duration limit) throws EngineException {
        requireWhole("refusing new writes");
        // Where it fails, writes are open again.
        looks.watched().openings().begin();
        try {
            return orders.drain(deadline(limit));
        } finally {
            looks.watched().openings().end();
        }
    }

    @Override
    public @Nullable Observation seal(Duration limit) throws EngineException {
        requireWhole("stopping the input");
        return orders.seal(deadline(limit));
    }

    @Override
    public void promote(Promotion promotion, BooleanSupplier permitted, Duration limit) throws EngineException {
        requireWhole("opening writes");
        looks.watched().openings().begin();
        try {
            orders.promote(promotion, permitted, deadline(limit));
        } finally {
            looks.watched().openings().end();
        }
    }

    @Override
    public void settle(Duration limit) throws EngineException {
        orders.settle(deadline(limit));
    }

    @Override
    public void follow(Following following, Duration limit) throws EngineException {
        requireWhole("following " + following.source());
        orders.follow(following, deadline(limit));
    }

    @Override
    public int disconnectClients(Duration limit) throws EngineException {
        return orders.disconnectClients(deadline(limit));
    }

    @Override
    public void requireAcknowledgers(int before, int acknowledgers, Duration limit) throws EngineException {
        orders.requireAcknowledgers(before, acknowledgers, deadline(limit));
    }

    @Override
    public @Nullable Surplus keepSurplus(String primaryPosition, Path directory, Duration limit)
            throws EngineException {
        String aim = "saving what only this server holds";
        requireWhole(aim);
        return new RdbSurplus(settings, slow)
                .keep(looks.watched().reached(aim), primaryPosition, directory, deadline(limit));
    }

    @Override
    public void rebuild(Endpoint donor, Progress progress, Duration limit) throws EngineException {
        String aim = "rebuilding from " + donor;
        if (donor.equals(settings.address())) {
            throw new EngineException(aim + ": that is this server itself");
        }
        if (!replacing.compareAndSet(false, true)) {
            throw new EngineException(aim + ": a rebuild of this server is under way already");
        }
        try {
            new Replacement(settings, slow, marker).run(looks.watched().reached(aim), donor, progress, deadline(limit));
            looks.copied();
        } finally {
            replacing.set(false);
        }
    }

    @Override
    public @Nullable Unreached unreachable(Endpoint server, Duration limit) {
        if (server.equals(settings.address())) {
            return Unreached.away(server + " is the replica's own address, too: each member needs its own");
        }
        Attached own = looks.watched().server();
        return own == null || own.process().end() != null
                ? null
                : new SourceTrial(settings, links, server, deadline(limit)).problem(own.runId());
    }

    @Override
    public void close() {
        watch.close();
        upkeep.close();
        for (Line line : List.of(command, slow, fencing)) {
            line.close();
        }
        looks.drop();
        reset.close();
        links.changes().flush();
    }
}
