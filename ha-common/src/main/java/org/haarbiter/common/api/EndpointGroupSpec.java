package org.haarbiter.common.api;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a group of endpoints, as {@code set-endpoints} names them and {@code GET /v1/endpoints/NAME} shows them.
 *
 * @param ttlSeconds how long resolvers may keep the name, 0 to 86400
 * @param mode {@code all}: the name holds every served endpoint; {@code first}: only the served endpoints with the lowest order
 * @param minHealthy with fewer healthy endpoints than this, none is taken out; 0 to the number of endpoints
 * @param check how the masters probe each endpoint
 * @param loads the peak traffic of each region's clients, in the unit of the capacities; the empty name stands for clients
 *     of no region
 * @param endpoints by name, 1 to 64
 */
@AllFieldsRequired
public record EndpointGroupSpec(
        int ttlSeconds,
        String mode,
        int minHealthy,
        Check check,
        SortedMap<String, Long> loads,
        SortedMap<String, Endpoint> endpoints) {

    /** Copies the collections. */
    public EndpointGroupSpec {
        loads = Collections.unmodifiableSortedMap(new TreeMap<>(loads));
        endpoints = Collections.unmodifiableSortedMap(new TreeMap<>(endpoints));
    }

    /**
     * How the masters probe an endpoint.
     *
     * @param kind {@code tcp}, {@code http}, {@code https} or {@code tls}
     * @param port 1 to 65535
     * @param path with HTTP and HTTPS, the path that is requested; empty otherwise
     * @param host the Host header and the name that a TLS server is asked for; empty for the address
     * @param expectedStatus with HTTP and HTTPS, 100 to 599; 0 for any from 200 to 399
     * @param expectedBody with HTTP and HTTPS, a text that the first 64 kB of the answer must contain; empty for anything
     * @param verifyCertificate with HTTPS and TLS, whether the certificate must be of an authority that the masters trust, and for {@code host}
     * @param intervalMillis 200 to 3600000
     * @param timeoutMillis the time limit of the whole check, 50 to the interval
     * @param rise the number of successes in a row that make the endpoint healthy, 1 to 100
     * @param fall the number of failures in a row that make the endpoint unhealthy, 1 to 100
     */
    @AllFieldsRequired
    public record Check(
            String kind,
            int port,
            String path,
            String host,
            int expectedStatus,
            String expectedBody,
            boolean verifyCertificate,
            int intervalMillis,
            int timeoutMillis,
            int rise,
            int fall) {}

    /**
     * One endpoint.
     *
     * @param address a literal IPv4 or IPv6 address
     * @param site its data centre; empty if none is given
     * @param weight its share of the traffic relative to other endpoints, 1 to 1000
     * @param order with {@code first}, the lower the better; 0 to 1000
     * @param capacity the load that it can bear, 0 to 1000000000; 0 if none is given
     */
    @AllFieldsRequired
    public record Endpoint(String address, String site, int weight, int order, long capacity) {
        /** Returns the address in the form in which addresses are compared; null if it is not an IP address. Does no DNS lookup. */
        public @Nullable String canonicalAddress() {
            InetAddress parsed =
                    address.indexOf('%') >= 0 ? null : NetUtil.createInetAddressFromIpAddressString(address);
            return parsed == null ? null : NetUtil.toAddressString(parsed);
        }
    }
}
