package org.haarbiter.common.transport;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.slf4j.LoggerFactory;

/**
 * The last known addresses of members' host names, for callers that must not wait for a resolver. A failed lookup keeps
 * them. Lookups run in the background, at most one per name. Shared by the whole process, and thread-safe.
 */
public final class AddressCache {
    private static final Map<String, List<InetAddress>> ADDRESSES = new ConcurrentHashMap<>();
    private static final Map<String, CompletableFuture<Void>> LOOKUPS = new ConcurrentHashMap<>();
    private static final ExecutorService THREADS = Executors.newCachedThreadPool(DaemonThreads.factory("resolver"));

    private AddressCache() {}

    /** The last known addresses; empty if there are none. Does not block. */
    public static List<InetAddress> lastKnown(String host) {
        return ADDRESSES.getOrDefault(host, List.of());
    }

    /** Replaces the last known addresses. */
    public static void put(String host, List<InetAddress> addresses) {
        ADDRESSES.put(host, List.copyOf(addresses));
    }

    /** Starts a lookup, unless one is running. Does not block. */
    public static void refresh(String host) {
        var _ = lookUp(host);
    }

    /**
     * The last known addresses, at least one. Waits for a lookup only if there are none.
     *
     * @throws UnknownHostException if that lookup fails or exceeds the timeout; the message is for operators
     */
    public static List<InetAddress> get(HostPort address, long timeoutNanos) throws UnknownHostException {
        String host = address.host();
        if (address.numeric()) {
            return List.of(InetAddress.getByName(host));
        }
        if (lastKnown(host).isEmpty()) {
            lookUp(host)
                    .copy()
                    .completeOnTimeout(null, timeoutNanos, TimeUnit.NANOSECONDS)
                    .join();
        }
        List<InetAddress> addresses = lastKnown(host);
        if (addresses.isEmpty()) {
            throw new UnknownHostException("the name " + host
                    + " cannot be resolved, or the resolver has not answered yet; check the name and DNS");
        }
        return addresses;
    }

    private static CompletableFuture<Void> lookUp(String host) {
        return LOOKUPS.compute(
                host,
                (name, last) -> last != null && !last.isDone()
                        ? last
                        : CompletableFuture.runAsync(() -> resolve(name), THREADS));
    }

    private static void resolve(String host) {
        try {
            put(host, List.of(InetAddress.getAllByName(host)));
        } catch (UnknownHostException e) {
            LoggerFactory.getLogger(AddressCache.class).debug("cannot resolve {}", host, e);
        }
    }
}
