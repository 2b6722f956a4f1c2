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
 * Mutual TLS between masters. Both contexts are fetched for each connection, so that renewed certificates take effect.
 *
 * @param server the context for inbound connections
 * @param client the context for outbound connections
 * @param verifier tests whether the peer is a master
 * @param revocationGuard returns whether the certificate is currently accepted, and closes the connection once it no
 *     longer is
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

    /** Returns why the peer of a new connection must be rejected; null if it is accepted. */
    @Nullable
    String problem(SSLSession session, Channel channel) {
        String problem = verifier.verify(CertificateNames.of(session));
        return problem == null && !revocationGuard.test(session, channel) ? "its certificate is rejected" : problem;
    }
}
