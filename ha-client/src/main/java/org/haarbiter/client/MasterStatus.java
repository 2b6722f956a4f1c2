package org.haarbiter.client;

import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * What the master at one address has said about itself. Written by its link's thread, readable by any. Times are values
 * of {@link System#nanoTime}.
 */
final class MasterStatus {
    /** Bridges the election of a leader. A master that is cut off for longer may have missed a failover. */
    static final long CONFIRMATION_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** How long a first decision waits for an address that has neither responded nor failed. */
    private static final long STARTING_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final long DISTRUST_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** A master's description of itself. Immutable. */
    static final class Identity {
        /** Empty if the master has not named it. */
        final String cluster;

        /** The same for all addresses of one master. */
        final String name;

        /** The addresses of the cluster's voting masters, by name; empty if the master has not listed them. */
        final Map<String, Endpoint> roster;

        Identity(String cluster, String name, Map<String, Endpoint> roster) {
            this.cluster = cluster;
            this.name = name;
            this.roster = Map.copyOf(roster);
        }
    }

    final Endpoint address;

    /** True if the link accepts only a master of the cluster that {@code haCluster} names. */
    final boolean authenticated;

    private final long createdNanos;
    private volatile @Nullable Identity identity;
    private volatile boolean connected;
    private volatile boolean hadQuorum;
    private volatile long confirmedNanos;
    private volatile boolean member;
    private volatile long distrustedUntilNanos;
    private volatile @Nullable String failure;

    MasterStatus(Endpoint address, boolean authenticated, long nowNanos) {
        this.address = address;
        this.authenticated = authenticated;
        this.createdNanos = nowNanos;
        this.distrustedUntilNanos = nowNanos;
    }

    void onIdentity(Identity stated) {
        identity = stated;
        connected = true;
        failure = null;
    }

    void onQuorum(long nowNanos) {
        confirmedNanos = nowNanos;
        hadQuorum = true;
    }

    void onDisconnected(String reason) {
        hadQuorum = false;
        connected = false;
        member = false;
        failure = reason;
    }

    /** The last identity at this address, also after a disconnection; null if no master has responded there. */
    @Nullable
    Identity identity() {
        return identity;
    }

    /** The master's name, or else its address. */
    String name() {
        Identity known = identity;
        return known == null ? address.toString() : known.name;
    }

    /** True if the master has responded on the current connection. */
    boolean isConnected() {
        return connected;
    }

    /** Why the last attempt to reach the master has failed; null if it has not. */
    @Nullable
    String failure() {
        return failure;
    }

    boolean isStarting(long nowNanos) {
        return identity == null && failure == null && nowNanos - createdNanos < STARTING_NANOS;
    }

    /** True if the master has been part of a quorum at any time of the current connection. */
    boolean hadQuorum() {
        return hadQuorum;
    }

    /** True if the master has recently been part of a quorum, so that its routes are current. */
    boolean isConfirmed(long nowNanos) {
        return hadQuorum && nowNanos - confirmedNanos < CONFIRMATION_NANOS;
    }

    /** True if the master has been part of a quorum after this time. */
    boolean isConfirmedAfter(long nanos) {
        return hadQuorum && confirmedNanos - nanos > 0;
    }

    /** Records that no other master has repeated a change from this address. Any thread. */
    void distrust(long nowNanos) {
        distrustedUntilNanos = nowNanos + DISTRUST_NANOS;
    }

    /** True if the changes from this address need a majority. */
    boolean isDistrusted(long nowNanos) {
        return nowNanos - distrustedUntilNanos < 0;
    }

    /** True if {@link MasterDirectory} counts the master among those of the application's cluster. */
    boolean isMember() {
        return member;
    }

    void setMember(boolean counted) {
        member = counted;
    }
}
