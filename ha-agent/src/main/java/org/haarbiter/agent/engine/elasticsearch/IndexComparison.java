package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.IndexNames;
import org.jspecify.annotations.Nullable;

/**
 * Finds the primary's indices, alias properties and mapped fields that this cluster is missing. Retains the primary's
 * last known state, so a difference is still reported after the primary fails, and clears when this cluster is fixed.
 * While neither cluster's state changes, a round costs one small request to each. Not thread-safe.
 */
final class IndexComparison {
    private static final long REQUEST_TIMEOUT_NANOS = 5_000_000_000L;

    /** Bounds memory: no further mappings are read while this many fields are missing. */
    private static final int MAX_MISSING_FIELDS = 5_000;

    private static final List<String> ALIAS_PROPERTIES = List.of("filter", "index_routing", "search_routing");

    /**
     * The parameters that affect search results. Others are ignored, since versions print different defaults for them.
     */
    private static final List<String> FIELD_PARAMETERS =
            List.of("analyzer", "search_analyzer", "normalizer", "format", "path", "index", "enabled");

    /** The definitions that dynamic mapping produces by default. */
    private static final Set<String> DYNAMIC = Set.of("object", "long", "float", "boolean", "date", "text");

    /**
     * The indices of one cluster, by {@linkplain IndexNames#original original name}, as of the cluster state
     * {@code stateUuid}.
     */
    private record Indices(String stateUuid, TreeMap<String, AliasedIndex> byName) {}

    /**
     * The fields of {@code primaryIndex} not yet found in this cluster, as definitions by path. {@code conflicts} are
     * those that the local index maps differently.
     */
    private record Missing(AliasedIndex primaryIndex, TreeMap<String, String> fields, TreeSet<String> conflicts) {}

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final HostPort primary;
    private final TreeMap<String, Missing> missing = new TreeMap<>();

    /** The recreated indices, whose documents must be compared again. */
    private final TreeSet<String> unverified = new TreeSet<>();

    /** The indices that this cluster lacks, and that the primary was about to delete when it was last read. */
    private Set<String> expired = Set.of();

    private final TreeSet<String> tooLarge = new TreeSet<>();

    /** The last known state on each cluster of every index that the primary has. */
    private final TreeMap<String, AliasedIndex> lastLocal = new TreeMap<>();

    private final TreeMap<String, AliasedIndex> lastPrimary = new TreeMap<>();
    private Indices localIndices = new Indices("", new TreeMap<>());
    private Indices primaryIndices = new Indices("", new TreeMap<>());

    /** True if either cluster has changed since the missing fields were last checked. */
    private boolean changed;

    IndexComparison(ElasticsearchSettings settings, JsonHttpClient client, HostPort primary) {
        this.settings = settings;
        this.client = client;
        this.primary = primary;
    }

    /** Reads the changes on the primary. After a failure, the last known state remains in use. */
    void readPrimary() throws HttpClientException {
        Indices current = read(primary, primaryIndices);
        if (current.byName().isEmpty()) {
            throw HttpClientException.rejected(404, "the primary has no index behind " + settings.aliases());
        }
        primaryIndices = current;
        for (Set<String> names :
                List.of(missing.keySet(), lastLocal.keySet(), lastPrimary.keySet(), unverified, tooLarge)) {
            names.retainAll(current.byName().keySet());
        }
        detectRecreated(current, lastPrimary);
        for (Map.Entry<String, AliasedIndex> index :
                current.byName().descendingMap().entrySet()) {
            Missing known = missing.get(index.getKey());
            if ((known == null || !known.primaryIndex().equals(index.getValue()))
                    && missingFieldCount() < MAX_MISSING_FIELDS) {
                tooLarge.remove(index.getKey());
                TreeMap<String, String> fields =
                        fields(primary, index.getValue().name());
                missing.put(
                        index.getKey(),
                        new Missing(index.getValue(), fields == null ? new TreeMap<>() : fields, new TreeSet<>()));
                changed = true;
                // Immediately, so that only one full mapping is in memory.
                removeMapped(index.getKey(), index.getKey());
            }
        }
    }

    /** Reads what has changed on this cluster. */
    void readLocal() throws HttpClientException {
        localIndices = read(settings.address(), localIndices);
        detectRecreated(localIndices, lastLocal);
        if (!changed) {
            return;
        }
        for (String index : localIndices.byName().keySet()) {
            removeMapped(index, index);
            for (String other : localIndices.byName().descendingKeySet()) {
                if (!other.equals(index) && lacksDynamicField(index)) {
                    removeMapped(index, other);
                }
            }
        }
        changed = false;
    }

    /** The first difference, as a clause that names the index; empty if there is none. */
    String difference() {
        for (Map.Entry<String, AliasedIndex> index : primaryIndices.byName().entrySet()) {
            String name = index.getKey();
            AliasedIndex local = localIndices.byName().get(name);
            if (hasExpiredHere(index.getValue())) {
                continue;
            }
            if (local == null) {
                return "index " + name + " is missing behind " + settings.aliases();
            }
            for (String alias : settings.aliases()) {
                JsonNode expected = index.getValue().aliases().path(alias);
                JsonNode actual = local.aliases().path(alias);
                if (expected.isMissingNode()) {
                    continue;
                }
                if (actual.isMissingNode()) {
                    return "index " + name + " is missing behind [" + alias + "]";
                }
                for (String property : ALIAS_PROPERTIES) {
                    if (!expected.path(property).equals(actual.path(property))) {
                        return "alias " + alias + " of index " + name + " has a different " + property;
                    }
                }
            }
            Missing known = missing.get(name);
            if (known != null && !known.fields().isEmpty()) {
                Map.Entry<String, String> field = known.fields().firstEntry();
                return "index " + name + " does not map field " + field.getKey() + " as " + field.getValue();
            }
        }
        return unverified.isEmpty()
                ? ""
                : "index " + unverified.first() + " was deleted and created again, and its documents do not match yet";
    }

    /** The primary's indices behind the alias, oldest first. */
    List<AliasedIndex> primaryIndices(String alias) {
        return AliasedIndex.behind(alias, primaryIndices.byName().values());
    }

    /** This cluster's indices behind the alias, oldest first. */
    List<AliasedIndex> localIndices(String alias) {
        return AliasedIndex.behind(alias, localIndices.byName().values());
    }

    /** The names of the primary's indices that this cluster lacks. */
    List<String> missingIndices() {
        return primaryIndices.byName().entrySet().stream()
                .filter(index ->
                        !localIndices.byName().containsKey(index.getKey()) && !hasExpiredHere(index.getValue()))
                .map(Map.Entry::getKey)
                .toList();
    }

    /**
     * Finds the missing indices that the primary is about to delete too. Each cluster does that at a slightly different
     * time.
     */
    void readExpired() throws HttpClientException {
        Set<String> found = new TreeSet<>();
        for (Map.Entry<String, AliasedIndex> index : primaryIndices.byName().entrySet()) {
            if (!localIndices.byName().containsKey(index.getKey())) {
                if (!new IlmSchedule(client, primary).isExpiring(index.getValue())) {
                    break;
                }
                found.add(index.getKey());
            }
        }
        expired = found;
    }

    /** True if this cluster lacks the primary's index, and need not have it. */
    boolean hasExpiredHere(AliasedIndex index) {
        return expired.contains(IndexNames.original(index.name()));
    }

    /** True if this cluster has had the primary's index, which it lacks now. */
    boolean wasDeletedHere(AliasedIndex index) {
        return lastLocal.containsKey(IndexNames.original(index.name()));
    }

    /**
     * True if an index was recreated, which may have left it without its documents. It is a difference until
     * {@link #markVerified}.
     */
    boolean needsVerification() {
        return !unverified.isEmpty();
    }

    /** Records that the documents match the primary's. */
    void markVerified() {
        unverified.clear();
    }

    /** The indices whose mappings exceed the size limit of a response, and are therefore not compared. */
    List<String> tooLarge() {
        return List.copyOf(tooLarge);
    }

    private int missingFieldCount() {
        return missing.values().stream()
                .mapToInt(index -> index.fields().size())
                .sum();
    }

    private void detectRecreated(Indices current, TreeMap<String, AliasedIndex> last) {
        current.byName().forEach((name, index) -> {
            if (!index.uuid().isEmpty() && primaryIndices.byName().containsKey(name)) {
                AliasedIndex before = last.put(name, index);
                if (before != null
                        && before.name().equals(index.name())
                        && !before.uuid().equals(index.uuid())) {
                    unverified.add(name);
                    missing.remove(name);
                }
            }
        });
    }

    /**
     * Removes from the missing fields of {@code index} those that the local index {@code mappedIn} has. Two clusters
     * never roll over at the same moment, so a dynamic field may land in another index here, and would otherwise be
     * missing forever.
     */
    private void removeMapped(String index, String mappedIn) throws HttpClientException {
        Missing known = missing.get(index);
        AliasedIndex localIndex = localIndices.byName().get(mappedIn);
        if (known == null || known.fields().isEmpty()) {
            return;
        }
        boolean sameIndex = index.equals(mappedIn);
        TreeMap<String, String> local = fields(settings.address(), localIndex == null ? mappedIn : localIndex.name());
        if (local == null) {
            if (sameIndex) {
                known.fields().clear();
            }
            return;
        }
        known.fields()
                .entrySet()
                .removeIf(field -> field.getValue().equals(local.get(field.getKey()))
                        && (sameIndex
                                || (isDynamic(field, local)
                                        && !known.conflicts().contains(field.getKey()))));
        if (sameIndex) {
            known.fields().keySet().stream().filter(local::containsKey).forEach(known.conflicts()::add);
        }
    }

    private boolean lacksDynamicField(String index) {
        Missing known = missing.get(index);
        return known != null
                && known.fields().entrySet().stream()
                        .anyMatch(field -> DYNAMIC.contains(field.getValue())
                                || field.getKey().endsWith(".keyword"));
    }

    private static boolean isDynamic(Map.Entry<String, String> field, TreeMap<String, String> mapping) {
        String path = field.getKey();
        return DYNAMIC.contains(field.getValue())
                || (path.endsWith(".keyword") && "text".equals(mapping.get(path.substring(0, path.lastIndexOf('.')))));
    }

    private Indices read(HostPort node, Indices before) throws HttpClientException {
        String stateUuid = get(node, "/_cluster/state/version?local=true")
                .path("state_uuid")
                .asText("");
        if (!stateUuid.isEmpty() && stateUuid.equals(before.stateUuid())) {
            return before;
        }
        JsonNode aliases = get(node, ElasticsearchHousekeeper.aliasPath(settings));
        JsonNode metadata = metadata(node, String.join(",", settings.aliases()), AliasedIndex.METADATA_FILTER);
        TreeMap<String, AliasedIndex> indices = new TreeMap<>();
        for (String name : ElasticsearchClusterState.indicesOf(settings.aliases(), aliases)) {
            indices.put(
                    IndexNames.original(name),
                    AliasedIndex.of(
                            name, metadata.path(name), aliases.path(name).path("aliases")));
        }
        indices.remove(settings.checkpointIndex());
        changed |= !indices.equals(before.byName());
        return new Indices(stateUuid, indices);
    }

    /**
     * The definitions of an index's fields, by path; empty if the index doesn't exist, and null if its mapping is too
     * large.
     */
    private @Nullable TreeMap<String, String> fields(HostPort node, String index) throws HttpClientException {
        TreeMap<String, String> fields = new TreeMap<>();
        try {
            JsonNode mapping = metadata(node, index, "metadata.indices.*.mappings")
                    .path(index)
                    .at("/mappings/_doc");
            collect("", mapping, fields);
        } catch (HttpClientException e) {
            if (e.kind() != HttpClientException.Kind.TOO_LONG) {
                throw e;
            }
            tooLarge.add(index);
            return null;
        }
        return fields;
    }

    private static void collect(String prefix, JsonNode parent, TreeMap<String, String> fields) {
        for (String kind : List.of("properties", "fields", "runtime")) {
            for (Map.Entry<String, JsonNode> field : parent.path(kind).properties()) {
                StringBuilder definition =
                        new StringBuilder(field.getValue().path("type").asText("object"));
                for (String parameter : FIELD_PARAMETERS) {
                    if (field.getValue().has(parameter)) {
                        definition
                                .append(", ")
                                .append(parameter)
                                .append(' ')
                                .append(field.getValue().get(parameter).asText());
                    }
                }
                fields.put(prefix + field.getKey(), definition.toString());
                collect(prefix + field.getKey() + ".", field.getValue(), fields);
            }
        }
    }

    /** Reads from the cluster state, which unlike {@code _mapping} needs no privilege beyond {@code monitor}. */
    private JsonNode metadata(HostPort node, String indices, String filter) throws HttpClientException {
        return get(
                        node,
                        "/_cluster/state/metadata/" + indices + "?local=true&ignore_unavailable=true&filter_path="
                                + filter)
                .at("/metadata/indices");
    }

    private JsonNode get(HostPort node, String path) throws HttpClientException {
        return client.request(node, "GET", path, "", System.nanoTime() + REQUEST_TIMEOUT_NANOS);
    }
}
