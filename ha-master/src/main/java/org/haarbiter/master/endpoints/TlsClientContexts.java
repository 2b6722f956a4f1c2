package org.haarbiter.master.endpoints;

import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The TLS contexts that checks share, so that sessions are resumed instead of begun anew each time. A context is made when first
 * needed: the bundle of authorities takes a while to read. Confined to the checks' event loop.
 */
final class TlsClientContexts {
    private @Nullable SslContext insecure;
    private @Nullable SslContext verifying;

    /**
     * The TLS context for one check.
     *
     * @param verify whether the server's certificate must be from an authority that this Java installation trusts. A check that
     *     only asks whether somebody answers sends no secret, and takes any certificate
     * @throws IllegalStateException if this Java installation can't do TLS, or can't read its authorities
     */
    SslContext context(boolean verify) {
        SslContext cached = verify ? verifying : insecure;
        if (cached != null) {
            return cached;
        }
        SslContextBuilder builder = SslContextBuilder.forClient().sslProvider(SslProvider.JDK);
        try {
            if (verify) {
                SslContext created = builder.build();
                verifying = created;
                return created;
            }
            SslContext created =
                    builder.trustManager(InsecureTrustManagerFactory.INSTANCE).build();
            insecure = created;
            return created;
        } catch (SSLException e) {
            throw new IllegalStateException("checks by TLS can't be made: " + e.getMessage(), e);
        }
    }
}
