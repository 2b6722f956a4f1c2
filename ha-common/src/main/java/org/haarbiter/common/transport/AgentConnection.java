package org.haarbiter.common.transport;

import io.netty.channel.Channel;
import java.util.function.Supplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.jspecify.annotations.Nullable;

/** One agent's connection to this process. Thread-safe. */
public final class AgentConnection {
    private final long id;
    private final HostPort remote;
    private final Channel channel;
    private final ConflatingMailbox<Supplier<LinkFrame>> responses = new ConflatingMailbox<>(Supplier::get);

    private final ConflatingMailbox<Roster> rosters = new ConflatingMailbox<>(MessageEncoder::frame);
    private final ConflatingMailbox<PasswordTask> passwordTasks = new ConflatingMailbox<>(MessageEncoder::frame);
    private volatile @Nullable PasswordTask lastPasswordTask;
    private volatile InboundThrottle throttle;
    private volatile CertificateNames names = CertificateNames.NONE;
    private volatile boolean enrolled;
    private volatile int formatVersion;
    private volatile @Nullable IdentityRules rules;
    private volatile @Nullable String verifiedHost;

    // Confined to the event loop.
    private String verifiedGroup = "";
    private String verifiedMember = "";

    /** The last response sent. Apart from the position, it has the same goal as the last full response. */
    private @Nullable HeartbeatResponse base;

    AgentConnection(long id, HostPort remote, Channel channel, InboundThrottle throttle) {
        this.id = id;
        this.remote = remote;
        this.channel = channel;
        this.throttle = throttle;
    }

    /** Whether the agent's certificate is from the built-in CA. */
    public boolean isEnrolled() {
        return enrolled;
    }

    /** The format version of the agent's build; 0 before its first heartbeat. */
    public int formatVersion() {
        return formatVersion;
    }

    void setFormatVersion(int version) {
        formatVersion = version;
    }

    /** The agent's address. */
    public HostPort remote() {
        return remote;
    }

    /**
     * Sends a response without blocking. If the agent reads too slowly, it replaces the pending response. On a closed
     * connection it is dropped.
     */
    public void send(HeartbeatResponse response) {
        send(() -> frame(response));
    }

    /** Sends a peer lease response, in the same way as {@link #send(HeartbeatResponse)}. */
    public void send(PeerLeaseResponse response) {
        send(() -> MessageEncoder.frame(response));
    }

    /** Sends a roster without blocking. It replaces a pending roster, but no response. */
    public void send(Roster roster) {
        if (rosters.put(roster)) {
            Frames.execute(channel.eventLoop(), this::flush);
        }
    }

    /** Sends a password task without blocking, unless it equals the previous one. */
    public void send(PasswordTask task) {
        if (!task.equals(lastPasswordTask)) {
            lastPasswordTask = task;
            if (passwordTasks.put(task)) {
                Frames.execute(channel.eventLoop(), this::flush);
            }
        }
    }

    private LinkFrame frame(HeartbeatResponse response) {
        LinkFrame delta = base != null ? MessageEncoder.delta(response, base) : null;
        // The next response is derived from this one, which makes the comparison fast.
        base = response;
        return delta == null ? MessageEncoder.frame(response) : delta;
    }

    private void send(Supplier<LinkFrame> frameSupplier) {
        if (responses.put(frameSupplier)) {
            Frames.execute(channel.eventLoop(), this::flush);
        }
    }

    /**
     * Records the authenticated certificate, which restricts the connection to the member that it identifies. Call on
     * the event loop.
     *
     * @param sharedThrottle the throttle shared by all connections with this certificate
     */
    void onAuthenticated(
            CertificateNames peerNames,
            boolean fromBuiltInCa,
            IdentityRules identityRules,
            InboundThrottle sharedThrottle) {
        enrolled = fromBuiltInCa;
        names = peerNames;
        rules = identityRules;
        throttle = sharedThrottle;
    }

    /**
     * Checks that the connection is authorized for this member. Call on the event loop.
     *
     * @throws WireException if the certificate does not belong to this member's agent
     */
    void checkAgentOf(String group, String member) throws WireException {
        IdentityRules identityRules = rules;
        // Skip the check if the previous heartbeat was verified for the same member.
        if (identityRules == null || (member.equals(verifiedMember) && group.equals(verifiedGroup))) {
            return;
        }
        String problem = identityRules.agentOf(group, member).verify(names);
        if (problem != null) {
            throw new WireException("it claims to be " + member + " of group " + group + ", but " + problem);
        }
        verifiedGroup = group;
        verifiedMember = member;
    }

    /**
     * The sender's throttle, which survives a reconnect with the same certificate. Without TLS each connection has its
     * own, because many agents may share an address and none is authenticated.
     */
    InboundThrottle throttle() {
        return throttle;
    }

    /** The names in the agent's certificate; empty before authentication and without TLS. */
    CertificateNames names() {
        return names;
    }

    /** Whether the agent's certificate was issued for this host. Always true without TLS. */
    public boolean matchesHost(String host) {
        if (rules == null || host.equals(verifiedHost)) {
            return true;
        }
        boolean matches = names.matchesHost(host);
        verifiedHost = matches ? host : verifiedHost;
        return matches;
    }

    /**
     * Counts a message as pending until {@link #onProcessed}. Returns false if too many are pending; the caller must
     * then drop it.
     */
    public boolean tryAddPending() {
        return throttle.tryAddPending();
    }

    /** Counts a pending message as processed. Thread-safe. */
    public void onProcessed() {
        throttle.onProcessed();
    }

    void flush() {
        responses.flush(channel);
        rosters.flush(channel);
        passwordTasks.flush(channel);
    }

    /** {@code agent connection 7 from 10.0.0.1:40312}. */
    @Override
    public String toString() {
        return "agent connection " + id + " from " + remote;
    }
}
