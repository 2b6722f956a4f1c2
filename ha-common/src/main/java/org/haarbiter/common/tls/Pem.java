package org.haarbiter.common.tls;

import com.google.protobuf.ByteString;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.security.spec.X509EncodedKeySpec;
import java.util.Base64;
import java.util.List;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;

/** Converts certificates and keys to and from PEM. Invalid input causes a {@link SettingsException} that names it. */
public final class Pem {
    private Pem() {}

    /** Reads one or more certificates. */
    public static List<X509Certificate> readCertificates(Path file) {
        return TlsContext.parseCertificates(file, TlsContext.readBytes(file));
    }

    /** Parses one or more certificates from a message. */
    public static List<X509Certificate> parseCertificates(String text) {
        return TlsContext.parseCertificates(Path.of("certificate chain"), ByteString.copyFromUtf8(text));
    }

    /**
     * Reads an unencrypted PKCS #8 key from a file that only its owner can read, and through no link of another user.
     */
    public static PrivateKey readKey(Path file) {
        return TlsContext.key(file, OwnerOnlyFile.readWithoutForeignLinks(file));
    }

    /** Encodes certificates in the given order. */
    public static String encode(List<X509Certificate> chain) {
        StringBuilder text = new StringBuilder();
        for (X509Certificate certificate : chain) {
            try {
                text.append(block("CERTIFICATE", certificate.getEncoded()));
            } catch (CertificateEncodingException e) {
                throw new IllegalStateException("a parsed certificate has an encoding", e);
            }
        }
        return text.toString();
    }

    /** Encodes both keys, because the JDK cannot derive the public key from the private one. */
    public static String encode(KeyPair keys) {
        return block("PRIVATE KEY", keys.getPrivate().getEncoded())
                + block("PUBLIC KEY", keys.getPublic().getEncoded());
    }

    /** Reads a file with an EC key that {@link #encode(KeyPair)} has produced. */
    static KeyPair readKeyPair(Path file) {
        String[] parts = OwnerOnlyFile.readWithoutForeignLinks(file).split("-----(BEGIN|END) PUBLIC KEY-----", -1);
        try {
            return new KeyPair(ecKey(Base64.getMimeDecoder().decode(parts.length == 3 ? parts[1] : "")), readKey(file));
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new SettingsException(file + ": no EC public key in it (must be a key that init or join wrote)", e);
        }
    }

    /** Decodes the X.509 SubjectPublicKeyInfo of an EC key. */
    public static PublicKey ecKey(byte[] encoded) throws GeneralSecurityException {
        return KeyFactory.getInstance("EC").generatePublic(new X509EncodedKeySpec(encoded));
    }

    /** Encodes any DER structure under this label. */
    public static String block(String label, byte[] content) {
        return "-----BEGIN " + label + "-----\n"
                + Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content) + "\n-----END " + label
                + "-----\n";
    }
}
