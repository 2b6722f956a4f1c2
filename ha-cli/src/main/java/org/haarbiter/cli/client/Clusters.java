package org.haarbiter.cli.client;

import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.api.GroupView;
import org.jspecify.annotations.Nullable;

/** The arbiter clusters of one fleet, each with its own masters and groups. Usually there is only one. */
public final class Clusters {
    private final SortedMap<String, ClientConfig> configs;
    private final String selected;
    private final int timeoutMillis;
    private final PrintWriter err;
    private final Map<String, AdminClient> clients = new TreeMap<>();

    /**
     * The result of querying one cluster.
     *
     * @param body the leader's response, or one master's local view if there is no leader; null if neither is available
     * @param failure why the leader did not respond; null if it did
     */
    public record QueryResult(
            @Nullable String body, @Nullable CliException failure) {
        /** The body; throws the failure if there is none. */
        public String requireBody() throws CliException {
            if (body == null) {
                throw Objects.requireNonNull(failure);
            }
            return body;
        }
    }

    /** Creates the set of clusters; {@code selected} is empty if no cluster was selected. */
    public Clusters(SortedMap<String, ClientConfig> configs, String selected, int timeoutMillis, PrintWriter err) {
        this.configs = configs;
        this.selected = selected;
        this.timeoutMillis = timeoutMillis;
        this.err = err;
    }

    /** Whether no masters are configured. */
    public boolean isEmpty() {
        return configs.isEmpty();
    }

    /** Treats each master of the selected clusters as a cluster of its own, named by its admin address. */
    public Clusters perMaster() throws CliException {
        TreeMap<String, ClientConfig> masters = new TreeMap<>();
        for (ClientConfig config : selected.isEmpty() ? configs.values() : List.of(config(selected))) {
            config.masters().forEach(master -> masters.put(master.toString(), config.onlyFor(master)));
        }
        return new Clusters(masters, "", timeoutMillis, err);
    }

    /** Whether there are several clusters and none is selected. */
    public boolean spansMultiple() {
        return selected.isEmpty() && configs.size() > 1;
    }

    /** The client of the named cluster. */
    public AdminClient clientNamed(String name) throws CliException {
        AdminClient client = clients.get(name);
        if (client == null) {
            client = new AdminClient(config(name), timeoutMillis);
            clients.put(name, client);
        }
        return client;
    }

    private ClientConfig config(String name) throws CliException {
        ClientConfig config = configs.get(name);
        if (config == null) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--cluster: '" + name + "' (must be one of 'clusters' in hactl.yaml, "
                            + (configs.isEmpty() || configs.containsKey(ClientConfig.UNNAMED)
                                    ? "which has none, or is overridden by --masters or HA_MASTERS"
                                    : String.join(", ", configs.keySet()))
                            + ")");
        }
        return config;
    }

    /** The client of the selected cluster, the only cluster, or the cluster that owns the group. */
    public AdminClient client(@Nullable String group) throws CliException {
        if (!spansMultiple()) {
            return clientNamed(selected.isEmpty() ? configs.firstKey() : selected);
        }
        if (group == null) {
            throw ambiguousCluster("this command is for one cluster", List.copyOf(configs.keySet()));
        }
        SortedMap<String, QueryResult> results = queryAll("/v1/groups/" + AdminClient.urlEncode(group));
        SortedMap<String, GroupView> views = groups(results);
        List<String> adopted = views.entrySet().stream()
                .filter(entry -> entry.getValue().epoch() > 0)
                .map(Map.Entry::getKey)
                .toList();
        for (Map.Entry<String, QueryResult> entry : results.entrySet()) {
            CliException failure = entry.getValue().failure();
            if (entry.getValue().body() == null && failure != null && failure.exitCode() != ExitCode.NOT_FOUND) {
                String message =
                        "cluster " + entry.getKey() + " cannot be queried for '" + group + "': " + failure.getMessage();
                if (adopted.isEmpty()) {
                    throw new CliException(failure.exitCode(), message);
                }
                err.println("hactl: " + message);
            }
        }
        List<String> owners = adopted.isEmpty() ? List.copyOf(views.keySet()) : adopted;
        if (owners.isEmpty()) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "no group '" + group + "' in any of the clusters " + String.join(", ", configs.keySet()));
        }
        if (owners.size() > 1) {
            throw ambiguousCluster("several clusters have a group '" + group + "'", owners);
        }
        return clientNamed(owners.get(0));
    }

    private static CliException ambiguousCluster(String reason, List<String> names) {
        return new CliException(ExitCode.USAGE, reason + ": give --cluster with one of " + String.join(", ", names));
    }

    /** Parses the group view from each response that has one, by cluster. */
    private SortedMap<String, GroupView> groups(SortedMap<String, QueryResult> results) throws CliException {
        TreeMap<String, GroupView> views = new TreeMap<>();
        for (Map.Entry<String, QueryResult> entry : results.entrySet()) {
            String body = entry.getValue().body();
            if (body != null) {
                views.put(entry.getKey(), clientNamed(entry.getKey()).read(body, GroupView.class));
            }
        }
        return views;
    }

    /** Queries all clusters in parallel, so that the timeouts of unreachable clusters overlap. */
    public SortedMap<String, QueryResult> queryAll(String path) throws CliException {
        TreeMap<String, CompletableFuture<QueryResult>> futures = new TreeMap<>();
        for (String name : configs.keySet()) {
            AdminClient client = clientNamed(name);
            futures.put(
                    name,
                    CompletableFuture.supplyAsync(() -> query(client, path), task -> new Thread(task, name).start()));
        }
        TreeMap<String, QueryResult> results = new TreeMap<>();
        futures.forEach((name, future) -> results.put(name, future.join()));
        return results;
    }

    private static QueryResult query(AdminClient client, String path) {
        try {
            return new QueryResult(client.get(path), null);
        } catch (CliException e) {
            try {
                return new QueryResult(e.exitCode() == ExitCode.NO_LEADER ? client.get(path + "?local=true") : null, e);
            } catch (CliException localFailure) {
                return new QueryResult(null, localFailure.exitCode() == ExitCode.NOT_FOUND ? e : localFailure);
            }
        }
    }
}
