package org.haarbiter.common.api;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The settings of an endpoint group, as given to {@code set-endpoints} and returned by {@code
 * GET /v1/endpoints/{name}}.
 *
 * @param ttlSeconds the TTL, 0 to 86400
 * @param mode {@code all}: the name resolves to every endpoint in service; {@code first}: only to those with the lowest
 *     order
 * @param minHealthy if fewer endpoints are healthy, none is removed; 0 to the number of endpoints
 * @param check how the masters probe each endpoint
 * @param loads the peak traffic per client region, in the unit of the capacities; the empty key is for clients without
 *     a region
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

    public EndpointGroupSpec {
        loads = Collections.unmodifiableSortedMap(new TreeMap<>(loads));
        endpoints = Collections.unmodifiableSortedMap(new TreeMap<>(endpoints));
    }

    /**
     * How the masters probe an endpoint.
     *
     * @param kind {@code tcp}, {@code http}, {@code https} or {@code tls}; or a protocol check: {@code zookeeper},
     *     {@code kafka}, {@code kafka-controller}, {@code rocketmq-nameserver}, {@code rocketmq-broker},
     *     {@code rocketmq-controller} or {@code grpc}
     * @param port 1 to 65535
     * @param path for HTTP and HTTPS, the request path; otherwise empty
     * @param host the Host header and TLS server name; empty to use the address
     * @param expectedStatus for HTTP and HTTPS, 100 to 599; 0 for any from 200 to 399
     * @param expectedBody for HTTP and HTTPS, a string that must occur in the first 64 kB of the response; empty for
     *     any
     * @param service for gRPC, the service whose health is requested; empty for the whole server
     * @param tls for protocol checks, whether to connect with TLS
     * @param verifyCertificate for checks that use TLS, whether the certificate must be issued for {@code host} by a CA
     *     that the masters trust
     * @param intervalMillis 200 to 3600000
     * @param timeoutMillis the timeout of the whole check, 50 to the interval
     * @param rise the consecutive successes that mark the endpoint healthy, 1 to 100
     * @param fall the consecutive failures that mark the endpoint unhealthy, 1 to 100
     */
    @AllFieldsRequired
    public record Check(
            String kind,
            int port,
            String path,
            String host,
            int expectedStatus,
            String expectedBody,
            String service,
            boolean tls,
            boolean verifyCertificate,
            int intervalMillis,
            int timeoutMillis,
            int rise,
            int fall) {}

    /**
     * One endpoint.
     *
     * @param address a literal IPv4 or IPv6 address
     * @param site its site; empty if not given
     * @param weight its share of the traffic relative to other endpoints, 1 to 1000
     * @param order in mode {@code first}, lower is preferred; 0 to 1000
     * @param capacity its maximum load, 0 to 1000000000; 0 if not given
     */
    @AllFieldsRequired
    public record Endpoint(String address, String site, int weight, int order, long capacity) {
        /**
         * Returns the canonical form of the address, for comparison; null if it is not an IP address. Does no DNS
         * lookup.
         */
        public @Nullable String canonicalAddress() {
            InetAddress parsed =
                    address.indexOf('%') >= 0 ? null : NetUtil.createInetAddressFromIpAddressString(address);
            return parsed == null ? null : NetUtil.toAddressString(parsed);
        }
    }
}
