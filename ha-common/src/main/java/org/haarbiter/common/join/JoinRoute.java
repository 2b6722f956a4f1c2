package org.haarbiter.common.join;

import org.haarbiter.common.model.text.EnumLabels;

/** The routes of the join port. Each takes a {@code JoinRequest} by POST, and returns a {@code JoinResponse}. */
public enum JoinRoute {
    /** Returns the cluster ID and the root CAs, to any client. */
    CA,
    /** Returns the group that a token admits an agent to; for a master token, the settings to copy. */
    TOKEN,
    /** Issues an agent's first certificate. Needs a token of its group. */
    ENROLL_AGENT,
    /** Issues a master's intermediate CA. Needs a master token. */
    ENROLL_MASTER,
    /** Reissues the agent certificate that the client presents. */
    RENEW_AGENT,
    /** Returns the replication password of the calling agent's group, and records the agent's progress with it. */
    REPLICATION_PASSWORD,
    /**
     * Returns the CA and the CRL of the calling agent's database servers, and a certificate for the request's RSA key
     * if it has one.
     */
    CERTIFY_DATABASE,
    /** Reissues the intermediate CA of the calling master. Only the master with the root key does this. */
    RENEW_INTERMEDIATE,
    /** Records the addresses and the CA of the calling master, and makes it a voter if it is joining. */
    REGISTER;

    /** The HTTP path, such as {@code /v1/enroll-agent}. */
    public String path() {
        return "/v1/" + EnumLabels.kebab(this);
    }
}
