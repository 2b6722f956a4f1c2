package org.haarbiter.client;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/**
 * Verifies that a TLS peer is a master of the cluster that {@code haCluster} names. Stateless.
 *
 * <p>A pin is only a hash, of a CA certificate, the cluster's ID, and the patterns of certificate names if they are not
 * the default ones. So the handshake accepts any certificate, the peer then sends what was hashed, and {@link #verify}
 * checks the certificate against that. Until then the connection must carry no secret, and nothing on it is believed.
 * The host name is not checked: the role identifies a master, also behind NAT or a relay.
 */
final class ClusterVerifier {
    private static final String DEFAULT_MASTER_NAME = "ha-arbiter://{cluster}/master/{name}";
    private static final String DEFAULT_AGENT_NAME = "ha-arbiter://{cluster}/agent/{group}/{member}";
    private static final String ANY_NAME = "[A-Za-z0-9][A-Za-z0-9._-]{0,62}";
    private static final Pattern PLACEHOLDER = Pattern.compile("\\{(cluster|group|member|name)}");
    private static final String PEM_END = "-----END CERTIFICATE-----\n";

    /** The tags of alternative names that are email addresses, DNS names and URIs (RFC 5280, 4.2.1.6). */
    private static final Set<Integer> TEXT_NAMES = Set.of(1, 2, 6);

    private ClusterVerifier() {}

    /** Starts TLS on a connected socket. The peer is not authenticated before {@link #verify}. */
    static SSLSocket handshake(Socket plain, Endpoint master) throws IOException, GeneralSecurityException {
        // A context of its own, so that no session is resumed.
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, new TrustManager[] {new DeferredTrust()}, null);
        SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket(plain, master.host, master.port, true);
        socket.setEnabledProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
        socket.startHandshake();
        return socket;
    }

    /**
     * Checks the peer's certificates.
     *
     * @param message the peer's {@code trust CLUSTER MASTER-NAME AGENT-NAME COUNT PEM...}
     * @throws GeneralSecurityException if they are not those of a master of a pinned cluster
     */
    static void verify(List<String> pins, List<String> message, Certificate[] peer)
            throws IOException, GeneralSecurityException {
        int count = message.size() >= 5 && message.get(0).equals("trust") ? Integer.parseInt(message.get(4)) : -1;
        if (count < 0 || count > message.size() - 5) {
            throw new CertificateException("it has not named its cluster");
        }
        String cluster = message.get(1);
        String masterName = message.get(2);
        String agentName = message.get(3);
        // No whitespace in a pattern, so that the hashed text can be split in only one way.
        if (!masterName.matches("\\S+") || !agentName.matches("\\S+")) {
            throw new CertificateException("its patterns of certificate names are malformed");
        }
        String rules = masterName.equals(DEFAULT_MASTER_NAME) && agentName.equals(DEFAULT_AGENT_NAME)
                ? ""
                : masterName + " " + agentName;
        KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());
        authorities.load(null, null);
        for (String pem : String.join("", message.subList(5, 5 + count)).split("(?<=" + PEM_END + ")", -1)) {
            if (pem.endsWith(PEM_END) && pins.contains(pin(cluster, pem + rules))) {
                authorities.setCertificateEntry(
                        "ca-" + authorities.size(),
                        CertificateFactory.getInstance("X.509")
                                .generateCertificate(new ByteArrayInputStream(pem.getBytes(StandardCharsets.UTF_8))));
            }
        }
        if (authorities.size() == 0) {
            throw new CertificateException("its cluster or CA is not the one that haCluster names");
        }
        X509Certificate[] chain = Arrays.copyOf(peer, peer.length, X509Certificate[].class);
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(authorities);
        // The type that TLS 1.3 uses for any key.
        ((X509TrustManager) trust.getTrustManagers()[0]).checkServerTrusted(chain, "UNKNOWN");
        // The same CA signs the agents' certificates, and an agent chooses some of its names.
        List<String> names = namesOf(chain[0]);
        if (matchesAny(names, agentName, ANY_NAME) || !matchesAny(names, masterName, Pattern.quote(cluster))) {
            throw new CertificateException("its certificate is not that of a master of the cluster " + cluster);
        }
    }

    /** As in a join token. */
    private static String pin(String cluster, String trusted) throws GeneralSecurityException {
        byte[] hash = MessageDigest.getInstance("SHA-256")
                .digest((cluster.length() + ":" + cluster + trusted).getBytes(StandardCharsets.UTF_8));
        return String.format("%064x", new BigInteger(1, hash)).substring(0, 40);
    }

    private static boolean matchesAny(List<String> names, String template, String clusterPattern) {
        StringBuilder pattern = new StringBuilder();
        int end = 0;
        for (Matcher placeholder = PLACEHOLDER.matcher(template); placeholder.find(); end = placeholder.end()) {
            pattern.append(Pattern.quote(template.substring(end, placeholder.start())));
            pattern.append(placeholder.group(1).equals("cluster") ? clusterPattern : ANY_NAME);
        }
        pattern.append(Pattern.quote(template.substring(end)));
        return names.stream().anyMatch(Pattern.compile(pattern.toString()).asMatchPredicate());
    }

    /** The names by which the masters identify each other: the common name and the textual alternative names. */
    private static List<String> namesOf(X509Certificate certificate) throws CertificateException {
        List<String> names = new ArrayList<>();
        try {
            for (Rdn part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
                if (part.getType().equalsIgnoreCase("CN")) {
                    names.add(part.getValue().toString());
                }
            }
        } catch (InvalidNameException e) {
            throw new CertificateException("the subject of its certificate is malformed", e);
        }
        Collection<List<?>> alternatives = certificate.getSubjectAlternativeNames();
        for (List<?> alternative : alternatives == null ? List.<List<?>>of() : alternatives) {
            if (TEXT_NAMES.contains(alternative.get(0))) {
                names.add(alternative.get(1).toString());
            }
        }
        return names;
    }

    /** Leaves the decision to {@link #verify}. The handshake still proves that the peer has its certificate's key. */
    private static final class DeferredTrust implements X509TrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
            throw new CertificateException("ha-client accepts no connections");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
