package org.haarbiter.master.core.hearing;

/**
 * The wait between two automatic failovers of a group. Each further failover in a row doubles the wait.
 *
 * @param firstMillis the wait after the first failover; 0 for no wait at all
 * @param mostMillis the longest wait
 * @param forgetMillis a failover this long after the previous one begins a new row
 */
public record Blocking(int firstMillis, int mostMillis, int forgetMillis) {

    /** The default waits. */
    public static final Blocking USUAL = new Blocking(10_000, 3_600_000, 3_600_000);

    /** Never waits. */
    public static final Blocking NONE = new Blocking(0, 0, 0);

    /** The wait after this many failovers in a row. */
    long millis(int inARow) {
        return inARow == 0 || firstMillis == 0
                ? 0
                : Math.min(mostMillis, (long) firstMillis << Math.min(30, inARow - 1));
    }
}
