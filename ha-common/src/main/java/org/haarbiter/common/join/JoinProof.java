package org.haarbiter.common.join;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PublicKey;
import java.security.Signature;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.tls.TlsContext;

/**
 * Proves that an enrolling host has the private key. Otherwise the holder of a token could enroll the public key of
 * another group's agent, and revoking the impostor would lock that agent out.
 */
public final class JoinProof {
    private JoinProof() {}

    /** Adds the public key and a signature of the request's token and name. */
    public static JoinRequest.Builder sign(JoinRequest.Builder request, KeyPair keys) {
        try {
            Signature signer = Signature.getInstance(TlsContext.signatureAlgorithm(keys.getPrivate()));
            signer.initSign(keys.getPrivate());
            signer.update(signedBytes(request.build()));
            return request.setPublicKey(ByteString.copyFrom(keys.getPublic().getEncoded()))
                    .setSignature(ByteString.copyFrom(signer.sign()));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("cannot sign with a key that the JDK has loaded", e);
        }
    }

    /** Throws unless the request is signed with this key. */
    public static void verify(JoinRequest request, PublicKey key) throws GeneralSecurityException {
        Signature verifier = Signature.getInstance(TlsContext.signatureAlgorithm(key));
        verifier.initVerify(key);
        verifier.update(signedBytes(request));
        if (!verifier.verify(request.getSignature().toByteArray())) {
            throw new GeneralSecurityException("the signature does not match the public key");
        }
    }

    private static byte[] signedBytes(JoinRequest request) {
        return ("ha-arbiter join " + request.getToken() + " " + request.getName()).getBytes(StandardCharsets.UTF_8);
    }
}
