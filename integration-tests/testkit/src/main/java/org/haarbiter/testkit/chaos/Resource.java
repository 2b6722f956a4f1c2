package org.haarbiter.testkit.chaos;

import java.util.Collections;
import java.util.List;

/**
 * What the endurance test measures of a master or an agent, and by how much it may rise. The tolerances cover compiled
 * code, and the GTID sets that each crash of a primary makes longer. The documentation repeats them.
 */
enum Resource {
    /** The live objects after a full garbage collection. */
    HEAP_KB(2_048, 512),
    RSS_KB(16_384, 8_192),
    THREADS(6, 3),
    DESCRIPTORS(3, 3),
    /** The Raft log and its snapshots, or an agent's state directory without its saved transactions. */
    STATE_KB(5_120, 16),
    BACKUPS_KB(512, 0),
    AUDIT_KB(256, 0),
    /** Not their size, because a Redis snapshot grows with the test's data. */
    ERRANT_FILES(0, 2),
    /** The rest of the process's directory, which includes its temporary files. */
    OTHER_FILES_KB(16, 16),
    /** The output since the previous sample. The journal limits the total. */
    NEW_LOG_KB(16, 16);

    private final long masterTolerance;
    private final long agentTolerance;

    Resource(long masterTolerance, long agentTolerance) {
        this.masterTolerance = masterTolerance;
        this.agentTolerance = agentTolerance;
    }

    /** True if the {@link #rise} of these samples is within the tolerance. */
    boolean levelsOff(List<Long> samples, boolean master) {
        return rise(samples) <= (master ? masterTolerance : agentTolerance);
    }

    /**
     * By how much both the lowest and the highest value have risen from the second third of the samples to the last.
     * The first third is the warm-up. A leak raises both. A single step, a spike, or a sawtooth that drops in either
     * third leaves at least one unchanged.
     *
     * @return 0 for fewer than three samples
     */
    static long rise(List<Long> samples) {
        int third = samples.size() / 3;
        if (third == 0) {
            return 0;
        }
        List<Long> earlier = samples.subList(samples.size() - 2 * third, samples.size() - third);
        List<Long> later = samples.subList(samples.size() - third, samples.size());
        return Math.min(
                Collections.min(later) - Collections.min(earlier), Collections.max(later) - Collections.max(earlier));
    }
}
