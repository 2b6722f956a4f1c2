package org.haarbiter.common.tls;

import org.jspecify.annotations.Nullable;

/** Checks the identity of the other end of a TLS connection. Called once a handshake, on any thread; must not block. */
@FunctionalInterface
public interface PeerVerifier {
    /** Accepts every peer that the authority vouches for. */
    PeerVerifier ACCEPT_ALL = names -> null;

    /** The objection to this peer, as a sentence that says what was expected; null if there is none. */
    @Nullable
    String verify(CertificateNames names);
}
