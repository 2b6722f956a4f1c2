package org.haarbiter.common.model;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of one master.
 *
 * @param raft the address for the other masters
 * @param agents the address for agents
 * @param admin the address for {@code hactl} and Prometheus
 * @param site the master's site; empty if unset
 * @param sentinel the address for Redis Sentinel clients; null if the master has no Sentinel listener
 * @param join the address for joining and certificate renewal; null if the master issues no certificates
 */
public record MasterAddresses(
        HostPort raft,
        HostPort agents,
        HostPort admin,
        String site,
        @Nullable HostPort sentinel,
        @Nullable HostPort join) {

    /**
     * Parses {@code HOST:PORT} addresses. The last three values may be empty.
     *
     * @throws IllegalArgumentException with the invalid value
     */
    public static MasterAddresses parse(
            String raft, String agents, String admin, String site, String sentinel, String join) {
        if (!site.isEmpty() && !NameSyntax.NAME.matcher(site).matches()) {
            throw new IllegalArgumentException("site: '" + site + "' (must be " + NameSyntax.NAME_EXPECTED + ")");
        }
        return new MasterAddresses(
                HostPort.parse(raft),
                HostPort.parse(agents),
                HostPort.parse(admin),
                site,
                sentinel.isEmpty() ? null : HostPort.parse(sentinel),
                join.isEmpty() ? null : HostPort.parse(join));
    }

    /** Every address on which the master listens. */
    public List<HostPort> all() {
        return Stream.of(raft, agents, admin, sentinel, join)
                .filter(Objects::nonNull)
                .toList();
    }

    /** The distinct hosts of all addresses. */
    public List<String> hosts() {
        return all().stream().map(HostPort::host).distinct().toList();
    }
}
