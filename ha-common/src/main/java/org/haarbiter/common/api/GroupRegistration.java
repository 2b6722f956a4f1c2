package org.haarbiter.common.api;

import java.util.List;

/**
 * A group whose agents have not reported yet, as given to {@code register-group}.
 *
 * @param engine the engine that its agents will report: {@code mysql}, {@code mariadb} or {@code redis}
 * @param protocol its replication protocol: {@code mysql}, {@code mariadb} or {@code redis}
 * @param members the addresses of all its servers, {@code HOST:PORT}; 1 to {@value #MAX_MEMBERS}
 */
public record GroupRegistration(String engine, String protocol, List<String> members) {

    /** The maximum number of servers in a registration. */
    public static final int MAX_MEMBERS = 64;

    public GroupRegistration {
        members = List.copyOf(members);
    }
}
