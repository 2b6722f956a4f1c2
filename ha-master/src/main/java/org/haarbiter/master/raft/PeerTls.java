package org.haarbiter.master.raft;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslContext;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.haarbiter.link.CertificateNames;
import org.haarbiter.link.PeerCheck;
import org.haarbiter.link.Tls;
import org.jspecify.annotations.Nullable;

/**
 * Mutual TLS between masters. Both contexts are fetched at each connection, so that renewed certificates count from then on.
 *
 * @param server the context for inbound connections
 * @param client the context for outbound connections
 * @param check tests whether the other end is a master
 * @param guard closes a connection whose certificate is no longer accepted, and says whether the certificate is accepted now
 */
public record PeerTls(
        Supplier<SslContext> server,
        Supplier<SslContext> client,
        PeerCheck check,
        BiPredicate<SSLSession, Channel> guard) {

    /** Mutual TLS with these keys; the other end's certificate must name a master. */
    public static PeerTls of(Tls tls) {
        return new PeerTls(tls::server, tls::client, tls.anyMaster(), tls::guard);
    }

    /** The reason to refuse the other end of a new connection; null if there is none. */
    @Nullable
    String problem(SSLSession session, Channel channel) {
        String problem = check.problem(CertificateNames.of(session));
        return problem == null && !guard.test(session, channel) ? "its certificate is refused" : problem;
    }
}
