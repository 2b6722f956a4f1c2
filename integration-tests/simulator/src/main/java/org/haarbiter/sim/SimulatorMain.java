package org.haarbiter.sim;

import java.io.PrintStream;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** Runs seeds from the command line: {@code --seeds N [--from S] [--step N]}, or {@code --seed S [--verbose]}. {@code --groups N} runs mass failures. */
public final class SimulatorMain {
    private static final int MAX_DETAILED_FAILURES = 5;

    /** The number of seeds between two progress reports of a long run. */
    private static final int PROGRESS_INTERVAL = 5_000;

    private static final int MAX_GROUPS = 5_000;

    private SimulatorMain() {}

    /** Exits with 1 if a seed failed, and with 2 if the arguments are wrong. */
    public static void main(String[] arguments) throws InterruptedException {
        long from = 1;
        long seeds = 2_000;
        long step = 1;
        int groups = 0;
        boolean singleSeed = false;
        boolean verbose = false;
        for (int i = 0; i < arguments.length; i++) {
            String option = arguments[i];
            if (option.equals("--verbose")) {
                verbose = true;
            } else if (i + 1 < arguments.length && arguments[i + 1].matches("\\d{1,18}")) {
                long value = Long.parseLong(arguments[++i]);
                switch (option) {
                    case "--seeds" -> seeds = value;
                    case "--groups" -> groups = (int) Math.min(value, MAX_GROUPS + 1);
                    case "--from" -> from = value;
                    case "--step" -> step = value;
                    case "--seed" -> {
                        from = value;
                        seeds = 1;
                        singleSeed = true;
                    }
                    default -> usage(option);
                }
            } else {
                usage(option);
            }
        }
        if (groups > MAX_GROUPS) {
            usage("--groups above " + MAX_GROUPS);
        }
        if (step == 0) {
            usage("--step 0");
        }
        if (singleSeed) {
            Simulation.Result result = Simulation.run(from, groups, verbose);
            report(result, groups, System.out);
            System.exit(result.invariant() == null ? 0 : 1);
        }
        System.exit(runSeeds(from, step, seeds, groups, System.out) ? 0 : 1);
    }

    private static void usage(String option) {
        System.err.println("'" + option
                + "' is not a valid option (--seeds N, --from N, --step N, --seed N, --groups N, --verbose)");
        System.exit(2);
    }

    /** Runs the seeds {@code from}, {@code from + step} and so on, on all cores. Returns true if all of them passed. */
    static boolean runSeeds(long from, long step, long seeds, int groups, PrintStream out) throws InterruptedException {
        long startNanos = System.nanoTime();
        AtomicLong next = new AtomicLong();
        AtomicInteger failures = new AtomicInteger();
        TreeMap<String, Long> counts = new TreeMap<>();
        Thread[] threads = new Thread[Runtime.getRuntime().availableProcessors()];
        for (int i = 0; i < threads.length; i++) {
            threads[i] = new Thread(
                    () -> {
                        for (long index = next.getAndIncrement(); index < seeds; index = next.getAndIncrement()) {
                            long seed = from + index * step;
                            Simulation.Result result = Simulation.run(seed, groups, false);
                            synchronized (counts) {
                                result.counts().forEach((name, count) -> counts.merge(name, count, Long::sum));
                                if (result.invariant() != null) {
                                    if (failures.incrementAndGet() <= MAX_DETAILED_FAILURES) {
                                        report(result, groups, out);
                                    } else {
                                        out.println("---- seed " + seed + " failed: " + result.invariant());
                                    }
                                }
                                if (index > 0 && index % PROGRESS_INTERVAL == 0) {
                                    out.println(index + " of " + seeds + " seeds, " + failures + " failed");
                                }
                            }
                        }
                    },
                    "simulate-" + i);
            threads[i].setUncaughtExceptionHandler((thread, error) -> {
                failures.incrementAndGet();
                error.printStackTrace(out);
            });
            threads[i].start();
        }
        for (Thread thread : threads) {
            thread.join();
        }
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        synchronized (counts) {
            counts.forEach((name, count) -> out.printf("%-40s %12d%n", name, count));
        }
        out.printf("%d seeds in %.1f s (%.0f seeds/s), %d failed%n", seeds, seconds, seeds / seconds, failures.get());
        return failures.get() == 0;
    }

    private static void report(Simulation.Result result, int groups, PrintStream out) {
        if (result.invariant() == null) {
            result.recentEvents().forEach(out::println);
            out.println("seed " + result.seed() + " passed");
            return;
        }
        out.println("---- seed " + result.seed() + " failed: " + result.message());
        result.recentEvents().forEach(out::println);
        out.println("reproduce with: scripts/bench.sh simulate --seed " + result.seed()
                + (groups > 0 ? " --groups " + groups : "") + " --verbose");
    }
}
