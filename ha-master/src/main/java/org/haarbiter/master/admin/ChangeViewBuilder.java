package org.haarbiter.master.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.api.ChangeView;
import org.haarbiter.common.api.ChangesView;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.master.core.commands.ChangeCommands;
import org.haarbiter.master.core.commands.CommandArguments;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.state.Change;
import org.haarbiter.master.core.state.ChangeEntries;
import org.haarbiter.master.core.state.ChangeHistory;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Setting;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.jspecify.annotations.Nullable;

/** Builds the views of the change history. Thread-safe: it reads only the immutable state. */
public final class ChangeViewBuilder {
    /** Names the components of records as the options and files of hactl do. */
    private static final ObjectMapper MAPPER = JsonMapper.builder()
            .propertyNamingStrategy(PropertyNamingStrategies.KEBAB_CASE)
            .disable(MapperFeature.AUTO_DETECT_IS_GETTERS)
            .build();

    private ChangeViewBuilder() {}

    /**
     * Queries the history.
     *
     * @throws AdminException of kind {@link AdminException.Kind#NOT_FOUND} if the query names an unknown change or
     *     group
     */
    public static ChangesView build(ClusterState state, AdminBackend.ChangeQuery query) throws AdminException {
        ChangeHistory history = state.changes();
        List<Change> all = history.entries();
        if (query.id() != 0 && history.find(query.id()) == null) {
            throw AdminException.notFound(history.unknownMessage(query.id()));
        }
        String group = query.group();
        if (group != null
                && state.group(group) == null
                && !state.endpoints().containsKey(group)
                && all.stream().noneMatch(change -> change.request().group().equals(group))) {
            throw AdminException.notFound(
                    "no group '" + group + "' (must be an adopted group, an endpoint group, or in the history)");
        }
        List<Change> matching =
                all.stream().filter(change -> matches(change, query)).toList();
        List<ChangeView> views = new ArrayList<>();
        for (int i = matching.size() - 1; i >= 0 && views.size() < query.limit(); i--) {
            views.add(view(matching.get(i), state));
        }
        return new ChangesView(
                views,
                matching.size() > views.size(),
                all.isEmpty() ? 0 : all.get(0).id());
    }

    private static boolean matches(Change change, AdminBackend.ChangeQuery query) {
        Change.Request request = change.request();
        boolean fleetMarker =
                request.group().isEmpty() && request.command().equals(ChangeEntries.ReleaseMarked.COMMAND);
        return (query.id() == 0 || query.id() == change.id())
                && (query.group() == null || request.group().equals(query.group()) || fleetMarker)
                && (query.actor() == null || request.actor().contains(query.actor()))
                && change.timestampMillis() >= query.sinceMillis();
    }

    private static ChangeView view(Change change, ClusterState state) {
        Map<String, String> before = values(change.before());
        Map<String, String> after = values(change.after());
        Set<String> names = new LinkedHashSet<>(before.keySet());
        names.addAll(after.keySet());
        String problem = state.changes().undoProblem(change.id(), state);
        Change.Request request = change.request();
        return new ChangeView(
                change.id(),
                change.index(),
                change.timestampMillis(),
                request.command(),
                request.group(),
                request.actor(),
                request.reason(),
                request.summary(),
                EnumLabels.kebab(change.outcome()),
                change.before() == null ? "" : change.before().subject(),
                names.stream()
                        .map(name -> new ChangeView.ChangedValue(
                                name, before.getOrDefault(name, ""), after.getOrDefault(name, "")))
                        .filter(value -> !value.before().equals(value.after()))
                        .toList(),
                new ChangeView.UndoStatus(
                        request.undoes(),
                        problem == null ? "" : problem,
                        (ChangeCommands.undoNeedsAdmin(change) ? AccessRole.ADMIN : AccessRole.OPERATOR).label()));
    }

    /** The values of a setting by name; empty if its subject does not exist. */
    private static Map<String, String> values(@Nullable Setting setting) {
        Map<String, String> values = new LinkedHashMap<>();
        switch (setting) {
            case Setting.GroupPolicy policy -> {
                flatten("", MAPPER.valueToTree(policy.policy()), values);
                // Its only strings are enum constants.
                values.replaceAll((name, value) -> EnumLabels.kebab(value));
            }
            case Setting.Primary primary -> values.put("primary", primary.member());
            case Setting.TrafficRule rule -> {
                if (!rule.rule().equals(TrafficClass.REMOVED)) {
                    values.put("rule", rule.rule().describe());
                }
            }
            case Setting.Records set -> {
                if (!set.records().values().isEmpty()) {
                    values.put("values", String.join(", ", set.records().values()));
                    values.put("ttl-seconds", Integer.toString(set.records().ttlSeconds()));
                }
            }
            case Setting.Endpoints endpoints -> {
                if (endpoints.group() != null) {
                    addEndpoints(endpoints.group(), values);
                }
            }
            case Setting.EndpointOverride override -> {
                if (override.mode() != null) {
                    values.put("override", override.mode().describe());
                }
            }
            case Setting.Shared shared -> values.putAll(shared.values());
            case Setting.Described described -> values.put(described.name(), described.text());
            case null -> {}
        }
        return values;
    }

    private static void addEndpoints(EndpointGroup group, Map<String, String> values) {
        flatten("", MAPPER.valueToTree(CommandArguments.toSpec(group)), values);
        // The file says "certificate: trusted", and has no value for "any status".
        if ("true".equals(values.remove("check.verify-certificate"))) {
            values.put("check.certificate", "trusted");
        }
        values.remove("check.expected-status", "0");
        group.endpoints().forEach((name, endpoint) -> {
            if (endpoint.state().override() != null) {
                values.put(
                        "endpoints." + name + ".override",
                        endpoint.state().override().mode().describe());
            }
        });
    }

    private static void flatten(String name, JsonNode json, Map<String, String> values) {
        if (json.isObject()) {
            json.properties()
                    .forEach(field -> flatten(
                            name.isEmpty() ? field.getKey() : name + "." + field.getKey(), field.getValue(), values));
        } else if (json.isArray()) {
            values.put(name, json.valueStream().map(JsonNode::asText).collect(Collectors.joining(", ")));
        } else if (!json.isNull()) {
            values.put(name, json.asText());
        }
    }
}
