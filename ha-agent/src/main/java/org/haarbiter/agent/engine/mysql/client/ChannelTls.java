package org.haarbiter.agent.engine.mysql.client;

import org.jspecify.annotations.Nullable;

/**
 * The TLS settings of the default channel that are in effect: the agent's own, unless an adoption or a release has
 * overridden them. Thread-safe.
 */
public final class ChannelTls {

    private final ReplicationTls configured;
    private volatile @Nullable ReplicationTls override;

    ChannelTls(ReplicationTls configured) {
        this.configured = configured;
    }

    /** The settings for the channel, and for the agent's own logins at other members. */
    public ReplicationTls current() {
        ReplicationTls tls = override;
        return tls == null ? configured : tls;
    }

    /**
     * Replaces the automatic mode. Any other mode is the operator's choice, and is applied to the channel instead: it
     * is the way out when the verification keeps a replica from connecting, because neither an adoption nor a release
     * can run then.
     *
     * @param tls settings without a CA to remove the verification from the channel; null to leave the channel as it is
     */
    public void override(@Nullable ReplicationTls tls) {
        override = tls == null || configured.mode() == ReplicationTls.Mode.AUTOMATIC ? tls : configured;
    }

    /** As {@link ReplicationTls#sourceOptions}. */
    public String sourceOptions(String prefix) {
        ReplicationTls tls = override;
        if (tls == null) {
            return configured.sourceOptions(prefix);
        }
        // The channel may still have the CRL of the arbiter's CA, with which it would reject the certificates of any
        // other.
        return tls.caFile() != null
                ? tls.sourceOptions(prefix)
                        + (tls.crlFile() == null && tls.equals(configured) ? ", " + prefix + "_SSL_CRL=''" : "")
                : ", " + prefix + "_SSL_VERIFY_SERVER_CERT=0, " + prefix + "_SSL_CA='', " + prefix + "_SSL_CRL=''";
    }

    /**
     * False if a channel with these options must be changed even if its source stays the same. The CA file is empty for
     * none.
     */
    public boolean isAppliedTo(boolean verifies, String caFile) {
        ReplicationTls tls = override;
        return tls == null || (tls.caFile() == null ? caFile.isEmpty() : verifies && caFile.equals(tls.caFile()));
    }
}
