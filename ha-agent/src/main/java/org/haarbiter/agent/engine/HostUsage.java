package org.haarbiter.agent.engine;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/** Measures the resources that a server shares with the other processes on its host. Thread-safe. */
public final class HostUsage {
    private static final Path MEMINFO = Path.of("/proc/meminfo");
    private static final Pattern MEMORY = Pattern.compile("(?s)MemTotal: +(\\d+) kB.*MemAvailable: +(\\d+) kB");

    private HostUsage() {}

    /**
     * Adds the usage of a directory's file system as {@code df} counts it, unless it is unknown. Blocks if the disk
     * hangs.
     */
    public static void addDisk(List<ResourceUsage> usage, @Nullable Path directory) {
        if (directory == null) {
            return;
        }
        File file = directory.toFile();
        long used = file.getTotalSpace() - file.getFreeSpace();
        // Blocks that are reserved for root are not available to the server.
        long limit = used + file.getUsableSpace();
        if (used >= 0 && limit > 0) {
            usage.add(new ResourceUsage(ResourceUsage.Resource.DISK, used, limit));
        }
    }

    /** Adds the host's memory usage without reclaimable caches, unless the kernel does not report it. */
    public static void addMemory(List<ResourceUsage> usage) throws EngineException {
        Matcher matcher;
        try {
            matcher = MEMORY.matcher(Files.readString(MEMINFO));
        } catch (IOException e) {
            throw new EngineException("cannot read " + MEMINFO + ": " + ErrorText.of(e), e);
        }
        if (matcher.find()) {
            long total = Long.parseLong(matcher.group(1)) << 10;
            long available = Long.parseLong(matcher.group(2)) << 10;
            usage.add(new ResourceUsage(ResourceUsage.Resource.MEMORY, Math.max(0, total - available), total));
        }
    }

    /** Adds the connections, unless the server has not reported its limit, which is then {@link Long#MAX_VALUE}. */
    public static void addConnections(List<ResourceUsage> usage, long open, long limit) {
        if (limit > 0 && limit < Long.MAX_VALUE) {
            usage.add(new ResourceUsage(ResourceUsage.Resource.CONNECTIONS, Math.max(0, open), limit));
        }
    }
}
