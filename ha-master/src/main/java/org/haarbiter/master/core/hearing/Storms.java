package org.haarbiter.master.core.hearing;

/**
 * The limits that a leader observes when many groups lose their primaries at once.
 *
 * @param doubtGroups the number of primaries silent at once that, with {@code doubtPercent}, makes the leader ask other masters
 *     first
 * @param doubtPercent the share of all groups that those primaries must reach, in percent
 * @param doubtMillis the longest wait for a master in another site to confirm a silence, before the leader acts on it
 * @param atOnce how many groups switch automatically at the same time
 * @param atOncePerSite that limit for groups whose primaries were in one site, so that one site's storm leaves turns to the others
 */
public record Storms(int doubtGroups, int doubtPercent, int doubtMillis, int atOnce, int atOncePerSite) {

    /** A switch gives up its turn after this many silences: it is waiting for something, and other switches needn't. */
    static final int TURN_SILENCES = 10;

    /** The default limits for this silence. */
    public static Storms usual(int silenceMillis) {
        return new Storms(3, 10, 10 * silenceMillis, 128, 64);
    }
}
