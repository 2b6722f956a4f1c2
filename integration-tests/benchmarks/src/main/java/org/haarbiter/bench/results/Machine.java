package org.haarbiter.bench.results;

import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.haarbiter.testkit.FlushDelay;

/** Describes this machine, and measures how busy it is. */
final class Machine {
    /** A machine that uses more CPU time than this between two benchmarks, in cores, is busy. */
    static final double QUIET_CORES = 0.2;

    private Machine() {}

    /** Runs with different descriptions are never combined. */
    static String describe() throws IOException {
        BigDecimal flushMillis = FlushDelay.CONFIGURED.millis();
        return "%d cores (%s), Linux %s, Java %s"
                        .formatted(
                                Runtime.getRuntime().availableProcessors(),
                                Files.readAllLines(Path.of("/proc/cpuinfo")).stream()
                                        .filter(line -> line.startsWith("model name"))
                                        .map(line -> line.replaceFirst(".*: ", ""))
                                        .findFirst()
                                        .orElse(System.getProperty("os.arch")),
                                System.getProperty("os.version").replaceFirst("-.*", ""),
                                System.getProperty("java.version"))
                + (flushMillis.signum() == 0 ? "" : ", " + flushMillis + " ms added to each flush");
    }

    /**
     * Returns the cores in use during the first quiet second, or else during the last one of the wait. The load average
     * cannot tell this, because it remembers the previous benchmark for minutes.
     */
    static double awaitQuiet(Duration timeout) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (true) {
            long ticks = busyTicks();
            TimeUnit.SECONDS.sleep(1);
            // A tick is a hundredth of a second.
            double cores = (double) (busyTicks() - ticks) / 100;
            if (cores <= QUIET_CORES || System.nanoTime() - deadline >= 0) {
                return cores;
            }
        }
    }

    /** The time of all CPUs in user, nice, system, irq, softirq and steal. */
    private static long busyTicks() throws IOException {
        String[] fields = Files.readAllLines(Path.of("/proc/stat")).get(0).split(" +", -1);
        return IntStream.of(1, 2, 3, 6, 7, 8)
                .mapToLong(column -> Long.parseLong(fields[column]))
                .sum();
    }
}
