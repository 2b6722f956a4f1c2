package org.haarbiter.master.endpoints;

import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import javax.net.ssl.SSLException;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/**
 * The TLS contexts that checks share, so that sessions are resumed. They are created lazily because loading the CA
 * bundle is slow. Confined to the checks' event loop.
 */
final class TlsClientContexts {
    private @Nullable SslContext insecure;
    private @Nullable SslContext verifying;

    /**
     * Returns the TLS context for one check.
     *
     * @param verify whether the server's certificate must be from a CA that the JVM trusts. A plain liveness check
     *     sends no secrets and accepts any certificate
     * @throws IllegalStateException if the JVM does not support TLS or cannot read its trust store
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
            throw new IllegalStateException("cannot run TLS checks: " + ErrorText.of(e), e);
        }
    }
}
