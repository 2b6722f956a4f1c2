package org.haarbiter.agent.engine.inspect;

/** Measures the round trip to a server. */
public final class RoundTripTimer {
    private static final int SAMPLES = 30;

    /** A request that takes the server no time, and the wait for its response. */
    @FunctionalInterface
    public interface Ping<E extends Exception> {
        void run() throws E;
    }

    private RoundTripTimer() {}

    /** The fastest of several round trips, in microseconds. The others also include waiting for a CPU at either end. */
    public static <E extends Exception> long minMicros(Ping<E> ping) throws E {
        return minMicros(SAMPLES, ping);
    }

    /** The fastest of this many round trips, at least one, in microseconds. */
    public static <E extends Exception> long minMicros(int samples, Ping<E> ping) throws E {
        long nanos = Long.MAX_VALUE;
        for (int i = 0; i < samples; i++) {
            long start = System.nanoTime();
            ping.run();
            nanos = Math.min(nanos, System.nanoTime() - start);
        }
        return nanos / 1_000;
    }
}
