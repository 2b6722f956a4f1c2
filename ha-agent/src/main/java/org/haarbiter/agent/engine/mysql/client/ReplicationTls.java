package org.haarbiter.agent.engine.mysql.client;

import org.jspecify.annotations.Nullable;

/**
 * The TLS settings of a replica's connection to its source. A manually configured channel keeps its own settings when
 * it is repointed, except with {@link Mode#VERIFIED}.
 *
 * @param mode the TLS mode
 * @param caFile a file, readable by the server, with the CAs that may sign a source's certificate; null except with
 *     {@link Mode#VERIFIED}
 * @param crlFile a file, readable by the server, with the certificates that the CA has revoked; null for none
 */
public record ReplicationTls(
        Mode mode, @Nullable String caFile, @Nullable String crlFile) {

    /** The TLS modes. */
    public enum Mode {
        /**
         * The server's default. MySQL 9 requires encryption but verifies nothing, and reads the system's entire CA
         * bundle on each connect (measured: 15 ms of CPU time). MariaDB 10.11 does not encrypt; 11.8 requires
         * encryption.
         */
        SERVER_DEFAULT,
        /** No encryption. */
        DISABLED,
        /**
         * Encrypted. The source's certificate must be signed by a CA in the file and match the host of the source's
         * {@code address}. Without this, any server at that address obtains the replication password.
         */
        VERIFIED,
        /**
         * As {@link #SERVER_DEFAULT}, until {@code hactl adopt} has set up certificates and verification: see
         * {@link ChannelTls}.
         */
        AUTOMATIC
    }

    /** No encryption. */
    public static final ReplicationTls NONE = new ReplicationTls(Mode.DISABLED, null);

    /** Checks that a CA file is given if and only if the mode requires one. */
    public ReplicationTls {
        if ((mode == Mode.VERIFIED) != (caFile != null)) {
            throw new IllegalArgumentException("replication-ca-file: " + caFile
                    + " (must be given with replication-tls: verified, and only with it)");
        }
    }

    /** Settings without a revocation list. */
    public ReplicationTls(Mode mode, @Nullable String caFile) {
        this(mode, caFile, null);
    }

    /**
     * The CHANGE REPLICATION SOURCE or CHANGE MASTER options for each new source, with a leading comma; empty for none.
     */
    public String sourceOptions(String prefix) {
        return mode == Mode.VERIFIED
                ? ", " + prefix + "_SSL=1, " + prefix + "_SSL_VERIFY_SERVER_CERT=1, " + prefix + "_SSL_CA="
                        + SqlLiterals.quote(String.valueOf(caFile))
                        + (crlFile == null ? "" : ", " + prefix + "_SSL_CRL=" + SqlLiterals.quote(crlFile))
                : "";
    }

    /** The additional options for a new channel. */
    public String newChannelOptions(String prefix) {
        return mode == Mode.DISABLED ? ", " + prefix + "_SSL=0" : "";
    }
}
