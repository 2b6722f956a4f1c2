package org.haarbiter.master.sentinel;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.TlsContext;

/**
 * What {@code ha-client} needs to recognize a master's certificate. Its URL has only a pin of that, so it requests the
 * rest from the master, with {@code ARBITER TRUST}.
 *
 * @param cluster the arbiter cluster's ID
 * @param tls this master's current certificates
 */
public record ClusterTrust(String cluster, TlsContext tls) {
    /** The client's limit for one string. */
    private static final int FIELD_LENGTH = 4_096;

    /**
     * The values for {@code haCluster}: one for each CA, so that a URL with an old one works as long as that CA is in
     * use. With the built-in CA it is the pin of the join tokens. A pin covers the operator's own patterns of names,
     * or an agent could present a pattern that makes it a master.
     */
    public List<String> pins() {
        IdentityRules rules = tls.rules();
        String patterns =
                rules.withCluster(null).equals(IdentityRules.DEFAULTS) ? "" : rules.master() + " " + rules.agent();
        return tls.caCertificates().stream()
                .map(pem -> JoinToken.pin(cluster, pem + patterns))
                .toList();
    }

    /** {@code trust CLUSTER MASTER-NAME AGENT-NAME COUNT PEM...}, with the CAs' certificates cut into COUNT strings. */
    RespReply message() {
        String pem = String.join("", tls.caCertificates());
        List<String> fields = new ArrayList<>(List.of(
                "trust",
                cluster,
                tls.rules().master(),
                tls.rules().agent(),
                Integer.toString((pem.length() + FIELD_LENGTH - 1) / FIELD_LENGTH)));
        for (int from = 0; from < pem.length(); from += FIELD_LENGTH) {
            fields.add(pem.substring(from, Math.min(pem.length(), from + FIELD_LENGTH)));
        }
        return RespReply.bulkStrings(fields.toArray(String[]::new));
    }
}
