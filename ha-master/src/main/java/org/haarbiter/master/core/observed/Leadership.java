package org.haarbiter.master.core.observed;

/**
 * The start times of a master's leadership and listening. Heartbeat timeouts are measured from them.
 *
 * @param term the term in which the master leads
 * @param leaderSinceNanos when the master became the leader
 * @param listeningSinceNanos since when the master has been receiving heartbeats without a process pause
 */
public record Leadership(long term, long leaderSinceNanos, long listeningSinceNanos) {}
