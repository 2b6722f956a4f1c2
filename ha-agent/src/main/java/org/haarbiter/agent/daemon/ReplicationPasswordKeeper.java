package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.ManagedAccounts.Channel;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PasswordTask.Step;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches the group's replication password from the leader, and carries out its {@link PasswordTask} on the server,
 * also after each restart or rebuild of it. Runs on its own thread. Thread-safe, and no method but {@link #tick}
 * blocks.
 */
final class ReplicationPasswordKeeper implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicationPasswordKeeper.class);
    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long SLOW_RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** An election, a switch or a restart of the server causes a few failures. */
    private static final int TOLERATED_FAILURES = 3;

    /** Sends a request to the leader's join port. */
    interface Leader {
        JoinResponse call(JoinRequest.Builder request) throws JoinException;
    }

    /**
     * A server process whose accounts may be changed.
     *
     * @param reached false if the agent's probes cannot log in, which they report themselves
     * @param source the source that the goal assigns; null unless the member is to be a replica
     */
    record Server(
            String instance, boolean reached, @Nullable HostPort source) {}

    private final ManagedAccounts accounts;
    private final ReplicationAccount account;
    private final Leader leader;
    private final Consumer<HostPort> reconnect;
    private final Ticker ticker;
    private final Thread thread = DaemonThreads.create("replication-password", this::run);
    private final AtomicBoolean fetchDue = new AtomicBoolean();
    private final AtomicBoolean checkDue = new AtomicBoolean();
    private final Failures fetchFailures =
            new Failures("fetch the replication password", "Make sure that the agent reaches the masters' join port.");
    private final Failures serverFailures =
            new Failures("update the replication account", "Remove the cause. The agent retries.");
    private volatile boolean closed;
    private volatile @Nullable Server server;

    /** The leader's last task; null if there is none that the agent may act on. */
    private volatile @Nullable PasswordTask task;

    // Confined to the thread.
    private String password = "";

    /** The progress that the leader has yet to record; null for none. */
    private @Nullable PasswordTask completed;

    private @Nullable PasswordTask reported;
    private boolean withheld;
    private long nextFetchNanos;
    private long nextCheckNanos;
    private long nextReconnectNanos;

    /**
     * Creates the keeper, which does nothing before {@link #start}.
     *
     * @param reconnect makes the server reconnect to this source with the current account, if it still is its replica
     */
    ReplicationPasswordKeeper(ManagedAccounts accounts, Leader leader, Consumer<HostPort> reconnect, Ticker ticker) {
        this.accounts = accounts;
        this.account = accounts.account();
        this.leader = leader;
        this.reconnect = reconnect;
        this.ticker = ticker;
        this.nextFetchNanos = ticker.nanos();
        this.nextCheckNanos = nextFetchNanos;
        this.nextReconnectNanos = nextFetchNanos;
    }

    void start() {
        thread.start();
    }

    /** Takes any master's view of the task as a reason to ask the leader. */
    void onAnnounced(PasswordTask announced) {
        if (!announced.equals(task)) {
            fetchDue.set(true);
            LockSupport.unpark(thread);
        }
    }

    /** Records the server's state; null while it is down or being rebuilt. Must not be called concurrently. */
    void onServer(@Nullable Server current) {
        if (!Objects.equals(current, server)) {
            server = current;
            checkDue.set(true);
            LockSupport.unpark(thread);
        }
    }

    /** False until the agent has received its first password. */
    boolean hasPassword() {
        return account.hasPassword();
    }

    /** What keeps failing; null if nothing does. */
    @Nullable
    Problem problem() {
        Problem problem = serverFailures.problem;
        return problem != null ? problem : fetchFailures.problem;
    }

    private void run() {
        while (!closed) {
            tick();
            LockSupport.parkNanos(this, TICK_NANOS);
        }
    }

    /** Does the work that is due. */
    void tick() {
        if (checkDue.getAndSet(false) || ticker.nanos() - nextCheckNanos >= 0) {
            try {
                nextCheckNanos = ticker.nanos() + check();
                serverFailures.clear();
            } catch (EngineException e) {
                Server local = server;
                if (local == null || !local.reached()) {
                    LOG.debug("cannot update the accounts of an unreachable server", e);
                    serverFailures.clear();
                    nextCheckNanos = ticker.nanos() + RETRY_NANOS;
                } else {
                    nextCheckNanos = ticker.nanos() + serverFailures.record(e.getMessage());
                }
            } catch (IOException | RuntimeException e) {
                nextCheckNanos = ticker.nanos() + serverFailures.record(ErrorText.of(e));
            }
        }
        if (ticker.nanos() - nextFetchNanos >= 0 && fetchDue.getAndSet(false)) {
            try {
                fetch();
                fetchFailures.clear();
            } catch (JoinException | RuntimeException e) {
                fetchDue.set(true);
                nextFetchNanos = ticker.nanos() + fetchFailures.record(ErrorText.of(e));
            }
        }
    }

    private void fetch() throws JoinException {
        JoinRequest.Builder request = JoinRequest.newBuilder()
                .setCompletedPasswordTask(completed == null ? "" : completed.toText())
                .setPasswordGeneration(account.generation())
                .setPassword(account.current().password());
        JoinResponse response = leader.call(request);
        reported = completed;
        completed = null;
        if (response.getSecret().isEmpty()) {
            if (!withheld) {
                LOG.info("the masters do not give this member the replication password yet; the agent keeps asking");
            }
            withheld = true;
            task = null;
            fetchDue.set(true);
            nextFetchNanos = ticker.nanos() + SLOW_RETRY_NANOS;
            return;
        }
        withheld = false;
        PasswordTask received = PasswordTask.parse(response.getPasswordTask());
        if (received.generation() < account.generation()) {
            task = null;
            throw new JoinException("the masters have an older password (" + received.generation()
                    + ") than this agent (" + account.generation() + "); run 'hactl group rotate-password'");
        }
        password = response.getSecret();
        task = received;
        checkDue.set(true);
    }

    /** Takes the steps that the task allows, and returns the time until the next check in ns. */
    private long check() throws EngineException, IOException {
        PasswordTask current = task;
        Step step = current == null ? null : current.step();
        // Also without a server: a rebuild needs the password to bring it back.
        if (current != null
                && current.generation() > account.generation()
                && (step != Step.CREATE || !account.hasPassword())) {
            account.store(current.generation(), password);
            LOG.info("the replication account is now {}", account.current().user());
        }
        if (current != null) {
            account.announce(account.credentials(current.generation(), password));
        }
        Server local = server;
        long idleNanos = accounts.checkInterval().toNanos();
        if (local == null || !account.hasPassword()) {
            return idleNanos;
        }
        accounts.create(account.current());
        if (current == null) {
            return idleNanos;
        }
        if (step == Step.CREATE) {
            accounts.create(account.credentials(current.generation(), password));
            complete(current, Step.CREATE);
            return idleNanos;
        }
        if (step == Step.DROP) {
            accounts.dropReplacedBy(current.generation());
        }
        Channel channel = accounts.channel();
        complete(current, step == Step.SWITCH && channel != Channel.CURRENT ? Step.CREATE : current.step());
        HostPort source = local.source();
        if (channel == Channel.STOPPED && source != null) {
            throw new EngineException("replication is stopped, and its account changes once it is started");
        }
        if (channel == Channel.OUTDATED && source != null && ticker.nanos() - nextReconnectNanos >= 0) {
            nextReconnectNanos = ticker.nanos() + SLOW_RETRY_NANOS;
            reconnect.accept(source);
        }
        boolean switching = channel == Channel.OUTDATED || (channel == Channel.DISCONNECTED && !current.confirmed());
        return switching && source != null ? TICK_NANOS : idleNanos;
    }

    private void complete(PasswordTask current, Step step) {
        PasswordTask progress = new PasswordTask(current.generation(), step, true);
        // The task does not show whether the leader has recorded an earlier step.
        if (!current.confirmed() && (step == current.step() || !progress.equals(reported))) {
            completed = progress;
            fetchDue.set(true);
        }
    }

    @Override
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
    }

    /** The consecutive failures of one activity. */
    private static final class Failures {
        private final String activity;
        private final String remedy;
        private int count;
        volatile @Nullable Problem problem;

        Failures(String activity, String remedy) {
            this.activity = activity;
            this.remedy = remedy;
        }

        /** Returns the time until the next attempt, in ns. */
        long record(@Nullable String cause) {
            if (count < TOLERATED_FAILURES) {
                count++;
                LOG.debug("cannot {}: {}", activity, cause);
                return RETRY_NANOS;
            }
            Problem failure = Problem.warning(
                    ProblemCode.REPLICATION_PASSWORD_FAILED,
                    Problem.withPeriod("The agent cannot " + activity + ": " + cause),
                    remedy);
            if (!failure.equals(problem)) {
                LOG.warn("{}", failure);
            }
            problem = failure;
            return SLOW_RETRY_NANOS;
        }

        void clear() {
            count = 0;
            problem = null;
        }
    }
}
