package org.haarbiter.testkit.chaos;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.DaemonSetup.Daemon;
import org.haarbiter.testkit.cluster.ProcessStats;

/**
 * The samples of each {@link Resource} of one master or agent. They are appended to {@code NAME.csv} at once, and the
 * largest classes of the heap to {@code NAME-heap.txt}. Not thread-safe.
 */
final class ResourceSamples {
    private static final Pattern HEAP_TOTAL = Pattern.compile("(?m)^Total +\\d+ +(\\d+)");
    private static final int HISTOGRAM_LINES = 300;

    /** A file counts as whole blocks, so that empty ones add up too. */
    private static final int BLOCK_KB = 4;

    private final Daemon daemon;
    private final Path output;
    private final List<Map<Resource, Long>> samples = new ArrayList<>();
    private long firstPid;
    private boolean restarted;
    private long loggedBytes;

    ResourceSamples(Daemon daemon, Path output) {
        this.daemon = daemon;
        this.output = output;
    }

    /**
     * The JVM options that {@link #take} needs. Without the dead ratio, a full collection leaves no garbage that would
     * count as live.
     */
    static String javaOptions(Daemon daemon) {
        return "-XX:-DisableAttachMechanism -XX:+StartAttachListener -XX:MarkSweepDeadRatio=0 -Djava.io.tmpdir="
                + daemon.directory().toAbsolutePath();
    }

    Daemon daemon() {
        return daemon;
    }

    /** An agent's saved transactions. */
    List<File> errantFiles() {
        return children(ErrantDirectory.in(daemon.directory().resolve("state")).toFile());
    }

    /** Takes a sample, which stops the process for a full garbage collection. */
    void take(long pid, long elapsedSeconds) throws IOException, InterruptedException {
        firstPid = firstPid == 0 ? pid : firstPid;
        restarted |= pid != firstPid;
        Map<Resource, Long> sample = new EnumMap<>(Resource.class);
        Stream.of(Resource.values()).forEach(resource -> sample.put(resource, 0L));
        sample.put(Resource.THREADS, ProcessStats.threads(pid));
        sample.put(Resource.DESCRIPTORS, (long)
                children(new File("/proc/" + pid + "/fd")).size());
        sample.put(Resource.HEAP_KB, liveHeapBytes(pid, elapsedSeconds) >> 10);
        sample.put(Resource.RSS_KB, ProcessStats.residentMegabytes(pid) << 10);
        measureFiles(sample);
        if (samples.isEmpty()) {
            append(".csv", "seconds," + join(Stream.of(Resource.values()).map(ScheduledFault::label)));
        }
        append(".csv", elapsedSeconds + "," + join(sample.values().stream().map(String::valueOf)));
        samples.add(sample);
    }

    private long liveHeapBytes(long pid, long elapsedSeconds) throws IOException, InterruptedException {
        CommandOutput histogram = CommandOutput.run(new ProcessBuilder(
                "timeout",
                "60",
                Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(),
                "-J-XX:TieredStopAtLevel=1",
                "-J-XX:+UseSerialGC",
                Long.toString(pid),
                "GC.class_histogram"));
        Matcher total = HEAP_TOTAL.matcher(histogram.out());
        if (!total.find()) {
            throw new IOException("jcmd cannot read the heap of " + daemon.name() + ": " + histogram.combined());
        }
        append(
                "-heap.txt",
                "after " + elapsedSeconds + " s, pid "
                        + histogram.out().lines().limit(HISTOGRAM_LINES).collect(Collectors.joining("\n")));
        return Long.parseLong(total.group(1));
    }

    private void measureFiles(Map<Resource, Long> sample) {
        for (File entry : children(daemon.directory().toFile())) {
            String name = entry.getName();
            if (name.equals("log")) {
                long bytes = entry.length();
                sample.put(Resource.NEW_LOG_KB, (bytes - loggedBytes) >> 10);
                loggedBytes = bytes;
            } else if (!name.matches("hooks\\.log|(raft|state)\\.(disk|backup)")) {
                sample.merge(resourceOf(name), kilobytes(entry), Long::sum);
            }
        }
        sample.put(Resource.ERRANT_FILES, (long) errantFiles().size());
    }

    private static Resource resourceOf(String fileName) {
        return switch (fileName) {
            case "raft", "state" -> Resource.STATE_KB;
            case "raft-backups" -> Resource.BACKUPS_KB;
            default -> fileName.startsWith("audit.jsonl") ? Resource.AUDIT_KB : Resource.OTHER_FILES_KB;
        };
    }

    private long kilobytes(File file) {
        if (!file.isDirectory()) {
            return (file.length() / 1_024 / BLOCK_KB + 1) * BLOCK_KB;
        }
        return file.toPath().equals(ErrantDirectory.in(daemon.directory().resolve("state")))
                ? 0
                : BLOCK_KB + children(file).stream().mapToLong(this::kilobytes).sum();
    }

    /** Unlike Files, File tolerates entries that vanish meanwhile. */
    private static List<File> children(File directory) {
        return List.of(Objects.requireNonNullElse(directory.listFiles(), new File[0]));
    }

    private static String join(Stream<String> fields) {
        return fields.collect(Collectors.joining(","));
    }

    private void append(String suffix, String line) throws IOException {
        Files.writeString(
                Files.createDirectories(output).resolve(daemon.name() + suffix),
                line + "\n",
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
    }

    int size() {
        return samples.size();
    }

    /** True if the samples are not all of one process, and so could hide a leak. */
    boolean wasRestarted() {
        return restarted;
    }

    private List<Long> series(Resource resource) {
        return samples.stream()
                .map(sample -> Objects.requireNonNull(sample.get(resource)))
                .toList();
    }

    /** The resources that do not level off. */
    List<Resource> leaks() {
        return Stream.of(Resource.values())
                .filter(resource -> !resource.levelsOff(series(resource), daemon.master()))
                .toList();
    }

    /** The last value and the rise, for the table; empty if the process has never used the resource. */
    String describe(Resource resource) {
        List<Long> series = series(resource);
        return series.stream().allMatch(value -> value == 0)
                ? ""
                : String.format(Locale.ROOT, "%d (%+d)", series.getLast(), Resource.rise(series));
    }
}
