package org.haarbiter.link;

import io.netty.channel.Channel;
import java.util.function.Supplier;
import org.haarbiter.wire.LinkFrame;
import org.haarbiter.wire.LinkWriter;
import org.haarbiter.wire.WireException;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PeerAnswer;
import org.jspecify.annotations.Nullable;

/** One agent's connection to this process. For any thread. */
public final class AgentConnection {
    private final long id;
    private final Endpoint remote;
    private final Channel channel;
    private final Newest<Supplier<LinkFrame>> answers = new Newest<>(Supplier::get);

    private volatile Allowance allowance;
    private volatile CertificateNames names = CertificateNames.NONE;
    private volatile @Nullable PeerRules rules;
    private volatile @Nullable String provenHost;

    // The rest belongs to the event loop.
    private String provenGroup = "";
    private String provenMember = "";

    /** The answer that was last sent. The agent has all of it but the position from the last whole one. */
    private @Nullable Answer basis;

    AgentConnection(long id, Endpoint remote, Channel channel, Allowance allowance) {
        this.id = id;
        this.remote = remote;
        this.channel = channel;
        this.allowance = allowance;
    }

    /** The connection's number. Numbers grow, and are unique in the life of the server. */
    public long id() {
        return id;
    }

    /** Where the agent's end of the connection is. */
    public Endpoint remote() {
        return remote;
    }

    /**
     * Sends at once and never blocks. Where the agent reads more slowly than it is answered, the newest answer
     * replaces the one that waits; on a closed connection it is dropped.
     */
    public void send(Answer answer) {
        send(() -> frame(answer));
    }

    /** Sends an answer to a peer's request, as {@link #send(Answer)} does. */
    public void send(PeerAnswer answer) {
        send(() -> LinkWriter.frame(answer));
    }

    private LinkFrame frame(Answer answer) {
        LinkFrame brief = basis != null ? LinkWriter.brief(answer, basis) : null;
        // The next answer is made from this one, so the two are quickly compared.
        basis = answer;
        return brief == null ? LinkWriter.frame(answer) : brief;
    }

    private void send(Supplier<LinkFrame> framing) {
        if (answers.put(framing)) {
            Frames.execute(channel.eventLoop(), this::flush);
        }
    }

    /**
     * Notes the proven certificate: from now on the connection speaks only for the member that it names. On the event loop.
     *
     * @param shared the allowance of all connections with this certificate
     */
    void proven(CertificateNames owner, PeerRules how, Allowance shared) {
        names = owner;
        rules = how;
        allowance = shared;
    }

    /**
     * Checks that the connection may speak for this member. On the event loop.
     *
     * @throws WireException where the certificate isn't that of this member's agent
     */
    void mustSpeakFor(String group, String member) throws WireException {
        PeerRules how = rules;
        // A heartbeat is like the one before: its names needn't be put together again.
        if (how == null || (member.equals(provenMember) && group.equals(provenGroup))) {
            return;
        }
        String problem = how.agentOf(group, member).problem(names);
        if (problem != null) {
            throw new WireException("it speaks for " + member + " of group " + group + ", and " + problem);
        }
        provenGroup = group;
        provenMember = member;
    }

    /**
     * The sender's allowance. An agent that reconnects with the same certificate gets no new one. Without TLS each connection has its
     * own, since many agents may have one address and nothing is proved.
     */
    Allowance allowance() {
        return allowance;
    }

    /** The names in the agent's certificate; none before the certificate is proved, and without TLS. */
    CertificateNames names() {
        return names;
    }

    /** True if the agent's certificate is that of a process at this host. Also true without TLS, where nothing is proved. */
    public boolean at(String host) {
        if (rules == null || host.equals(provenHost)) {
            return true;
        }
        boolean named = names.at(host);
        provenHost = named ? host : provenHost;
        return named;
    }

    /** Counts one more message as waiting to be processed, until {@link #lookedAt}. False if too many wait: the message is to be dropped. */
    public boolean waits() {
        return allowance.waits();
    }

    /** Counts one waiting message as processed. For any thread. */
    public void lookedAt() {
        allowance.lookedAt();
    }

    /** Gives up the connection; the agent will connect anew. */
    public void close() {
        var unused = channel.close();
    }

    void flush() {
        answers.flush(channel);
    }

    /** {@code agent connection 7 from 10.0.0.1:40312}. */
    @Override
    public String toString() {
        return "agent connection " + id + " from " + remote;
    }
}
