package org.haarbiter.common.transport;

import io.netty.channel.Channel;
import java.util.function.Supplier;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.jspecify.annotations.Nullable;

/** One agent's connection to this process. For any thread. */
public final class AgentConnection {
    private final long id;
    private final HostPort remote;
    private final Channel channel;
    private final ConflatingMailbox<Supplier<LinkFrame>> responses = new ConflatingMailbox<>(Supplier::get);

    private volatile InboundThrottle throttle;
    private volatile CertificateNames names = CertificateNames.NONE;
    private volatile @Nullable IdentityRules rules;
    private volatile @Nullable String verifiedHost;

    // The rest belongs to the event loop.
    private String verifiedGroup = "";
    private String verifiedMember = "";

    /** The answer that was last sent. The agent has all of it but the position from the last whole one. */
    private @Nullable HeartbeatResponse base;

    AgentConnection(long id, HostPort remote, Channel channel, InboundThrottle throttle) {
        this.id = id;
        this.remote = remote;
        this.channel = channel;
        this.throttle = throttle;
    }

    /** The connection's number. Numbers grow, and are unique in the life of the server. */
    public long id() {
        return id;
    }

    /** Where the agent's end of the connection is. */
    public HostPort remote() {
        return remote;
    }

    /**
     * Sends at once and never blocks. Where the agent reads more slowly than it is answered, the newest answer
     * replaces the one that waits; on a closed connection it is dropped.
     */
    public void send(HeartbeatResponse response) {
        send(() -> frame(response));
    }

    /** Sends an answer to a peer's request, as {@link #send(HeartbeatResponse)} does. */
    public void send(PeerLeaseResponse response) {
        send(() -> MessageEncoder.frame(response));
    }

    private LinkFrame frame(HeartbeatResponse response) {
        LinkFrame delta = base != null ? MessageEncoder.delta(response, base) : null;
        // The next answer is made from this one, so the two are quickly compared.
        base = response;
        return delta == null ? MessageEncoder.frame(response) : delta;
    }

    private void send(Supplier<LinkFrame> frameSupplier) {
        if (responses.put(frameSupplier)) {
            Frames.execute(channel.eventLoop(), this::flush);
        }
    }

    /**
     * Notes the proven certificate: from now on the connection speaks only for the member that it names. On the event loop.
     *
     * @param sharedThrottle the allowance of all connections with this certificate
     */
    void onAuthenticated(CertificateNames peerNames, IdentityRules identityRules, InboundThrottle sharedThrottle) {
        names = peerNames;
        rules = identityRules;
        throttle = sharedThrottle;
    }

    /**
     * Checks that the connection may speak for this member. On the event loop.
     *
     * @throws WireException where the certificate isn't that of this member's agent
     */
    void checkAgentOf(String group, String member) throws WireException {
        IdentityRules identityRules = rules;
        // A heartbeat is like the one before: its names needn't be put together again.
        if (identityRules == null || (member.equals(verifiedMember) && group.equals(verifiedGroup))) {
            return;
        }
        String problem = identityRules.agentOf(group, member).verify(names);
        if (problem != null) {
            throw new WireException("it speaks for " + member + " of group " + group + ", and " + problem);
        }
        verifiedGroup = group;
        verifiedMember = member;
    }

    /**
     * The sender's allowance. An agent that reconnects with the same certificate gets no new one. Without TLS each connection has its
     * own, since many agents may have one address and nothing is proved.
     */
    InboundThrottle throttle() {
        return throttle;
    }

    /** The names in the agent's certificate; none before the certificate is proved, and without TLS. */
    CertificateNames names() {
        return names;
    }

    /** True if the agent's certificate is that of a process at this host. Also true without TLS, where nothing is proved. */
    public boolean matchesHost(String host) {
        if (rules == null || host.equals(verifiedHost)) {
            return true;
        }
        boolean matches = names.matchesHost(host);
        verifiedHost = matches ? host : verifiedHost;
        return matches;
    }

    /** Counts one more message as waiting to be processed, until {@link #onProcessed}. False if too many wait: the message is to be dropped. */
    public boolean tryAddPending() {
        return throttle.tryAddPending();
    }

    /** Counts one waiting message as processed. For any thread. */
    public void onProcessed() {
        throttle.onProcessed();
    }

    /** Gives up the connection; the agent will connect anew. */
    public void close() {
        var unused = channel.close();
    }

    void flush() {
        responses.flush(channel);
    }

    /** {@code agent connection 7 from 10.0.0.1:40312}. */
    @Override
    public String toString() {
        return "agent connection " + id + " from " + remote;
    }
}
