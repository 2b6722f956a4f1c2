package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.haarbiter.agent.core.HandedOverLease;
import org.haarbiter.agent.state.EpochFile;
import org.haarbiter.agent.state.LeaseHandoverFile;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.Timing;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps an agent with the desired settings running for one server. Each supervisor has its own thread, because starts
 * and stops may hang on a failed disk. Thread-safe.
 */
final class AgentSupervisor {
    private static final Logger LOG = LoggerFactory.getLogger(AgentSupervisor.class);
    private static final long RETRY_SECONDS = 5;
    private static final long HANDOVER_POLL_MILLIS = 20;
    private static final long HANDOVER_WARNING_NANOS = 10_000_000_000L;

    /**
     * How often a reload asks for a restart lease before it does without: 2 s on an idle host. A count, so that a
     * starved agent gets more time. Its grant is late, and its successor needs that lease most.
     */
    private static final int RESTART_LEASE_POLLS = 100;

    /** One read of a settings file. Compared by identity: a new instance is applied again. */
    static final class Version {
        final AgentSettings settings;

        /** The file's modification time and content. */
        final String fingerprint;

        Version(AgentSettings settings, String fingerprint) {
            this.settings = settings;
            this.fingerprint = fingerprint;
        }
    }

    /** The links that are connected for the agent of these settings. */
    private record Successor(Version version, MasterLinks links) {}

    /**
     * What is needed to fence the server if no agent starts in time.
     *
     * @param lease null if the server has none, or it is unknown
     * @param stopping the previous agent, while it may still renew that lease
     * @param fenced true if the previous agent has fenced the server for its stop, and no agent has run since
     * @param probedAgents the supervisor's count when this start became pending
     */
    private record PendingStart(
            AgentSettings settings,
            @Nullable HandedOverLease lease,
            @Nullable RunningAgent stopping,
            boolean fenced,
            int probedAgents) {
        PendingStart(AgentSettings settings, @Nullable HandedOverLease lease, int probedAgents) {
            this(settings, lease, null, false, probedAgents);
        }

        @Nullable
        HandedOverLease currentLease() {
            HandedOverLease renewed = stopping == null ? null : stopping.lease();
            return renewed == null ? lease : renewed;
        }

        /**
         * False once the previous agent has fenced the server. A second fence would not know that, and would kill the
         * server if this process is too slow to complete it.
         */
        boolean needsFence() {
            return stopping == null ? !fenced : !stopping.hasFencedBeforeStop();
        }
    }

    private final ServiceManager unit;
    private final Consumer<String> statusSink;
    private final @Nullable String label;
    private final CompletableFuture<Boolean> stopResult = new CompletableFuture<>();
    private final CompletableFuture<Void> terminated = new CompletableFuture<>();
    private volatile @Nullable RunningAgent agent;
    private volatile @Nullable Version started;
    private volatile @Nullable Exception failure;

    /** As {@link #agent}, but already set while it opens its listeners. */
    private volatile @Nullable RunningAgent created;

    /**
     * Null while no start is pending. One with a lease stays set under the next agent; see {@link #isLeaseEnforced}.
     */
    private volatile @Nullable PendingStart pendingStart;

    /** How many of the agents that are stopping or have stopped had probed the server. */
    private final AtomicInteger probedAgents = new AtomicInteger();

    // Guarded by this.
    private @Nullable Version desired;
    private boolean stalled;

    // Confined to the supervisor thread.
    private @Nullable Successor successor;

    // Confined to the thread that calls checkLiveness.
    private long stalledMillis;
    private long pendingStartMillis;
    private @Nullable PendingStart overdueStart;

    /**
     * Starts the supervisor thread.
     *
     * @param label the prefix for its log lines; null if the process has no other server
     * @param predecessors completes when the agents that may hold this one's ports have terminated
     */
    AgentSupervisor(
            Version initial,
            ServiceManager unit,
            Consumer<String> statusSink,
            @Nullable String label,
            CompletableFuture<?> predecessors) {
        this.desired = initial;
        this.unit = unit;
        this.statusSink = statusSink;
        this.label = label;
        this.pendingStart = new PendingStart(initial.settings, null, 0);
        // The first start competes for CPU with all other agents, so it gets twice the time.
        this.pendingStartMillis = -initial.settings.timing().leaseMillis() / 2;
        startThread("agent-supervisor", () -> {
            predecessors.join();
            inheritRestartLease(initial.settings);
            try {
                supervise();
            } catch (InterruptedException e) {
                throw new IllegalStateException("unexpected interrupt of the supervisor thread", e);
            }
            unit.setTimeout(this, null, System.nanoTime());
            terminated.complete(null);
        });
    }

    /** Gives the first start the rest of an earlier process's restart lease. */
    private void inheritRestartLease(AgentSettings settings) {
        try {
            Timing timing = settings.timing();
            long nowNanos = System.nanoTime();
            long remainingNanos = new LeaseHandoverFile(settings.stateDirectory())
                    .read(timing.leaseMillis())
                    .remainingNanos();
            if (remainingNanos > TimeUnit.MILLISECONDS.toNanos(timing.leaseMillis())) {
                long fenceNanos = nowNanos + remainingNanos - TimeUnit.MILLISECONDS.toNanos(timing.fenceBudgetMillis());
                pendingStart = new PendingStart(settings, new HandedOverLease(fenceNanos, fenceNanos, fenceNanos), 0);
            }
        } catch (IOException e) {
            LOG.warn("cannot read the previous agent's lease: {}", ErrorText.of(e));
        }
    }

    private void startThread(String name, Runnable work) {
        Thread thread = DaemonThreads.create(name, () -> {
            if (label != null) {
                Logging.labelThread(label);
            }
            work.run();
        });
        thread.setUncaughtExceptionHandler(AgentMain::fail);
        thread.start();
    }

    /** The desired settings; null once the agent has been asked to stop permanently. */
    synchronized @Nullable Version desired() {
        return desired;
    }

    /** Applies these settings, with a new agent if necessary. Null stops the agent gracefully and permanently. */
    synchronized void setDesired(@Nullable Version version) {
        desired = version;
        notifyAll();
    }

    /** Completes when the last agent has stopped: true if the server was left in a safe state. */
    CompletableFuture<Boolean> stopResult() {
        return stopResult;
    }

    /** Completes when the last agent has also released its ports. */
    CompletableFuture<Void> terminated() {
        return terminated;
    }

    /** True while an agent is running and has probed the server. */
    boolean isReady() {
        RunningAgent running = agent;
        return running != null && running.hasProbed();
    }

    /** True if the running agent holds a lease. */
    boolean hasLease() {
        RunningAgent running = agent;
        return running != null && running.lease() != null;
    }

    /** True if the running agent has assigned virtual IP addresses to this host. */
    boolean holdsVirtualIp() {
        RunningAgent running = agent;
        return running != null && running.node().holdsVirtualIp();
    }

    /**
     * Requests a switchover because the agent will stop for good. The result completes when the wait for it has ended.
     */
    CompletableFuture<Void> switchOverBeforeStop() {
        RunningAgent running = agent;
        return running == null
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.runAsync(
                        () -> LOG.info("{}", running.node().switchOverBefore(SwitchoverRequest.AGENT_STOP)),
                        task -> startThread("agent-switchover", task));
    }

    /** Why the last start failed; null if it did not. */
    @Nullable
    Exception failure() {
        return failure;
    }

    /**
     * True if the desired agent is running and {@link #checkLiveness} has observed that. Call on the same thread as
     * that method.
     */
    boolean isStable() {
        return isReady() && started == desired() && pendingStartMillis == 0;
    }

    /**
     * Triggers a fence if the agent is hung, or if none has started within the lease that was handed over, or else
     * within half a lease. Measures all but a lease by counting calls, so a pause of the entire process does not count
     * as a hang.
     *
     * @param timeoutMillis how long an agent's loop may make no progress while its server may need a fence; 0 to
     *     disable that check
     */
    void checkLiveness(long elapsedMillis, long timeoutMillis) {
        RunningAgent running = agent;
        stalledMillis = running == null || running.watchdog().pollProgress() ? 0 : stalledMillis + elapsedMillis;
        if (running != null
                && timeoutMillis > 0
                && stalledMillis >= Math.max(timeoutMillis, running.watchdog().minTimeoutMillis())) {
            stalledMillis = 0;
            synchronized (this) {
                stalled = true;
                notifyAll();
            }
        }
        // In this order, because the start is cleared before its agent is.
        PendingStart pending = isLeaseEnforced() ? null : pendingStart;
        pendingStartMillis = pending == null ? 0 : pendingStartMillis + elapsedMillis;
        PendingStart overdue =
                pending != null && pending.needsFence() && isOverdue(pending, elapsedMillis) ? pending : null;
        if (overdue != null && !overdue.equals(overdueStart)) {
            startThread("fence-hook", () -> {
                LOG.error("no agent started for this server in time");
                StopHook.fenceAndClose(
                        overdue.settings(), overdue.currentLease(), () -> hasStarted(overdue) || !overdue.needsFence());
            });
        }
        overdueStart = overdue;
    }

    /** Stays true when that agent stops, or a slow hook would fence the server under the lease of a later restart. */
    private boolean hasStarted(PendingStart start) {
        // In this order, because an agent is counted before it is cleared.
        return isLeaseEnforced() || probedAgents.get() != start.probedAgents();
    }

    /** An agent fences nothing before its first probe, which may take longer than the rest of the lease. */
    private boolean isLeaseEnforced() {
        RunningAgent running = created;
        return running != null && running.hasProbed();
    }

    private boolean isOverdue(PendingStart pending, long tickMillis) {
        HandedOverLease lease = pending.currentLease();
        // The next call would be too late.
        return lease == null
                ? pendingStartMillis >= pending.settings().timing().leaseMillis() / 2
                : System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(tickMillis) - lease.fenceNanos() >= 0;
    }

    private void supervise() throws InterruptedException {
        Version lastStarted = null;
        for (Version version = desired(); version != null; version = desired()) {
            RunningAgent running = start(version);
            if (running == null) {
                if (lastStarted == null && !EpochFile.exists(version.settings.stateDirectory())) {
                    // The server has never had a lease, so this agent must not fence it.
                    pendingStart = null;
                }
                retry(version, lastStarted);
                continue;
            }
            lastStarted = runUntilReplaced(running, version);
            pendingStart = null;
            if (running.hasProbed()) {
                probedAgents.incrementAndGet();
            }
            created = null;
            agent = null;
            if (isStalled()) {
                LOG.error("this agent is hung: fencing its server; a new agent starts once this one has stopped");
                running.abandon();
            } else {
                stopGracefully(running, version.settings);
            }
            running.close();
        }
        takeLinks(null);
        // If stopped between two agents, the previous one may have left a lease that no agent enforces.
        stopResult.complete(lastStarted == null || pendingStart == null);
    }

    /** Applies changed settings until the agent must stop. Returns the last settings that it has run with. */
    @SuppressWarnings("ReferenceEquality") // The same instance shows that the failed attempt was already a retry.
    private Version runUntilReplaced(RunningAgent running, Version first) throws InterruptedException {
        Version current = first;
        AgentSettings requested = first.settings;
        synchronized (this) {
            stalled = false;
        }
        while (true) {
            started = current;
            Version next = awaitChange(current);
            if (next == null) {
                return current;
            }
            // A file that was only touched asks for a new agent, which reads the server's certificates again.
            boolean touched = next.settings.equals(requested) && !next.fingerprint.equals(current.fingerprint);
            requested = next.settings;
            try {
                if (!touched && running.tryApply(next.settings)) {
                    LOG.info("the running agent has applied the settings");
                    current = next;
                } else if (prepareSuccessor(running, next)) {
                    LOG.info("restarting the agent to apply the settings");
                    return current;
                }
            } catch (IOException | SettingsException e) {
                LOG.error("the settings cannot be applied: {}", ErrorText.of(e));
                // A new instance, so that a listener that was closed for the attempt is opened again.
                Version previous = new Version(current.settings, current.fingerprint);
                retry(next, next.settings == current.settings ? null : previous);
            }
        }
    }

    /**
     * Connects the next agent's links while the running one renews the lease, and waits until that lease can be handed
     * over.
     *
     * @return false if the settings have changed again, or the agent has stalled
     */
    private boolean prepareSuccessor(RunningAgent running, Version next) throws InterruptedException {
        MasterLinks links = MasterLinks.of(next.settings);
        links.start();
        if (!awaitHandover(running, next, links)) {
            links.close();
            return false;
        }
        successor = new Successor(next, links);
        return true;
    }

    /** Keeps checking the handover while the restart lease is requested, because either may change meanwhile. */
    private boolean awaitHandover(RunningAgent running, Version next, MasterLinks links) throws InterruptedException {
        long startNanos = System.nanoTime();
        boolean warned = false;
        int polls = 0;
        do {
            if (running.canHandOverTo(links)) {
                if (polls == RESTART_LEASE_POLLS
                        || !running.canGetRestartLease(links)
                        || running.requestRestartLease()) {
                    return true;
                }
                polls++;
            } else if (!warned && System.nanoTime() - startNanos > HANDOVER_WARNING_NANOS) {
                warned = true;
                LOG.warn(
                        "the new settings wait until they reach a leader that renews the lease,"
                                + " because a restart of the agent would now fence the primary. Restart it to apply them anyway");
            }
        } while (staysDesired(next, HANDOVER_POLL_MILLIS));
        return false;
    }

    private synchronized boolean staysDesired(Version version, long millis) throws InterruptedException {
        TimeUnit.MILLISECONDS.timedWait(this, millis);
        return desired == version && !stalled;
    }

    private synchronized boolean isStalled() {
        return stalled;
    }

    /** The links that were connected for these settings; null if there are none. Closes any others. */
    private @Nullable MasterLinks takeLinks(@Nullable Version version) {
        Successor prepared = successor;
        successor = null;
        if (prepared != null && prepared.version() != version) {
            prepared.links().close();
            return null;
        }
        return prepared == null ? null : prepared.links();
    }

    private void stopGracefully(RunningAgent running, AgentSettings settings) {
        PendingStart pending = new PendingStart(settings, running.lease(), running, false, probedAgents.get());
        pendingStart = pending;
        boolean graceful = running.stopGracefully(successor != null && desired() != null);
        pendingStart = new PendingStart(
                settings, pending.currentLease(), null, graceful && !pending.needsFence(), pending.probedAgents());
        if (desired() == null) {
            pendingStart = null;
            stopResult.complete(graceful);
        }
        if (!graceful) {
            StopHook.fenceAndClose(settings);
        }
    }

    private @Nullable RunningAgent start(Version version) {
        PendingStart pending = pendingStart;
        MasterLinks links = takeLinks(version);
        try {
            RunningAgent running = new RunningAgent(version.settings, unit, this, statusSink, links);
            created = running;
            if (pending != null && pending.lease() == null) {
                pendingStart = null;
            }
            running.listen();
            agent = running;
            failure = null;
        } catch (IOException | SettingsException e) {
            // An agent that could not open its listeners may already have enabled writes.
            pendingStart = pending != null && created != null
                    ? new PendingStart(pending.settings(), pending.lease(), pending.probedAgents())
                    : pending;
            created = null;
            if (links != null) {
                links.close();
            }
            Exception last = failure;
            if (last == null || !ErrorText.of(last).equals(ErrorText.of(e))) {
                LOG.error("the agent cannot start: {}", ErrorText.of(e));
            }
            failure = e;
        }
        return agent;
    }

    /** Reverts to the last working settings, or else waits before the same settings are retried. */
    private synchronized void retry(Version failed, @Nullable Version lastGood) throws InterruptedException {
        if (desired == failed && lastGood != null && lastGood != failed) {
            LOG.warn("reverting the agent to its previous settings");
            desired = lastGood;
        } else if (desired == failed) {
            TimeUnit.SECONDS.timedWait(this, RETRY_SECONDS);
        }
    }

    /** Waits for other settings, and returns them; null if the agent has stalled or must stop permanently. */
    private synchronized @Nullable Version awaitChange(Version running) throws InterruptedException {
        while (desired == running && !stalled) {
            wait();
        }
        return stalled ? null : desired;
    }
}
