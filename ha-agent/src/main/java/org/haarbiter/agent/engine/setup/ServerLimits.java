package org.haarbiter.agent.engine.setup;

import org.haarbiter.settings.Section;
import org.haarbiter.settings.Timing;

/**
 * How long an agent is patient with a server and its disk.
 *
 * @param hungMillis the server counts as hung when it has answered nothing for so long, at least 100 ms
 * @param busyMillis the same for a server that gets processor time meanwhile, at least 100 ms
 * @param diskMillis the disk counts as hung when a 4 KiB write has taken so long, at least 100 ms
 * @param watchMillis how often the process is checked, 1 to 1000 ms
 */
public record ServerLimits(int hungMillis, int busyMillis, int diskMillis, int watchMillis) {
    /** A script or a KEYS of some seconds is a nuisance, and a switch because of it another. */
    private static final int USUAL_BUSY_MILLIS = 10_000;

    /** Checks the numbers; throws {@link IllegalArgumentException} with the offending value. */
    public ServerLimits {
        atLeast("hung-millis", hungMillis, 100);
        atLeast("busy-millis", busyMillis, 100);
        atLeast("disk-millis", diskMillis, 100);
        atLeast("watch-millis", watchMillis, 1);
    }

    /** Reads {@code busy-millis} and {@code disk-millis}. The timing gives the rest. */
    public static ServerLimits read(Section section, Timing timing) {
        int hung = Math.max(100, timing.hungMillis());
        return new ServerLimits(
                hung,
                section.intAt("busy-millis", Math.max(USUAL_BUSY_MILLIS, 4 * timing.hungMillis()), 100, 600_000),
                section.intAt("disk-millis", 4 * hung, 100, 600_000),
                timing.watchMillis());
    }

    /**
     * Checks one number.
     *
     * @throws IllegalArgumentException with the setting's name and value if the value is less than the least
     */
    public static void atLeast(String name, int value, int least) {
        if (value < least) {
            throw new IllegalArgumentException(name + ": " + value + " (must be at least " + least + ")");
        }
    }
}
