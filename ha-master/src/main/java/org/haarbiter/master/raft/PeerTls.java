package org.haarbiter.master.raft;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslContext;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;

/**
 * Mutual TLS between masters. Both contexts are fetched at each connection, so that renewed certificates count from then on.
 *
 * @param server the context for inbound connections
 * @param client the context for outbound connections
 * @param verifier tests whether the other end is a master
 * @param revocationGuard closes a connection whose certificate is no longer accepted, and says whether the certificate is accepted now
 */
public record PeerTls(
        Supplier<SslContext> server,
        Supplier<SslContext> client,
        PeerVerifier verifier,
        BiPredicate<SSLSession, Channel> revocationGuard) {

    /** Mutual TLS with these keys; the other end's certificate must name a master. */
    public static PeerTls of(TlsContext tls) {
        return new PeerTls(tls::server, tls::client, tls.anyMaster(), tls::track);
    }

    /** The reason to refuse the other end of a new connection; null if there is none. */
    @Nullable
    String problem(SSLSession session, Channel channel) {
        String problem = verifier.verify(CertificateNames.of(session));
        return problem == null && !revocationGuard.test(session, channel) ? "its certificate is refused" : problem;
    }
}
