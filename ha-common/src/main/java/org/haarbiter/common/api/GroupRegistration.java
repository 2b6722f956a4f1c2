package org.haarbiter.common.api;

import java.util.List;

/**
 * A group whose agents are still to report, as {@code register-group} announces it.
 *
 * @param engine {@code mysql}, {@code mariadb} or {@code redis}: what its agents will say
 * @param positionKind how its positions compare: {@code mysql_gtid}, {@code mariadb_gtid} or {@code replication_offset}
 * @param members the addresses of all its servers, {@code HOST:PORT}; 1 to {@value #MAX_MEMBERS}
 */
public record GroupRegistration(String engine, String positionKind, List<String> members) {

    /** The most servers that a group can be announced with. */
    public static final int MAX_MEMBERS = 64;

    /** Copies the list. */
    public GroupRegistration {
        members = List.copyOf(members);
    }
}
