package org.haarbiter.dns.server;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.client.AuthoritativeServers;
import org.xbill.DNS.Name;
import org.xbill.DNS.TextParseException;

/**
 * The provider for a zone served by the embedded DNS server. Committing a log entry publishes the records, so there is
 * nothing to send. The read-back covers every master. Thread-safe.
 */
public final class EmbeddedDnsProvider implements DnsProvider {
    private static final int EPOCH_TTL_SECONDS = 1;

    private final String zone;
    private final List<HostPort> servers;
    private final AuthoritativeServers authoritative;

    /**
     * Creates the provider without sending any query.
     *
     * @param zone such as {@code db.example.}
     * @param servers the address of every authoritative server of the zone
     * @throws IllegalArgumentException if the zone is not a valid domain name
     */
    public EmbeddedDnsProvider(String zone, List<HostPort> servers) {
        this.zone = zone;
        this.servers = List.copyOf(servers);
        try {
            this.authoritative =
                    new AuthoritativeServers(Name.fromString(zone, Name.root), this.servers, EPOCH_TTL_SECONDS);
        } catch (TextParseException e) {
            throw new IllegalArgumentException(
                    "zone: '" + zone + "' (must be a domain name: " + e.getMessage() + ")", e);
        }
    }

    @Override
    public String name() {
        return "embedded " + zone + " at " + servers;
    }

    /** {@inheritDoc} The desired records come from the committed log, so they are already published. */
    @Override
    public List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
        return Collections.nCopies(desired.size(), new PublishOutcome(PublishOutcome.Result.PUBLISHED, ""));
    }

    @Override
    public List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
        return authoritative.readBack(desired, timeout, (server, epochName, published) -> {});
    }

    @Override
    public void close() {
        authoritative.close();
    }
}
