package org.haarbiter.master.names;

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
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.ServerReading;
import org.haarbiter.dns.WantedNames;
import org.haarbiter.words.Problem;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes each group's wanted names, and keeps at it until every authoritative server shows them. Never delays a decision: it
 * has threads of its own. Only a leader publishes names.
 *
 * <p>Work that comes up while a thread is free starts at once. Work that comes up while all threads are busy goes in one batch
 * with the next free thread. So a storm of switches costs the DNS servers a few messages, and no update waits for a batch to fill.
 * A server that doesn't answer holds up read-backs only: one thread is kept for updates.
 */
public final class NamePublisher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(NamePublisher.class);
    private static final int THREADS = 4;

    /** The most groups in one batch: as many as can all be read back within the usual limit. */
    private static final int MOST_TOGETHER = 500;

    private static final long FIRST_RETRY_MILLIS = 20;
    private static final long LAST_RETRY_MILLIS = 2_000;

    /**
     * The number of differing read-backs in a row after which the update is sent again. Mostly a read-back differs only because a
     * secondary is still catching up.
     */
    private static final int READS_FOR_AN_UPDATE = 8;

    /**
     * The status of one group's names.
     *
     * @param wallMillis when it was found
     */
    public record NamesStatus(
            WantedNames wanted, boolean served, String detail, List<ServerReading> readings, long wallMillis) {
        NamesStatus(WantedNames wanted, boolean served, String detail, List<ServerReading> readings) {
            this(wanted, served, detail, readings, System.currentTimeMillis());
        }
        /** Copies the readings. */
        public NamesStatus {
            readings = List.copyOf(readings);
        }

        /** The names that must not exist and that no server shows. Empty until all servers serve the wanted names. */
        public SortedSet<String> gone() {
            TreeSet<String> gone = new TreeSet<>();
            for (WantedNames.AddressName name : wanted.names()) {
                if (served && name.addresses().isEmpty()) {
                    gone.add(name.name());
                }
            }
            return gone;
        }
    }

    /** A listener that is told whenever a group's status changes, on one of the publisher's threads. */
    @FunctionalInterface
    public interface Listener {
        /** The status is new. */
        void changed(NamesStatus status);
    }

    /** The next step for a group; the first constant is the most urgent. */
    private enum Step {
        UPDATE,
        /** Reads the names back until every server shows an update. */
        READ,
        /** Checks names that were served when last seen. */
        CHECK
    }

    private enum Place {
        RESTS,
        /** The work waits for a retry. */
        WAITS,
        DUE,
        UNDER_WAY
    }

    /** The publishing state of one group. Guarded by the lock on the map of all works. */
    private static final class Work {
        final String group;
        WantedNames wanted;
        Place place = Place.RESTS;

        /** The number of the newest wait; the end of an older wait is ignored. */
        int wait;

        int failures;
        List<Problem> warnings = List.of();
        boolean published;

        /** The newer epoch for which the zone rejected the last update; 0 if it did not. */
        long newerEpoch;

        @Nullable
        NamesStatus status;

        Work(WantedNames wanted) {
            this.group = wanted.group();
            this.wanted = wanted;
        }
    }

    /** The names that were wanted for a group when a thread began to work on it. */
    private record Attempt(Work work, WantedNames wanted) {}

    /** Attempts at one step; none means that nothing is due. */
    private record Batch(Step step, List<Attempt> attempts) {
        List<WantedNames> wanted() {
            return attempts.stream().map(Attempt::wanted).toList();
        }
    }

    private final DnsProvider provider;
    private final Duration limit;
    private final Listener listener;
    private final IntToLongFunction retryMillis;
    private final ExecutorService workers;
    private final ScheduledExecutorService timer;
    private final ExecutorService checker;
    private final TreeMap<String, Work> works = new TreeMap<>();

    /**
     * The queue of due work for each step; a work is in one queue at most, and only once. Guarded by {@code works}, as are the fields
     * below.
     */
    private final EnumMap<Step, ArrayDeque<Work>> due = new EnumMap<>(Step.class);

    private final EnumMap<Step, Integer> busy = new EnumMap<>(Step.class);
    private int idle = THREADS;

    /** For each server, the number of groups whose names it doesn't show. */
    private final TreeMap<String, Integer> behind = new TreeMap<>();

    /**
     * Publishes nothing yet.
     *
     * @param limit the time limit for each update and each read-back
     * @param verifyMillis how often names that are served are read back again
     */
    public NamePublisher(DnsProvider provider, Duration limit, long verifyMillis, Listener listener) {
        this(provider, limit, verifyMillis, listener, NamePublisher::backoffMillis);
    }

    /** For tests: {@code retryMillis} maps the number of consecutive failures, at least 1, to the delay before the next attempt. */
    NamePublisher(
            DnsProvider provider, Duration limit, long verifyMillis, Listener listener, IntToLongFunction retryMillis) {
        this.retryMillis = retryMillis;
        this.provider = provider;
        this.limit = limit;
        this.listener = listener;
        this.workers = Executors.newFixedThreadPool(THREADS, task -> daemon(task, "names"));
        this.timer = Executors.newSingleThreadScheduledExecutor(task -> daemon(task, "names-timer"));
        this.checker = Executors.newSingleThreadExecutor(task -> daemon(task, "names-checker"));
        timer.scheduleWithFixedDelay(this::verifyAll, verifyMillis, verifyMillis, TimeUnit.MILLISECONDS);
    }

    private static long backoffMillis(int failures) {
        return Math.min(LAST_RETRY_MILLIS, FIRST_RETRY_MILLIS << Math.min(10, failures - 1));
    }

    private static Thread daemon(Runnable task, String name) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }

    /** Sets the names that shall be served from now on. Returns at once; the same names again change nothing. */
    public void want(WantedNames wanted) {
        synchronized (works) {
            Work work = works.get(wanted.group());
            if (work == null) {
                work = new Work(wanted);
                works.put(wanted.group(), work);
            } else if (work.wanted.equals(wanted)) {
                return;
            }
            work.wanted = wanted;
            work.failures = 0;
            work.published = false;
            if (work.place != Place.UNDER_WAY) {
                put(work, Step.UPDATE);
            }
        }
    }

    /**
     * Sends a group's names again, whatever the servers showed last, and reads them back.
     *
     * @param group empty for all
     * @return how many groups' names go out
     */
    public int repair(String group) {
        int sent = 0;
        synchronized (works) {
            for (Work work : works.values()) {
                if (group.isEmpty() || group.equals(work.group)) {
                    work.published = false;
                    work.failures = 0;
                    if (work.place != Place.UNDER_WAY) {
                        put(work, Step.UPDATE);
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
        synchronized (works) {
            for (Work work : works.values()) {
                if (work.newerEpoch > work.wanted.epoch() && (group.isEmpty() || group.equals(work.group))) {
                    newer.put(work.group, work.newerEpoch);
                }
            }
        }
        return newer;
    }

    /**
     * Reads the names back from all servers now.
     *
     * @param group the group's name; empty for all groups
     * @return completes when the statuses are newer than this call
     */
    public CompletableFuture<Void> readNow(String group) {
        return CompletableFuture.runAsync(
                () -> {
                    Map<Work, WantedNames> asked = wantedNow(group);
                    var read = provider.readBack(List.copyOf(asked.values()), limit)
                            .iterator();
                    asked.forEach((work, wanted) -> {
                        NamesStatus status = read(wanted, read.next());
                        synchronized (works) {
                            if (works.get(wanted.group()) == work && work.wanted.equals(wanted)) {
                                note(work, status);
                            }
                        }
                    });
                },
                checker);
    }

    private Map<Work, WantedNames> wantedNow(String group) {
        Map<Work, WantedNames> wanted = new LinkedHashMap<>();
        synchronized (works) {
            works.forEach((name, work) -> {
                if (group.isEmpty() || group.equals(name)) {
                    wanted.put(work, work.wanted);
                }
            });
        }
        return wanted;
    }

    private static NamesStatus read(WantedNames wanted, List<ServerReading> readings) {
        boolean served =
                !readings.isEmpty() && readings.stream().allMatch(r -> r.state() == ServerReading.State.MATCHES);
        return new NamesStatus(wanted, served, served ? "" : firstProblem(readings), readings);
    }

    /** Stops keeping a group's names: the group was removed, and its names are gone. */
    public void forget(String group) {
        synchronized (works) {
            Work work = works.remove(group);
            if (work != null) {
                note(work, null);
            }
            if (work != null && work.place == Place.DUE) {
                due.values().forEach(line -> line.remove(work));
            }
        }
    }

    /** Stops keeping the names of all groups, since this master doesn't lead. */
    public void forgetAll() {
        synchronized (works) {
            works.clear();
            behind.clear();
            due.values().forEach(ArrayDeque::clear);
        }
    }

    /** The name of the provider that keeps the zone, for operators. */
    public String provider() {
        return provider.name();
    }

    /** The status of one group's names; null before the first attempt to publish them. */
    public @Nullable NamesStatus status(String group) {
        synchronized (works) {
            Work work = works.get(group);
            return work == null ? null : work.status;
        }
    }

    /** For each authoritative server, the number of groups whose names it didn't show as wanted when last seen. */
    public SortedMap<String, Integer> behindByServer() {
        synchronized (works) {
            return new TreeMap<>(behind);
        }
    }

    /** Sets a group's status, and keeps {@link #behind} true. Holds the lock. */
    private void note(Work work, @Nullable NamesStatus status) {
        count(work.status, -1);
        work.status = status;
        count(status, 1);
    }

    private void count(@Nullable NamesStatus status, int sign) {
        for (ServerReading reading : status == null ? List.<ServerReading>of() : status.readings()) {
            behind.merge(reading.server(), reading.state() == ServerReading.State.MATCHES ? 0 : sign, Integer::sum);
        }
    }

    /** The future obstacles that the newest regular check of a group's names found. */
    public List<Problem> warnings(String group) {
        synchronized (works) {
            Work work = works.get(group);
            return work == null ? List.of() : work.warnings;
        }
    }

    /** Moves the work from its present place into the queue for this step. The caller holds the lock. */
    private void put(Work work, Step step) {
        if (work.place == Place.DUE) {
            due.values().forEach(line -> line.remove(work));
        }
        work.place = Place.DUE;
        work.wait++;
        line(step).add(work);
        if (idle > 0) {
            idle--;
            workers.execute(this::work);
        }
    }

    private ArrayDeque<Work> line(Step step) {
        return due.computeIfAbsent(step, s -> new ArrayDeque<>());
    }

    private int busy(Step step) {
        return busy.getOrDefault(step, 0);
    }

    /** Puts the work into a queue after a delay. The caller holds the lock. */
    private void wait(Work work, long millis) {
        work.place = Place.WAITS;
        int wait = ++work.wait;
        timer.schedule(
                () -> {
                    synchronized (works) {
                        if (works.get(work.group) == work && work.wait == wait) {
                            put(work, work.published ? Step.READ : Step.UPDATE);
                        }
                    }
                },
                millis,
                TimeUnit.MILLISECONDS);
    }

    private void work() {
        for (Batch batch = next(); !batch.attempts().isEmpty(); batch = next()) {
            if (batch.step() == Step.UPDATE) {
                update(batch);
            } else {
                readBack(batch);
            }
            synchronized (works) {
                busy.merge(batch.step(), -1, Integer::sum);
            }
        }
    }

    /** Takes the most urgent batch that is due and allowed. If there is none, the thread counts as idle, and ends. */
    private Batch next() {
        synchronized (works) {
            for (Step step : Step.values()) {
                List<Attempt> attempts = new ArrayList<>();
                while (allowed(step) && !line(step).isEmpty() && attempts.size() < MOST_TOGETHER) {
                    Work work = line(step).remove();
                    work.place = Place.UNDER_WAY;
                    attempts.add(new Attempt(work, work.wanted));
                }
                if (!attempts.isEmpty()) {
                    busy.merge(step, 1, Integer::sum);
                    return new Batch(step, attempts);
                }
            }
            idle++;
            return new Batch(Step.UPDATE, List.of());
        }
    }

    /** True if a thread may take this step now. Otherwise a thread that is busy with a similar step takes it up once it is done. */
    private boolean allowed(Step step) {
        return switch (step) {
            case UPDATE -> true;
            case READ -> busy(Step.READ) + busy(Step.CHECK) < THREADS - 1;
            case CHECK -> busy(Step.READ) + busy(Step.CHECK) < THREADS - 1 && busy(Step.CHECK) == 0;
        };
    }

    private void update(Batch batch) {
        List<PublishOutcome> outcomes;
        try {
            outcomes = provider.publish(batch.wanted(), limit);
        } catch (RuntimeException e) {
            fault(batch, e);
            return;
        }
        for (int i = 0; i < outcomes.size(); i++) {
            Attempt attempt = batch.attempts().get(i);
            PublishOutcome outcome = outcomes.get(i);
            synchronized (works) {
                attempt.work().newerEpoch = outcome.newerEpoch();
            }
            if (outcome.result() == PublishOutcome.Result.PUBLISHED) {
                published(attempt);
            } else {
                finish(
                        attempt,
                        Step.UPDATE,
                        new NamesStatus(attempt.wanted(), false, outcome.detail(), List.of()),
                        false,
                        outcome.result() != PublishOutcome.Result.NEWER_EPOCH);
            }
        }
    }

    private void published(Attempt attempt) {
        Work work = attempt.work();
        synchronized (works) {
            if (works.get(work.group) == work) {
                work.published = work.wanted.equals(attempt.wanted());
                put(work, work.published ? Step.READ : Step.UPDATE);
            }
        }
    }

    private void readBack(Batch batch) {
        List<List<ServerReading>> all;
        try {
            all = provider.readBack(batch.wanted(), limit);
        } catch (RuntimeException e) {
            fault(batch, e);
            return;
        }
        for (int i = 0; i < all.size(); i++) {
            Attempt attempt = batch.attempts().get(i);
            List<ServerReading> readings = all.get(i);
            boolean differs = readings.stream().anyMatch(r -> r.state() == ServerReading.State.DIFFERS);
            finish(attempt, batch.step(), read(attempt.wanted(), readings), !differs || !eighth(attempt.work()), true);
        }
    }

    private void fault(Batch batch, RuntimeException fault) {
        LOG.error(
                "names of {} group(s) can't be published or read back",
                batch.attempts().size(),
                fault);
        for (Attempt attempt : batch.attempts()) {
            String sentence = "a fault in the DNS provider: " + fault;
            finish(
                    attempt,
                    batch.step(),
                    new NamesStatus(attempt.wanted(), false, sentence, List.of()),
                    batch.step() != Step.UPDATE,
                    true);
        }
    }

    private boolean eighth(Work work) {
        synchronized (works) {
            return work.failures % READS_FOR_AN_UPDATE == READS_FOR_AN_UPDATE - 1;
        }
    }

    private void finish(Attempt attempt, Step step, NamesStatus status, boolean published, boolean goesOn) {
        Work work = attempt.work();
        boolean tell;
        synchronized (works) {
            if (works.get(work.group) != work) {
                return;
            }
            tell = !status.equals(work.status);
            note(work, status);
            work.place = Place.RESTS;
            if (!work.wanted.equals(attempt.wanted())) {
                put(work, Step.UPDATE);
            } else {
                work.published = published;
                if (status.served()) {
                    work.failures = 0;
                } else if (goesOn) {
                    work.failures++;
                    wait(work, retryMillis.applyAsLong(work.failures));
                }
            }
        }
        if (tell) {
            if (!status.served()) {
                LOG.warn(
                        "names of group {} at epoch {} aren't served everywhere: {}",
                        work.group,
                        status.wanted().epoch(),
                        status.detail());
            }
            try {
                listener.changed(status);
            } catch (RuntimeException e) {
                LOG.error("nobody was told how it stands with the names of group {}", work.group, e);
            }
        }
        if (step == Step.CHECK && status.served()) {
            checker.execute(() -> check(work, attempt.wanted()));
        }
    }

    /**
     * Asks the provider for warnings, after a regular read-back of served names. Runs on a thread of its own, since it must not delay a
     * switch's update.
     */
    private void check(Work work, WantedNames wanted) {
        synchronized (works) {
            if (works.get(work.group) != work || !work.wanted.equals(wanted)) {
                return;
            }
        }
        List<Problem> warnings;
        try {
            warnings = provider.warnings(wanted, limit);
        } catch (RuntimeException e) {
            LOG.error("the DNS of group {} can't be checked", work.group, e);
            warnings = List.of(DnsProvider.checkFailed(e.toString()));
        }
        synchronized (works) {
            if (!warnings.equals(work.warnings)) {
                warnings.forEach(warning -> LOG.warn("names of group {}: {}", work.group, warning));
            }
            work.warnings = warnings;
        }
    }

    private static String firstProblem(List<ServerReading> readings) {
        for (ServerReading reading : readings) {
            if (reading.state() != ServerReading.State.MATCHES) {
                return reading.server() + ": " + reading.detail();
            }
        }
        return "no authoritative server is configured";
    }

    /** Queues a check of all served names. Somebody may have changed the zone by hand, or a secondary may have fallen behind. */
    private void verifyAll() {
        synchronized (works) {
            for (Work work : works.values()) {
                if (work.place == Place.RESTS && work.status != null && work.status.served()) {
                    put(work, Step.CHECK);
                }
            }
        }
    }

    /** Ends the threads; the zone stays as it is. */
    @Override
    public void close() {
        timer.shutdownNow();
        workers.shutdownNow();
        checker.shutdownNow();
    }
}
