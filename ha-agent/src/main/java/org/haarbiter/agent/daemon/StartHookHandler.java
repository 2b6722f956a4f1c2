package org.haarbiter.agent.daemon;

import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.LogTruncator;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The agent's side of {@code ha-agent before-start}, which delays the start of a crashed primary. The server's log is
 * truncated once the leader reports the position of a writable primary of a later epoch. The hook has its own timeout.
 */
final class StartHookHandler {
    private static final Logger LOG = LoggerFactory.getLogger(StartHookHandler.class);

    /** Keeps the disk writes of {@link LogTruncator#arm} out of a new primary's first commits. */
    static final long ARM_DELAY_NANOS = 300_000_000;

    /** How long a start waits for a failover to select another member. A blocked failover may need this server. */
    static final long FAILOVER_WAIT_NANOS = 5_000_000_000L;

    static final long RETRY_NANOS = 10_000_000_000L;
    private static final String DISARMED = "disarmed";

    private final LogTruncator truncator;
    private final Executor executor;
    private final Ticker ticker;
    private final AtomicBoolean busy = new AtomicBoolean();

    /** The leader's last goal since the server last ran, including those that the core ignores. */
    private volatile @Nullable Goal latestGoal;

    // Confined to the task that has set busy.
    private String desired = "";
    private boolean applied;
    private long dueNanos;
    private String lastFailure = "";
    private @Nullable Long waitingSinceNanos;

    /** Creates the handler. The executor runs the file operations, one at a time. */
    StartHookHandler(LogTruncator truncator, Executor executor, Ticker ticker) {
        this.truncator = truncator;
        this.executor = executor;
        this.ticker = ticker;
    }

    /** Records the goal in any response of a leader. Thread-safe. */
    void onGoal(Goal goal) {
        latestGoal = goal;
    }

    /**
     * Call with each heartbeat. Never blocks.
     *
     * @param goal the goal that the core has accepted
     * @param connected true if the agent is connected to a master
     */
    void onHeartbeat(MemberReport report, @Nullable Goal goal, boolean connected) {
        if (!busy.compareAndSet(false, true)) {
            return;
        }
        if (report.serverReached() && report.state() != ServerState.DEAD) {
            latestGoal = null;
            waitingSinceNanos = null;
            if (goal != null && report.state() == ServerState.RUNNING && isChangeDue(report, goal)) {
                execute(() -> apply(goal));
            } else {
                busy.set(false);
            }
        } else {
            execute(() -> answerHook(report.member(), connected));
        }
    }

    private boolean isChangeDue(MemberReport report, Goal goal) {
        boolean primary = goal.role() == TargetRole.PRIMARY && report.writableEpoch() == goal.epoch();
        // A fenced primary keeps its waiting commits until it is killed. It may have been replaced before it was armed.
        boolean armsLate = goal.role() == TargetRole.FENCED
                && report.waitingMillis() > 0
                && !(applied && !desired.startsWith(DISARMED) && desired.endsWith(" " + report.instance()));
        if (!primary && !armsLate && goal.role() != TargetRole.REPLICA && goal.role() != TargetRole.OBSERVE) {
            return false;
        }
        // Without acks, every transaction in the log is committed at once.
        boolean armed = armsLate || (primary && goal.commitsWait());
        String key = (armed ? goal.epoch() : DISARMED) + " " + goal.role() + " " + report.instance();
        if (!key.equals(desired)) {
            desired = key;
            applied = false;
            dueNanos = ticker.nanos() + (armed && primary ? ARM_DELAY_NANOS : 0);
        }
        return !applied && ticker.nanos() - dueNanos >= 0;
    }

    private void apply(Goal goal) {
        try {
            if (desired.startsWith(DISARMED)) {
                truncator.disarm(goal.role() != TargetRole.OBSERVE);
            } else if (goal.role() == TargetRole.FENCED) {
                truncator.arm(new EpochStamp(goal.stamp().groupId(), goal.epoch() - 1, 0, 0, ""));
            } else {
                truncator.arm(goal.stamp());
            }
            LOG.info(
                    "the start hook is {} at epoch {}, with the goal {}",
                    desired.startsWith(DISARMED) ? "off" : "prepared for a crash",
                    goal.epoch(),
                    goal.role());
            applied = true;
            lastFailure = "";
        } catch (EngineException e) {
            dueNanos = ticker.nanos() + RETRY_NANOS;
            warnOnce(
                    "cannot prepare the start hook, so the server may need a rebuild after a crash: " + e.getMessage());
        }
    }

    private void answerHook(String member, boolean connected) {
        try {
            try {
                EpochStamp crashed = truncator.waitingStart();
                if (crashed == null || !decide(member, crashed, connected)) {
                    return;
                }
            } catch (EngineException e) {
                LOG.warn("the server starts without a truncation of its log: {}", e.getMessage());
            }
            waitingSinceNanos = null;
            truncator.allowStart();
        } catch (EngineException e) {
            warnOnce("cannot answer the start hook, which waits for its timeout: " + e.getMessage());
        }
    }

    /** Truncates the log if that is proved to be right. Returns false if the hook must keep waiting. */
    private boolean decide(String member, EpochStamp crashed, boolean connected) throws EngineException {
        Goal goal = latestGoal;
        boolean replaced = goal != null
                && goal.role() == TargetRole.FENCED
                && goal.stamp().groupId() == crashed.groupId()
                && goal.epoch() > crashed.epoch()
                && !goal.stamp().primary().isEmpty()
                && !goal.stamp().primary().equals(member);
        RoleGoal.Fenced fenced =
                goal != null && goal.target() instanceof RoleGoal.Fenced target ? target : RoleGoal.Fenced.UNDECIDED;
        if (fenced.keepsLog()) {
            throw new EngineException(
                    "the member is out of service, automation is paused, or the failover was not proved lossless");
        }
        String position = fenced.truncateTo();
        if (replaced && position != null) {
            return truncator.truncate(position);
        }
        // While another member is being promoted or no master is reachable, this server could not become writable
        // anyway.
        Long since = waitingSinceNanos;
        if (since == null || replaced || !connected) {
            waitingSinceNanos = ticker.nanos();
        } else if (ticker.nanos() - since >= FAILOVER_WAIT_NANOS) {
            throw new EngineException("no other member is known to have become the primary");
        }
        return false;
    }

    private void execute(Runnable task) {
        try {
            executor.execute(() -> {
                try {
                    task.run();
                } finally {
                    busy.set(false);
                }
            });
        } catch (RejectedExecutionException e) {
            LOG.debug("the agent is stopping", e);
        }
    }

    private void warnOnce(String message) {
        if (!message.equals(lastFailure)) {
            LOG.warn("{}", message);
        }
        lastFailure = message;
    }
}
