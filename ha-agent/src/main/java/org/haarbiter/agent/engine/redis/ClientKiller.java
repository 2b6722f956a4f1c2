package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The commands that end the connections of all clients but the agent's own. The server goes through all its clients for each
 * command. For 9,000 clients, one command per client took 920 ms, and one per account 190 ms.
 */
final class ClientKiller {
    /** The most single connections that {@link #killApplications} closes at once, since the server does nothing else meanwhile. */
    private static final int MAX_SINGLE_KILLS = 1_000;

    private ClientKiller() {}

    /**
     * The kill commands for these clients.
     *
     * @param clients the answer to {@code CLIENT LIST TYPE normal}
     * @param agentUser the agent's account: of its connections, only those that aren't the agent's own are ended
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
     * The kill commands for applications only. Redis has no administrative sessions, so connections to the Unix socket count as such.
     *
     * @param clients the answer to {@code CLIENT LIST TYPE normal}
     * @param replicationUser the replicas' account, whose connections are of type normal during their handshake; null if they have none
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
            // Applications share the default account with replicas that have no other.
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

    /** A field of a line of {@code CLIENT LIST}; empty where it isn't there. */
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
