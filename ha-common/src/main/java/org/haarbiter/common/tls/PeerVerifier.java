package org.haarbiter.common.tls;

import org.jspecify.annotations.Nullable;

/** Verifies the identity of a TLS peer. Called once per handshake, on any thread; must not block. */
@FunctionalInterface
public interface PeerVerifier {
    /** Accepts any peer with a certificate from a trusted CA. */
    PeerVerifier ACCEPT_ALL = names -> null;

    /** Returns why the peer is rejected, including what was expected; null if it is accepted. */
    @Nullable
    String verify(CertificateNames names);
}
