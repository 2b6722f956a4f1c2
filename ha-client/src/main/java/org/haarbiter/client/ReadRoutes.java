package org.haarbiter.client;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The servers that a master offers for a group's read name and traffic classes. Immutable. */
final class ReadRoutes {
    /** The master has offered nothing. */
    static final ReadRoutes NONE = new ReadRoutes(List.of(), List.of(), Map.of());

    /** The servers that are not lost, and do not lag too far. */
    final List<Endpoint> healthy;

    private final List<Endpoint> readers;

    /** By name in lower case, relative to the DNS zone. It includes the read name. */
    private final Map<String, List<Endpoint>> byName;

    private ReadRoutes(List<Endpoint> healthy, List<Endpoint> readers, Map<String, List<Endpoint>> byName) {
        this.healthy = healthy;
        this.readers = readers;
        this.byName = byName;
    }

    /**
     * Parses {@code readers GROUP HEALTHY COUNT NAME SERVERS...}, whose first name is the read name.
     *
     * @throws IllegalArgumentException if the message is malformed
     */
    static ReadRoutes parse(List<String> message) {
        List<String> pairs = MasterLink.pairs(message, 3);
        Map<String, List<Endpoint>> byName = new HashMap<>();
        for (int i = 0; i < pairs.size(); i += 2) {
            byName.put(pairs.get(i).toLowerCase(Locale.ROOT), servers(pairs.get(i + 1)));
        }
        return new ReadRoutes(servers(message.get(2)), pairs.isEmpty() ? List.of() : servers(pairs.get(1)), byName);
    }

    private static List<Endpoint> servers(String list) {
        List<Endpoint> servers = new ArrayList<>();
        for (String server : list.split(",", -1)) {
            if (!server.isEmpty()) {
                servers.add(MasterLink.endpoint(server));
            }
        }
        return List.copyOf(servers);
    }

    private static boolean beginsWith(String host, String name) {
        return (host + ".").regionMatches(true, 0, name + ".", 0, name.length() + 1);
    }

    /**
     * The servers for a URL's host, of which there may be none; null if the host stands for the primary. The default
     * read name is recognized whatever names the masters have.
     */
    @Nullable
    List<Endpoint> serversFor(String group, String host) {
        String longest = "";
        for (String name : byName.keySet()) {
            longest = name.length() > longest.length() && beginsWith(host, name) ? name : longest;
        }
        return byName.getOrDefault(longest, beginsWith(host, group + "-ro") ? readers : null);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof ReadRoutes
                && ((ReadRoutes) other).healthy.equals(healthy)
                && ((ReadRoutes) other).readers.equals(readers)
                && ((ReadRoutes) other).byName.equals(byName);
    }

    @Override
    public int hashCode() {
        return Objects.hash(healthy, readers, byName);
    }
}
