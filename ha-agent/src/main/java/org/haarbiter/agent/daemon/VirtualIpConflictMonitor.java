package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.process.AddressConflictDetector;
import org.haarbiter.agent.process.VirtualIp;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports another host that holds one of the primary's virtual IP addresses. That is no reason for a switch, because
 * every member would have the same conflict. Not thread-safe.
 */
final class VirtualIpConflictMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(VirtualIpConflictMonitor.class);

    /** Every host of the subnet receives each probe of each group. */
    private static final long PROBE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final List<AddressConflictDetector> detectors;
    private final long firstDelayNanos;
    private boolean wasHeld;
    private boolean probed;
    private long nextProbeNanos;
    private @Nullable Problem conflict;

    /** @param leaseMillis how long a former primary may keep the addresses */
    VirtualIpConflictMonitor(List<VirtualIp> ips, int leaseMillis) {
        detectors = ips.stream().map(ip -> new AddressConflictDetector()).toList();
        firstDelayNanos = TimeUnit.MILLISECONDS.toNanos(leaseMillis) + PROBE_INTERVAL_NANOS;
    }

    /**
     * Reads the responses to the last call's probes, or sends new ones if they are due. Call it about once a second.
     *
     * @param ips the constructor's addresses, with their current interfaces
     * @return the conflict that the latest probes have found; null for none
     */
    @Nullable
    Problem check(List<VirtualIp> ips, boolean held, long nowNanos) {
        if (!held || !wasHeld) {
            wasHeld = held;
            probed = false;
            nextProbeNanos = nowNanos + firstDelayNanos;
            conflict = null;
        }
        try {
            if (probed) {
                probed = false;
                conflict = findConflict(ips);
            } else if (nowNanos >= nextProbeNanos) {
                nextProbeNanos = nowNanos + PROBE_INTERVAL_NANOS;
                probed = true;
                for (int i = 0; i < ips.size(); i++) {
                    detectors.get(i).probe(ips.get(i));
                }
            }
        } catch (IOException e) {
            LOG.warn("a conflict of the virtual IP may go unnoticed: {}", ErrorText.of(e));
        }
        return conflict;
    }

    private @Nullable Problem findConflict(List<VirtualIp> ips) throws IOException {
        for (int i = 0; i < ips.size(); i++) {
            String mac = detectors.get(i).otherHolder(ips.get(i));
            if (mac != null) {
                return Problem.critical(
                        ProblemCode.VIRTUAL_IP_UNAVAILABLE,
                        "The host with the MAC address " + mac + " also holds the virtual IP " + ips.get(i)
                                + ", so clients may reach the wrong server.",
                        "Remove the address from that host, and stop whatever adds it there, such as keepalived.");
            }
        }
        return null;
    }

    @Override
    public void close() {
        detectors.forEach(AddressConflictDetector::close);
    }
}
