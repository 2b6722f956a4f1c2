package org.haarbiter.master.dns;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.IntToLongFunction;
import java.util.stream.Stream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.VerificationResult;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes each group's desired DNS records, and retries until they are served. It has its own
 * threads and never delays a decision. Only the leader publishes.
 *
 * <p>Work starts immediately if a thread is free; otherwise the next free thread takes it as one batch. So a mass
 * failover costs the DNS servers only a few messages, and no update waits for a batch to fill. An unresponsive server
 * delays only read-backs, because one thread is reserved for updates.
 */
public final class DnsPublisher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DnsPublisher.class);
    private static final int THREADS = 4;

    /** The maximum number of groups per batch: as many as can be read back within the default timeout. */
    private static final int MAX_BATCH_SIZE = 500;

    private static final long MIN_RETRY_MILLIS = 20;
    private static final long MAX_RETRY_MILLIS = 2_000;

    /**
     * The number of consecutive mismatching read-backs after which the update is resent. Usually a mismatch only means
     * that a secondary is still catching up.
     */
    private static final int READS_BEFORE_RESEND = 8;

    /**
     * The status of one group's DNS records.
     *
     * @param timestampMillis when the status was determined
     */
    public record PublishStatus(
            DesiredRecords desired,
            boolean served,
            String detail,
            List<VerificationResult> results,
            long timestampMillis) {
        PublishStatus(DesiredRecords desired, boolean served, String detail, List<VerificationResult> results) {
            this(desired, served, detail, results, System.currentTimeMillis());
        }

        public PublishStatus {
            results = List.copyOf(results);
        }

        /**
         * The names that must not exist and that no server serves. Empty until the desired records are served.
         */
        public SortedSet<String> removedNames() {
            TreeSet<String> removedNames = new TreeSet<>();
            for (DesiredRecords.AddressName name : desired.names()) {
                if (served && name.addresses().isEmpty()) {
                    removedNames.add(name.name());
                }
            }
            return removedNames;
        }
    }

    /** Notified whenever a group's status changes, on one of the publisher's threads. */
    @FunctionalInterface
    public interface Listener {
        /** Receives the new status. */
        void onStatusChanged(PublishStatus status);
    }

    /** The next step for a group; the first constant is the most urgent. */
    private enum Step {
        UPDATE,
        /** Reads the records back until an update is served. */
        READ,
        /** Periodically verifies records that were last seen as served. */
        CHECK
    }

    private enum TaskState {
        IDLE,
        /** The task is waiting for a retry. */
        BACKING_OFF,
        QUEUED,
        RUNNING
    }

    /** The publishing state of one group. Guarded by {@code tasks}. */
    private static final class Task {
        final String group;
        DesiredRecords desired;
        TaskState state = TaskState.IDLE;

        /** Identifies the latest scheduled retry; older ones are ignored. */
        int retryId;

        int failures;
        List<Problem> warnings = List.of();
        boolean published;

        /** The newer epoch for which the zone rejected the last update; 0 if it did not. */
        long newerEpoch;

        @Nullable
        PublishStatus status;

        Task(DesiredRecords desired) {
            this.group = desired.group();
            this.desired = desired;
        }
    }

    /** A task and its desired records at the time when a worker picked it up. */
    private record Attempt(Task task, DesiredRecords desired) {}

    /** Attempts at one step; none means that nothing is due. */
    private record Batch(Step step, List<Attempt> attempts) {
        List<DesiredRecords> desired() {
            return attempts.stream().map(Attempt::desired).toList();
        }
    }

    private final DnsProvider provider;
    private final Duration timeout;
    private final Listener listener;
    private final IntToLongFunction retryMillis;
    private final ExecutorService workers;
    private final ScheduledExecutorService timer;
    private final ExecutorService checker;
    private final TreeMap<String, Task> tasks = new TreeMap<>();

    /**
     * The queue of due tasks for each step; a task is queued at most once. Guarded by {@code tasks}, as are the fields
     * below.
     */
    private final EnumMap<Step, ArrayDeque<Task>> queues = new EnumMap<>(Step.class);

    private final EnumMap<Step, Integer> busyWorkers = new EnumMap<>(Step.class);
    private int idleWorkers = THREADS;

    /** For each server, the number of groups whose desired records it does not serve. */
    private final TreeMap<String, Integer> behindByServer = new TreeMap<>();

    /** Why a server gave no usable response to its latest read-back, by server. */
    private final TreeMap<String, String> unreachableServers = new TreeMap<>();

    /**
     * Creates an idle publisher.
     *
     * @param timeout the timeout of each update and each read-back
     * @param verifyIntervalMillis the interval at which served records are verified again
     */
    public DnsPublisher(DnsProvider provider, Duration timeout, long verifyIntervalMillis, Listener listener) {
        this(provider, timeout, verifyIntervalMillis, listener, DnsPublisher::backoffMillis);
    }

    /**
     * For tests: {@code retryMillis} maps the number of consecutive failures, at least 1, to the delay before the next
     * attempt.
     */
    DnsPublisher(
            DnsProvider provider,
            Duration timeout,
            long verifyIntervalMillis,
            Listener listener,
            IntToLongFunction retryMillis) {
        this.retryMillis = retryMillis;
        this.provider = provider;
        this.timeout = timeout;
        this.listener = listener;
        this.workers = Executors.newFixedThreadPool(THREADS, DaemonThreads.factory("dns-publisher"));
        this.timer = Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("dns-timer"));
        this.checker = Executors.newSingleThreadExecutor(DaemonThreads.factory("dns-checker"));
        timer.scheduleWithFixedDelay(
                this::verifyAll, verifyIntervalMillis, verifyIntervalMillis, TimeUnit.MILLISECONDS);
    }

    private static long backoffMillis(int failures) {
        return Math.min(MAX_RETRY_MILLIS, MIN_RETRY_MILLIS << Math.min(10, failures - 1));
    }

    /** Sets a group's desired records. Does not block; a no-op if they are unchanged. */
    public void publish(DesiredRecords desired) {
        synchronized (tasks) {
            Task task = tasks.get(desired.group());
            if (task == null) {
                task = new Task(desired);
                tasks.put(desired.group(), task);
            } else if (task.desired.equals(desired)) {
                return;
            }
            task.desired = desired;
            task.failures = 0;
            task.published = false;
            if (task.state != TaskState.RUNNING) {
                enqueue(task, Step.UPDATE);
            }
        }
    }

    /**
     * As {@link #publish}, for records that an earlier leader has published. They are read back first, and updated only
     * if a server does not serve them. Rewriting the whole zone would delay the failovers that often follow an
     * election.
     */
    public void takeOver(DesiredRecords desired) {
        synchronized (tasks) {
            if (tasks.containsKey(desired.group())) {
                publish(desired);
                return;
            }
            Task task = new Task(desired);
            tasks.put(desired.group(), task);
            enqueue(task, Step.READ);
        }
    }

    /**
     * Republishes a group's records regardless of their last status, and reads them back.
     *
     * @param group empty for all
     * @return the number of groups that are republished
     */
    public int repair(String group) {
        int sent = 0;
        synchronized (tasks) {
            for (Task task : tasks.values()) {
                if (group.isEmpty() || group.equals(task.group)) {
                    task.published = false;
                    task.failures = 0;
                    if (task.state != TaskState.RUNNING) {
                        enqueue(task, Step.UPDATE);
                    }
                    sent++;
                }
            }
        }
        return sent;
    }

    /**
     * The epochs for which the zone rejects updates because they are newer than the log's, by group.
     *
     * @param group empty for all
     */
    public SortedMap<String, Long> newerEpochs(String group) {
        TreeMap<String, Long> newer = new TreeMap<>();
        synchronized (tasks) {
            for (Task task : tasks.values()) {
                if (task.newerEpoch > task.desired.epoch() && (group.isEmpty() || group.equals(task.group))) {
                    newer.put(task.group, task.newerEpoch);
                }
            }
        }
        return newer;
    }

    /**
     * Reads the records back from all servers now.
     *
     * @param group the group's name; empty for all groups
     * @return completes when the statuses are newer than this call
     */
    public CompletableFuture<Void> verifyNow(String group) {
        return CompletableFuture.runAsync(
                () -> {
                    Map<Task, DesiredRecords> requested = currentDesired(group);
                    var results = provider.readBack(List.copyOf(requested.values()), timeout)
                            .iterator();
                    requested.forEach((task, desired) -> {
                        PublishStatus status = toStatus(desired, results.next());
                        synchronized (tasks) {
                            if (tasks.get(desired.group()) == task && task.desired.equals(desired)) {
                                setStatus(task, status);
                            }
                        }
                    });
                },
                checker);
    }

    private Map<Task, DesiredRecords> currentDesired(String group) {
        Map<Task, DesiredRecords> desired = new LinkedHashMap<>();
        synchronized (tasks) {
            tasks.forEach((name, task) -> {
                if (group.isEmpty() || group.equals(name)) {
                    desired.put(task, task.desired);
                }
            });
        }
        return desired;
    }

    /**
     * True if these results show that clients get the desired records. A server without a usable response does not
     * count against that, because resolvers ask another one.
     */
    private static boolean isServed(List<VerificationResult> results) {
        return results.stream().anyMatch(result -> result.state() == VerificationResult.State.MATCHES)
                && results.stream().noneMatch(result -> result.state() == VerificationResult.State.DIFFERS);
    }

    private static PublishStatus toStatus(DesiredRecords desired, List<VerificationResult> results) {
        boolean served = isServed(results);
        return new PublishStatus(desired, served, served ? "" : firstProblem(results), results);
    }

    /** Stops managing a deleted group whose records have been removed. */
    public void remove(String group) {
        synchronized (tasks) {
            Task task = tasks.remove(group);
            if (task != null) {
                setStatus(task, null);
            }
            if (task != null && task.state == TaskState.QUEUED) {
                queues.values().forEach(queue -> queue.remove(task));
            }
        }
    }

    /** Stops managing all groups, because this master is not the leader. */
    public void removeAll() {
        synchronized (tasks) {
            tasks.clear();
            behindByServer.clear();
            unreachableServers.clear();
            queues.values().forEach(ArrayDeque::clear);
        }
    }

    /** The DNS provider's name, for operators. */
    public String provider() {
        return provider.name();
    }

    /** The status of one group's records; null before the first attempt to publish them. */
    public @Nullable PublishStatus status(String group) {
        synchronized (tasks) {
            Task task = tasks.get(group);
            return task == null ? null : task.status;
        }
    }

    /**
     * For each authoritative server, the number of groups whose desired records it did not serve at the last read-back.
     */
    public SortedMap<String, Integer> behindByServer() {
        synchronized (tasks) {
            return new TreeMap<>(behindByServer);
        }
    }

    /** Sets a group's status and updates {@link #behindByServer}. The caller holds the lock. */
    private void setStatus(Task task, @Nullable PublishStatus status) {
        adjustBehind(task.status, -1);
        task.status = status;
        adjustBehind(status, 1);
        for (VerificationResult result : status == null ? List.<VerificationResult>of() : status.results()) {
            if (result.state() == VerificationResult.State.UNREACHABLE) {
                unreachableServers.put(result.server(), result.detail());
            } else {
                unreachableServers.remove(result.server());
            }
        }
        if (tasks.isEmpty()) {
            unreachableServers.clear();
        }
    }

    /** One problem for each server that does not respond, however many groups there are. */
    public List<Problem> serverProblems() {
        synchronized (tasks) {
            return unreachableServers.entrySet().stream()
                    .map(server -> Problem.warning(
                                    ProblemCode.DNS_SERVER_UNREACHABLE,
                                    Problem.withPeriod(
                                            "The DNS records there cannot be verified: " + server.getValue()),
                                    "Start that DNS server, or check the network path to it.")
                            .withSubject(server.getKey()))
                    .toList();
        }
    }

    private void adjustBehind(@Nullable PublishStatus status, int sign) {
        for (VerificationResult result : status == null ? List.<VerificationResult>of() : status.results()) {
            behindByServer.merge(
                    result.server(), result.state() == VerificationResult.State.MATCHES ? 0 : sign, Integer::sum);
        }
    }

    /**
     * Returns the warnings from the last periodic check of a group's records: problems that would affect a future
     * update.
     */
    public List<Problem> warnings(String group) {
        synchronized (tasks) {
            Task task = tasks.get(group);
            return task == null ? List.of() : task.warnings;
        }
    }

    /** Moves the task to the queue for this step. The caller holds the lock. */
    private void enqueue(Task task, Step step) {
        if (task.state == TaskState.QUEUED) {
            queues.values().forEach(queue -> queue.remove(task));
        }
        task.state = TaskState.QUEUED;
        task.retryId++;
        queue(step).add(task);
        if (idleWorkers > 0) {
            idleWorkers--;
            workers.execute(this::runWorker);
        }
    }

    private ArrayDeque<Task> queue(Step step) {
        return queues.computeIfAbsent(step, s -> new ArrayDeque<>());
    }

    private int busyWorkers(Step step) {
        return busyWorkers.getOrDefault(step, 0);
    }

    /** Enqueues the task after a delay. The caller holds the lock. */
    private void scheduleRetry(Task task, long millis) {
        task.state = TaskState.BACKING_OFF;
        int retryId = ++task.retryId;
        timer.schedule(
                () -> {
                    synchronized (tasks) {
                        if (tasks.get(task.group) == task && task.retryId == retryId) {
                            enqueue(task, task.published ? Step.READ : Step.UPDATE);
                        }
                    }
                },
                millis,
                TimeUnit.MILLISECONDS);
    }

    private void runWorker() {
        for (Batch batch = nextBatch(); !batch.attempts().isEmpty(); batch = nextBatch()) {
            if (batch.step() == Step.UPDATE) {
                update(batch);
            } else {
                readBack(batch);
            }
            synchronized (tasks) {
                busyWorkers.merge(batch.step(), -1, Integer::sum);
            }
        }
    }

    /** Takes the most urgent batch that is due and allowed. If there is none, the worker becomes idle. */
    private Batch nextBatch() {
        synchronized (tasks) {
            for (Step step : Step.values()) {
                List<Attempt> attempts = new ArrayList<>();
                while (canStart(step) && !queue(step).isEmpty() && attempts.size() < MAX_BATCH_SIZE) {
                    Task task = queue(step).remove();
                    task.state = TaskState.RUNNING;
                    attempts.add(new Attempt(task, task.desired));
                }
                if (!attempts.isEmpty()) {
                    busyWorkers.merge(step, 1, Integer::sum);
                    return new Batch(step, attempts);
                }
            }
            idleWorkers++;
            return new Batch(Step.UPDATE, List.of());
        }
    }

    /**
     * True if a worker may start this step now. Otherwise a worker that is busy with a similar step picks it up
     * afterwards.
     */
    private boolean canStart(Step step) {
        return switch (step) {
            case UPDATE -> true;
            case READ -> busyWorkers(Step.READ) + busyWorkers(Step.CHECK) < THREADS - 1;
            case CHECK ->
                busyWorkers(Step.READ) + busyWorkers(Step.CHECK) < THREADS - 1 && busyWorkers(Step.CHECK) == 0;
        };
    }

    private void update(Batch batch) {
        List<PublishOutcome> outcomes;
        try {
            outcomes = provider.publish(batch.desired(), timeout);
        } catch (RuntimeException e) {
            onProviderError(batch, e);
            return;
        }
        for (int i = 0; i < outcomes.size(); i++) {
            Attempt attempt = batch.attempts().get(i);
            PublishOutcome outcome = outcomes.get(i);
            synchronized (tasks) {
                attempt.task().newerEpoch = outcome.newerEpoch();
            }
            if (outcome.result() == PublishOutcome.Result.PUBLISHED) {
                onPublished(attempt);
            } else {
                finish(
                        attempt,
                        Step.UPDATE,
                        new PublishStatus(attempt.desired(), false, outcome.detail(), List.of()),
                        false,
                        outcome.result() != PublishOutcome.Result.NEWER_EPOCH);
            }
        }
    }

    private void onPublished(Attempt attempt) {
        Task task = attempt.task();
        synchronized (tasks) {
            if (tasks.get(task.group) == task) {
                task.published = task.desired.equals(attempt.desired());
                enqueue(task, task.published ? Step.READ : Step.UPDATE);
            }
        }
    }

    private void readBack(Batch batch) {
        List<List<VerificationResult>> allResults;
        try {
            allResults = provider.readBack(batch.desired(), timeout);
        } catch (RuntimeException e) {
            onProviderError(batch, e);
            return;
        }
        for (int i = 0; i < allResults.size(); i++) {
            Attempt attempt = batch.attempts().get(i);
            List<VerificationResult> results = allResults.get(i);
            boolean differs = results.stream().anyMatch(r -> r.state() == VerificationResult.State.DIFFERS);
            finish(
                    attempt,
                    batch.step(),
                    toStatus(attempt.desired(), results),
                    !differs || !isResendDue(attempt.task()),
                    true);
        }
    }

    private void onProviderError(Batch batch, RuntimeException error) {
        LOG.error(
                "cannot publish or read back the DNS records of {} group(s)",
                batch.attempts().size(),
                error);
        for (Attempt attempt : batch.attempts()) {
            String message = "internal error in the DNS provider: " + ErrorText.of(error);
            finish(
                    attempt,
                    batch.step(),
                    new PublishStatus(attempt.desired(), false, message, List.of()),
                    batch.step() != Step.UPDATE,
                    true);
        }
    }

    private boolean isResendDue(Task task) {
        synchronized (tasks) {
            return task.failures % READS_BEFORE_RESEND == READS_BEFORE_RESEND - 1;
        }
    }

    private void finish(Attempt attempt, Step step, PublishStatus status, boolean published, boolean retry) {
        Task task = attempt.task();
        boolean changed;
        synchronized (tasks) {
            if (tasks.get(task.group) != task) {
                return;
            }
            if (step == Step.READ && !task.published && !status.served()) {
                // The records were taken over, or a repair was requested during the read-back.
                enqueue(task, Step.UPDATE);
                return;
            }
            changed = !status.equals(task.status);
            setStatus(task, status);
            task.state = TaskState.IDLE;
            if (!task.desired.equals(attempt.desired())) {
                enqueue(task, Step.UPDATE);
            } else {
                task.published = published;
                if (status.served()) {
                    task.failures = 0;
                } else if (retry) {
                    task.failures++;
                    scheduleRetry(task, retryMillis.applyAsLong(task.failures));
                }
            }
        }
        if (changed) {
            if (!status.served()) {
                LOG.warn(
                        "DNS records of group {} at epoch {} are not served by every server: {}",
                        task.group,
                        status.desired().epoch(),
                        status.detail());
            }
            try {
                listener.onStatusChanged(status);
            } catch (RuntimeException e) {
                LOG.error("the DNS status listener failed for group {}", task.group, e);
            }
        }
        if (step == Step.CHECK && status.served()) {
            checker.execute(() -> checkWarnings(task, attempt.desired()));
        }
    }

    /**
     * Queries the provider for warnings after a periodic read-back of served records. Runs on its own thread, so that
     * it never delays a switch's update.
     */
    private void checkWarnings(Task task, DesiredRecords desired) {
        synchronized (tasks) {
            if (tasks.get(task.group) != task || !task.desired.equals(desired)) {
                return;
            }
        }
        List<Problem> warnings;
        try {
            warnings = provider.warnings(desired, timeout);
        } catch (RuntimeException e) {
            LOG.error("cannot check the DNS records of group {}", task.group, e);
            warnings = List.of(DnsProvider.checkFailed(ErrorText.of(e)));
        }
        synchronized (tasks) {
            if (!warnings.equals(task.warnings)) {
                warnings.forEach(warning -> LOG.warn("DNS records of group {}: {}", task.group, warning));
            }
            task.warnings = warnings;
        }
    }

    private static String firstProblem(List<VerificationResult> results) {
        // A wrong answer matters more than a missing one.
        return Stream.of(VerificationResult.State.DIFFERS, VerificationResult.State.UNREACHABLE)
                .flatMap(state -> results.stream().filter(result -> result.state() == state))
                .map(result -> result.server() + ": " + result.detail())
                .findFirst()
                .orElse("no authoritative server is configured");
    }

    /**
     * Queues a check of all served records. The zone may have been edited manually, or a secondary may have fallen
     * behind.
     */
    private void verifyAll() {
        synchronized (tasks) {
            for (Task task : tasks.values()) {
                if (task.state == TaskState.IDLE && task.status != null && task.status.served()) {
                    enqueue(task, Step.CHECK);
                }
            }
        }
    }

    /** Stops the threads, closes the provider, and leaves the zone unchanged. Does not block. */
    @Override
    public void close() {
        removeAll();
        provider.close();
        timer.shutdownNow();
        workers.shutdownNow();
        checker.shutdownNow();
    }
}
