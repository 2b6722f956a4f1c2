package org.haarbiter.agent.engine.redis;

import java.nio.file.Path;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Warns of a primary that could not rejoin after a failover, because {@link RdbExporter} would lack the space for its
 * snapshot. The memory in use stands for the snapshot's size, which is usually smaller. One thread updates; any thread
 * may read.
 */
final class ExportSpaceCheck {
    /** A warning ends only with this much space to spare, or it would flap with the size of the data. */
    private static final double HYSTERESIS = 1.25;

    private volatile @Nullable Problem problem;

    /**
     * Compares the server's data with the free space.
     *
     * @param sameDisk true if the server's directory and the agent's are on one file system
     */
    void update(ServerInfo info, Path serverDirectory, long serverFreeBytes, ErrantDirectory errant, boolean sameDisk) {
        long bytes = (long) (info.memory().usedBytes() * (problem == null ? 1 : HYSTERESIS));
        if (!info.primary() || RdbExporter.hasSpace(bytes, serverFreeBytes, errant, sameDisk)) {
            problem = null;
        } else if (!info.persistence().saving() && !info.persistence().aofRewriting()) {
            // Otherwise a temporary file takes some of the space.
            problem = Problem.warning(
                    ProblemCode.REDIS_SNAPSHOT_SPACE_LOW,
                    "After a failover this server may be unable to rejoin, because the snapshot that saves its"
                            + " unreplicated writes may not fit on the disk.",
                    "Keep three times its used_memory free in " + serverDirectory + ".");
        }
    }

    @Nullable
    Problem problem() {
        return problem;
    }
}
