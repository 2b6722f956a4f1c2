package org.haarbiter.common.tls;

import io.netty.util.NetUtil;
import java.security.cert.Certificate;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.model.text.TextSanitizer;

/**
 * The names in a certificate. Immutable.
 *
 * @param names the subject's common name, if any, followed by the DNS, email and URI alternative names
 * @param units the subject's organizational units
 * @param addresses the IP address alternative names
 */
public record CertificateNames(List<String> names, List<String> units, List<String> addresses) {
    /** The value for a certificate without names. */
    public static final CertificateNames NONE = new CertificateNames(List.of(), List.of(), List.of());

    private static final int SAN_EMAIL = 1;
    private static final int SAN_DNS = 2;
    private static final int SAN_URI = 6;
    private static final int SAN_IP = 7;

    public CertificateNames {
        names = List.copyOf(names);
        units = List.copyOf(units);
        addresses = List.copyOf(addresses);
    }

    /** Whether the certificate was issued for this host, given as an address or a name. */
    public boolean matchesHost(String host) {
        byte[] address = NetUtil.createByteArrayFromIpAddressString(host);
        return address == null
                ? names.stream().anyMatch(host::equalsIgnoreCase)
                : addresses.stream()
                        .anyMatch(each -> Arrays.equals(NetUtil.createByteArrayFromIpAddressString(each), address));
    }

    /** The peer's names; {@link #NONE} if it presented no certificate. */
    public static CertificateNames of(SSLSession session) {
        Certificate[] chain;
        try {
            chain = session.getPeerCertificates();
        } catch (SSLPeerUnverifiedException e) {
            // The peer presented no certificate.
            return NONE;
        }
        return chain[0] instanceof X509Certificate certificate ? of(certificate) : NONE;
    }

    /** The names in one certificate. Unparsable parts are skipped. */
    public static CertificateNames of(X509Certificate certificate) {
        List<String> names = new ArrayList<>();
        List<String> units = new ArrayList<>();
        List<String> addresses = new ArrayList<>();
        try {
            for (Rdn rdn : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
                if (rdn.getType().equalsIgnoreCase("CN") && rdn.getValue() instanceof String name) {
                    names.add(name);
                } else if (rdn.getType().equalsIgnoreCase("OU") && rdn.getValue() instanceof String unit) {
                    units.add(unit);
                }
            }
        } catch (InvalidNameException e) {
            throw new IllegalStateException("cannot parse a subject name formatted by the JDK", e);
        }
        Collection<List<?>> alternatives;
        try {
            alternatives = certificate.getSubjectAlternativeNames();
        } catch (CertificateParsingException e) {
            alternatives = List.of();
        }
        if (alternatives != null) {
            for (List<?> alternative : alternatives) {
                if (alternative.get(0) instanceof Integer kind
                        && (kind == SAN_EMAIL || kind == SAN_DNS || kind == SAN_URI)
                        && alternative.get(1) instanceof String name) {
                    names.add(name);
                } else if (alternative.get(0) instanceof Integer kind
                        && kind == SAN_IP
                        && alternative.get(1) instanceof String address) {
                    addresses.add(address);
                }
            }
        }
        return new CertificateNames(names, units, addresses);
    }

    /** The names as text, for messages. */
    @Override
    public String toString() {
        return names.isEmpty() ? "an unnamed peer" : TextSanitizer.sanitize(String.join(", ", names));
    }
}
