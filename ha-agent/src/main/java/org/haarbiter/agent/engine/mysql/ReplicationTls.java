package org.haarbiter.agent.engine.mysql;

import org.jspecify.annotations.Nullable;

/**
 * The encryption of a replica's connection to its source. A connection that an operator has set up keeps its setting when it is only
 * pointed to another source, except with {@link Mode#VERIFIED}.
 *
 * @param mode the kind of encryption
 * @param caFile a file that the server can read, with the authorities that may sign a source's certificate; null except with
 *     {@link Mode#VERIFIED}
 */
public record ReplicationTls(Mode mode, @Nullable String caFile) {

    /** The kinds of encryption. */
    public enum Mode {
        /**
         * The server's own default. MySQL 9 demands encryption and checks nothing; at each connect it reads the system's whole bundle of
         * authorities, here 15 ms of processor time. MariaDB doesn't encrypt.
         */
        SERVER_DEFAULT,
        /** No encryption. */
        DISABLED,
        /**
         * Encrypted; the source's certificate must be signed by the authority in the file, and name the host of the source's {@code address}.
         * Else whoever answers there gets the replication account's password.
         */
        VERIFIED
    }

    /** No encryption. */
    public static final ReplicationTls NONE = new ReplicationTls(Mode.DISABLED, null);

    /** Checks that a file is there exactly where it is needed. */
    public ReplicationTls {
        if ((mode == Mode.VERIFIED) != (caFile != null)) {
            throw new IllegalArgumentException("replication-ca-file: " + caFile
                    + " (must be given with replication-tls: verified, and only with it)");
        }
    }

    /** The options of CHANGE REPLICATION SOURCE or CHANGE MASTER to go with each new source, with a leading comma; empty for none. */
    String sourceOptions(String prefix) {
        return mode == Mode.VERIFIED
                ? ", " + prefix + "_SSL=1, " + prefix + "_SSL_VERIFY_SERVER_CERT=1, " + prefix + "_SSL_CA="
                        + SqlLiterals.quote(String.valueOf(caFile))
                : "";
    }

    /** The additional options for a connection that didn't exist before. */
    String newChannelOptions(String prefix) {
        return mode == Mode.DISABLED ? ", " + prefix + "_SSL=0" : "";
    }
}
