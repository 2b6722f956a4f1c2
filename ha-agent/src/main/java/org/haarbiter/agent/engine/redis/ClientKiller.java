package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Builds the commands that disconnect all clients except the agent. The server scans all its clients for each command:
 * with 9,000 clients, one command per client took 920 ms, and one per account 190 ms.
 */
final class ClientKiller {
    /**
     * The maximum number of connections that one {@link #killApplications} call closes, since the server is blocked
     * meanwhile.
     */
    private static final int MAX_SINGLE_KILLS = 1_000;

    private ClientKiller() {}

    /**
     * Returns the kill commands for these clients.
     *
     * @param clients the response to {@code CLIENT LIST TYPE normal}
     * @param agentUser the agent's account; its connections are killed individually, to spare the agent's own
     * @param ownIds the agent's connections
     * @param currentId the connection that will send the commands
     */
    static List<String[]> killAll(String clients, String agentUser, List<Long> ownIds, long currentId) {
        List<String[]> kills = new ArrayList<>();
        TreeSet<String> users = new TreeSet<>();
        for (String client : clients.split("\n", -1)) {
            if (!client.startsWith("id=")) {
                continue;
            }
            long id = Long.parseLong(client.substring(3, client.indexOf(' ')));
            String user = field(client, " user=");
            if (!user.isEmpty() && !user.equals(agentUser)) {
                users.add(user);
            } else if (id != currentId && !ownIds.contains(id)) {
                kills.add(new String[] {"CLIENT", "KILL", "ID", Long.toString(id)});
            }
        }
        for (String user : users) {
            kills.add(new String[] {"CLIENT", "KILL", "TYPE", "normal", "USER", user});
        }
        return kills;
    }

    /**
     * Returns the kill commands for applications only. Redis has no administrative sessions, so Unix socket connections
     * count as such.
     *
     * @param clients the response to {@code CLIENT LIST TYPE normal}
     * @param replicationUser the replicas' account, whose connections are of type normal during their handshake; null
     *     if they have none
     * @param ownIds the agent's connections
     * @param currentId the connection that will send the commands
     */
    static List<String[]> killApplications(
            String clients, @Nullable String replicationUser, List<Long> ownIds, long currentId) {
        List<String[]> kills = new ArrayList<>();
        for (String client : clients.split("\n", -1)) {
            if (!client.startsWith("id=") || kills.size() == MAX_SINGLE_KILLS) {
                continue;
            }
            long id = Long.parseLong(field(client, "id="));
            String user = field(client, " user=");
            // Replicas without their own account share the default account with applications.
            boolean replica = user.equals(replicationUser) && !user.equals("default");
            if (id != currentId
                    && !ownIds.contains(id)
                    && !replica
                    && !field(client, " flags=").contains("U")) {
                kills.add(new String[] {"CLIENT", "KILL", "ID", Long.toString(id)});
            }
        }
        return kills;
    }

    /** A field of a {@code CLIENT LIST} line; empty if it is absent. */
    static String field(String client, String name) {
        int index = client.indexOf(name);
        if (index < 0) {
            return "";
        }
        int from = index + name.length();
        int end = client.indexOf(' ', from);
        return client.substring(from, end < 0 ? client.length() : end);
    }
}
