package org.haarbiter.cli;

import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.admin.GroupView;
import org.jspecify.annotations.Nullable;

/** The clusters of one fleet, each a quorum of masters with groups of its own. Mostly there is only one. */
final class Clusters {
    private final SortedMap<String, MastersSetting> settings;
    private final String chosen;
    private final int limitMillis;
    private final PrintWriter err;
    private final Map<String, AdminClient> clients = new TreeMap<>();

    /**
     * What a cluster said.
     *
     * @param body its leader's answer, or one master's while it has no leader; null if there is neither
     * @param failure why there is no leader's answer; null if there is one
     */
    record Said(@Nullable String body, @Nullable CliException failure) {}

    /** The name of the chosen cluster is empty if none was chosen. */
    Clusters(SortedMap<String, MastersSetting> settings, String chosen, int limitMillis, PrintWriter err) {
        this.settings = settings;
        this.chosen = chosen;
        this.limitMillis = limitMillis;
        this.err = err;
    }

    /** The name of the cluster that {@code --cluster} has chosen; empty for none. */
    String chosen() {
        return chosen;
    }

    /** True if there are several, and none is chosen. */
    boolean several() {
        return chosen.isEmpty() && settings.size() > 1;
    }

    /** The client of a cluster whose name the option gave. */
    AdminClient named(String option, String name) throws CliException {
        MastersSetting setting = settings.get(name);
        if (setting == null) {
            throw new CliException(
                    ExitCode.USAGE,
                    option + ": '" + name + "' (must be one of 'clusters' in hactl.yaml, "
                            + (settings.containsKey(MastersSetting.UNNAMED)
                                    ? "which has none, or is overruled by --masters or HA_MASTERS"
                                    : String.join(", ", settings.keySet()))
                            + ")");
        }
        AdminClient client = clients.get(name);
        if (client == null) {
            client = new AdminClient(setting, limitMillis);
            clients.put(name, client);
        }
        return client;
    }

    /** The client of the chosen cluster, the only one, or the one that has the group. */
    AdminClient client(@Nullable String group) throws CliException {
        if (!several()) {
            return named("--cluster", chosen.isEmpty() ? settings.firstKey() : chosen);
        }
        if (group == null) {
            throw which("this command is for one cluster", List.copyOf(settings.keySet()));
        }
        SortedMap<String, Said> all = askAll("/v1/groups/" + ArbiterCommand.segment(group));
        SortedMap<String, GroupView> known = groups(all);
        List<String> adopted = known.entrySet().stream()
                .filter(each -> each.getValue().epoch() > 0)
                .map(Map.Entry::getKey)
                .toList();
        for (Map.Entry<String, Said> each : all.entrySet()) {
            CliException failure = each.getValue().failure();
            if (each.getValue().body() == null && failure != null && failure.exitCode() != ExitCode.NOT_FOUND) {
                String sentence =
                        "cluster " + each.getKey() + " can't be asked for '" + group + "': " + failure.getMessage();
                if (adopted.isEmpty()) {
                    throw new CliException(failure.exitCode(), sentence);
                }
                err.println("hactl: " + sentence);
            }
        }
        List<String> having = adopted.isEmpty() ? List.copyOf(known.keySet()) : adopted;
        if (having.isEmpty()) {
            throw new CliException(
                    ExitCode.NOT_FOUND,
                    "no group '" + group + "' in any of the clusters " + String.join(", ", settings.keySet()));
        }
        if (having.size() > 1) {
            throw which("several clusters know a group '" + group + "'", having);
        }
        return named("--cluster", having.get(0));
    }

    private static CliException which(String why, List<String> names) {
        return new CliException(ExitCode.USAGE, why + ": give --cluster with one of " + String.join(", ", names));
    }

    /** The views of a group in the answers that have one, by cluster. */
    SortedMap<String, GroupView> groups(SortedMap<String, Said> all) throws CliException {
        TreeMap<String, GroupView> known = new TreeMap<>();
        for (Map.Entry<String, Said> each : all.entrySet()) {
            String body = each.getValue().body();
            if (body != null) {
                known.put(each.getKey(), named("--cluster", each.getKey()).read(body, GroupView.class));
            }
        }
        return known;
    }

    /** Asks all clusters at once, so that one that is lost costs its time only once. */
    SortedMap<String, Said> askAll(String path) throws CliException {
        TreeMap<String, CompletableFuture<Said>> asked = new TreeMap<>();
        for (String name : settings.keySet()) {
            AdminClient client = named("--cluster", name);
            asked.put(
                    name,
                    CompletableFuture.supplyAsync(() -> ask(client, path), task -> new Thread(task, name).start()));
        }
        TreeMap<String, Said> all = new TreeMap<>();
        asked.forEach((name, answer) -> all.put(name, answer.join()));
        return all;
    }

    private static Said ask(AdminClient client, String path) {
        try {
            return new Said(client.get(path), null);
        } catch (CliException e) {
            try {
                return new Said(e.exitCode() == ExitCode.NO_LEADER ? client.get(path + "?local=true") : null, e);
            } catch (CliException again) {
                return new Said(null, again.exitCode() == ExitCode.NOT_FOUND ? e : again);
            }
        }
    }
}
