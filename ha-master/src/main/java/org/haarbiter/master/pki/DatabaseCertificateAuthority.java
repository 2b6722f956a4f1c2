package org.haarbiter.master.pki;

import io.netty.util.NetUtil;
import java.io.IOException;
import java.math.BigInteger;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Date;
import java.util.List;
import java.util.Objects;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.CRLReason;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x9.ECNamedCurveTable;
import org.bouncycastle.cert.X509v2CRLBuilder;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v2CRLBuilder;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.math.ec.FixedPointCombMultiplier;
import org.bouncycastle.operator.ContentSigner;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.haarbiter.common.model.Hmac;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.Pem;

/**
 * The CA of one group's database servers. It is a root of its own, so a server's key is worthless to whatever trusts
 * the arbiter's root, such as a browser that shows the console of a master on the same host, and to the replicas of
 * other groups. Every master derives the same key from the cluster's secret, so nothing is stored or distributed.
 * Immutable.
 */
public final class DatabaseCertificateAuthority {

    private static final String CURVE = "secp256r1";
    private static final Duration LIFETIME = Duration.ofDays(365);

    /** Allows for hosts whose clock is behind. */
    private static final Duration BACKDATING = Duration.ofHours(1);

    private final KeyPair keys;
    private final X509Certificate certificate;
    private final Instant now;

    /** Reads the master's files. The CA is valid as long as the arbiter's root. */
    public DatabaseCertificateAuthority(CertificateAuthority master, String group)
            throws IOException, GeneralSecurityException {
        this.keys = deriveKeys(OwnerOnlyFile.read(master.secretFile()), group);
        this.now = master.clock().instant();
        X509Certificate root = Pem.readCertificates(master.files().ca()).get(0);
        X500Principal name = new X500Principal("CN=HA Arbiter database CA " + KeyIds.of(keys.getPublic()));
        this.certificate = sign(new JcaX509v3CertificateBuilder(
                        name,
                        KeyIds.newSerial(keys.getPublic()),
                        root.getNotBefore(),
                        root.getNotAfter(),
                        name,
                        keys.getPublic())
                .addExtension(
                        Extension.subjectKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createSubjectKeyIdentifier(keys.getPublic()))
                .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
                .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign)));
    }

    /**
     * FIPS 186-5, A.2.1, with the bits of an HMAC. No group's name has a space, so no other use of the secret has this
     * input.
     */
    private static KeyPair deriveKeys(String secret, String group) throws GeneralSecurityException {
        AlgorithmParameters parameters = AlgorithmParameters.getInstance("EC");
        parameters.init(new ECGenParameterSpec(CURVE));
        ECParameterSpec curve = parameters.getParameterSpec(ECParameterSpec.class);
        BigInteger scalar = new BigInteger(1, Hmac.SHA512.of(secret, "database CA " + group))
                .mod(curve.getOrder().subtract(BigInteger.ONE))
                .add(BigInteger.ONE);
        var point = new FixedPointCombMultiplier()
                .multiply(
                        Objects.requireNonNull(ECNamedCurveTable.getByName(CURVE))
                                .getG(),
                        scalar)
                .normalize();
        KeyFactory factory = KeyFactory.getInstance("EC");
        return new KeyPair(
                factory.generatePublic(new ECPublicKeySpec(
                        new ECPoint(
                                point.getAffineXCoord().toBigInteger(),
                                point.getAffineYCoord().toBigInteger()),
                        curve)),
                factory.generatePrivate(new ECPrivateKeySpec(scalar, curve)));
    }

    /** The CA's certificate. Its encoding differs between instances, but each verifies the same certificates. */
    public X509Certificate certificate() {
        return certificate;
    }

    /**
     * Issues a server's certificate. Its serial number is its agent's key ID, so that one entry of a CRL covers all
     * renewals.
     */
    public X509Certificate issue(String agentKeyId, List<String> hosts, PublicKey key)
            throws IOException, GeneralSecurityException {
        GeneralName[] names = hosts.stream()
                .map(host -> new GeneralName(
                        NetUtil.createByteArrayFromIpAddressString(host) != null
                                ? GeneralName.iPAddress
                                : GeneralName.dNSName,
                        host))
                .toArray(GeneralName[]::new);
        return sign(new JcaX509v3CertificateBuilder(
                        certificate,
                        KeyIds.databaseSerial(agentKeyId),
                        Date.from(now.minus(BACKDATING)),
                        Date.from(now.plus(LIFETIME)),
                        new X500Principal("CN=HA Arbiter database server"),
                        key)
                .addExtension(
                        Extension.authorityKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(keys.getPublic()))
                .addExtension(Extension.subjectAlternativeName, false, new GeneralNames(names))
                .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
                .addExtension(
                        Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature | KeyUsage.keyEncipherment))
                .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(KeyPurposeId.id_kp_serverAuth)));
    }

    /**
     * The CRL for the servers of these agents, as PEM. It lasts as long as the CA, because replicas reject every source
     * once it has expired.
     */
    public String revocationList(Collection<String> agentKeyIds) throws IOException, GeneralSecurityException {
        Date issued = Date.from(now.minus(BACKDATING));
        X509v2CRLBuilder builder =
                new JcaX509v2CRLBuilder(certificate, issued).setNextUpdate(certificate.getNotAfter());
        agentKeyIds.forEach(id -> builder.addCRLEntry(KeyIds.databaseSerial(id), issued, CRLReason.unspecified));
        return Pem.block("X509 CRL", builder.build(signer()).getEncoded());
    }

    private X509Certificate sign(X509v3CertificateBuilder builder) throws GeneralSecurityException {
        return new JcaX509CertificateConverter().getCertificate(builder.build(signer()));
    }

    private ContentSigner signer() throws GeneralSecurityException {
        try {
            return new JcaContentSignerBuilder("SHA256withECDSA").build(keys.getPrivate());
        } catch (OperatorCreationException e) {
            throw new GeneralSecurityException("cannot sign with ECDSA", e);
        }
    }
}
