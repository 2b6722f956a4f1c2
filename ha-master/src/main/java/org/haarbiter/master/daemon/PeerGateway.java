package org.haarbiter.master.daemon;

import java.time.Duration;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.master.codec.EndpointReportCodec;
import org.haarbiter.master.codec.PeerLivenessCodec;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.master.raft.JraftNode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends this master's requests to other masters, over the Raft connections. Thread-safe. */
final class PeerGateway implements MasterLoop.PeerMasters {
    private static final Logger LOG = LoggerFactory.getLogger(PeerGateway.class);

    private final Supplier<MasterSettings> settings;
    private final JraftNode log;
    private final RaftMembershipService membership;
    private final Duration timeout;

    PeerGateway(Supplier<MasterSettings> settings, JraftNode log, RaftMembershipService membership) {
        this.settings = settings;
        this.log = log;
        this.membership = membership;
        this.timeout = Duration.ofMillis(settings.get().timing().heartbeatTimeoutMillis());
    }

    @Override
    public CompletableFuture<PeerLivenessReport> queryLiveness(String master, SortedSet<MemberName> unreachable) {
        return log.requestLiveness(raftAddress(master), PeerLivenessCodec.toRequest(unreachable), timeout)
                .thenApply(response -> PeerLivenessCodec.fromResponse(unreachable, response));
    }

    @Override
    public void transferLeadership(String master) {
        membership
                .transferLeadership(
                        "arbiter",
                        master + " receives heartbeats from members that are unreachable from "
                                + settings.get().name(),
                        raftAddress(master))
                .thenAccept(result -> {
                    if (!result.accepted()) {
                        LOG.warn("leadership transfer failed: {}", result.message());
                    }
                });
    }

    CompletableFuture<EndpointReport> requestEndpointReport(String master) {
        return log.requestEndpoints(raftAddress(master), timeout).thenApply(EndpointReportCodec::fromResponse);
    }

    private HostPort raftAddress(String master) {
        MasterAddresses addresses = settings.get().masters().get(master);
        if (addresses == null) {
            throw new IllegalArgumentException("no master '" + master + "' in the settings");
        }
        return addresses.raft();
    }
}
