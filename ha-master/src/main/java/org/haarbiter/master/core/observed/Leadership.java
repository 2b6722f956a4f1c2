package org.haarbiter.master.core.observed;

/**
 * The times since which a master leads and listens. They determine which silences count.
 *
 * @param term the term in which the master leads
 * @param leaderSinceNanos since when the master leads
 * @param listeningSinceNanos since when the master has listened without a pause of its own; silence counts from here
 */
public record Leadership(long term, long leaderSinceNanos, long listeningSinceNanos) {}
