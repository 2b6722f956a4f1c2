package org.haarbiter.testkit.server;

/** The settings of a MySQL, MariaDB or Redis server, apart from its addresses, files and accounts. */
public enum BaseSettings {
    /** The vendor's defaults, for runs without the arbiter. A SQL server also has GTIDs and a durable binary log. */
    STOCK,
    /** The vendor's defaults and what adoption sets, which is what a user gets. For measurements and the chaos test. */
    ADOPTED,
    /**
     * As {@link #ADOPTED}, for functional tests and fleets, whose many servers share a machine. A SQL server has small
     * buffers and does not spin. Redis has short timeouts and takes no snapshots.
     */
    COMPACT
}
