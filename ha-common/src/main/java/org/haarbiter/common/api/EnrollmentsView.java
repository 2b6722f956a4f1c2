package org.haarbiter.common.api;

import java.util.List;

/**
 * The join tokens and certificates of the built-in CA.
 *
 * @param joinAddress the leader's join port
 * @param pin the last part of every token, which identifies the CA
 * @param tokens the tokens that have not expired
 * @param certificates the latest certificate of each agent, and the intermediate CA of each master
 * @param passwords the state of each group's replication password
 */
public record EnrollmentsView(
        String joinAddress,
        String pin,
        List<TokenInfo> tokens,
        List<CertificateInfo> certificates,
        List<PasswordInfo> passwords) {
    /**
     * A replication password without its secret.
     *
     * @param group the group
     * @param generation the number at the end of its account's name
     * @param step {@code create}, {@code switch} or {@code drop}; a rotation ends with the last
     * @param waitingFor the members whose agents have yet to take that step. Before {@code drop}, only those that delay
     *     the next one
     */
    public record PasswordInfo(String group, long generation, String step, List<String> waitingFor) {}

    /**
     * A join token without its secret.
     *
     * @param id the first part of the token
     * @param group the group that agents may join, or a prefix followed by {@code *}; empty for a token that joins
     *     masters
     * @param member the only member that may join; empty for any
     * @param hosts the hosts that an agent may claim besides the address that it connects from
     * @param usesLeft how many more hosts can join with it
     * @param expiresAtMillis the end of its validity
     * @param actor its creator
     */
    public record TokenInfo(
            String id,
            String group,
            String member,
            List<String> hosts,
            int usesLeft,
            long expiresAtMillis,
            String actor) {}

    /**
     * An issued certificate.
     *
     * @param group the agent's group; empty for a master
     * @param name the name of the member or master
     * @param hosts the holder's host names and IP addresses
     * @param issuer the master whose intermediate CA has signed it; empty for any other CA
     * @param expiresAtMillis the end of its validity
     * @param revoked whether its key or an issuer's key is revoked
     * @param waiting whether the agent is new, and is ignored until an admin accepts it
     */
    public record CertificateInfo(
            String group,
            String name,
            List<String> hosts,
            String issuer,
            long expiresAtMillis,
            boolean revoked,
            boolean waiting) {}
}
