package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.IndexNames;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executes engine commands. Client writes are disabled by leaving the aliases without a write index, which is a single
 * persistent cluster state update. This does not block the stream's consumer, which writes directly to the indices. A
 * fence also sets the cluster block that rejects all writes.
 */
final class ElasticsearchOperations {
    private static final Logger LOG = LoggerFactory.getLogger(ElasticsearchOperations.class);
    private static final long POLL_NANOS = 3_000_000;
    private static final int FORBIDDEN = 403;
    private static final long LOOKUP_TIMEOUT_NANOS = 5_000_000_000L;
    private static final Set<Integer> ABSENT = Set.of(400, 404, 405);
    private static final String WRITE_INDEX = "is_write_index";

    /**
     * The request bodies that remove an operator's write block. Each has one setting, because under the block
     * OpenSearch rejects a request with two.
     */
    private static final List<String> CLEAR_OPERATOR_BLOCK = List.of(
            "{\"persistent\":{\"" + ElasticsearchClusterState.READ_ONLY_ALLOW_DELETE + "\":null}}",
            "{\"transient\":{\"" + ElasticsearchClusterState.READ_ONLY_ALLOW_DELETE + "\":null}}");

    private static final long MIN_TIMEOUT_NANOS = 100_000_000;

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final ElasticsearchProbe probe;
    private final ElasticsearchHousekeeper housekeeper;
    private final ExitHandler exitHandler;

    ElasticsearchOperations(
            ElasticsearchSettings settings,
            JsonHttpClient client,
            ElasticsearchProbe probe,
            ElasticsearchHousekeeper housekeeper,
            ExitHandler exitHandler) {
        this.settings = settings;
        this.client = client;
        this.probe = probe;
        this.housekeeper = housekeeper;
        this.exitHandler = exitHandler;
    }

    /** The request body that sets or removes the cluster-wide write block. */
    static String readOnlyBody(boolean enabled) {
        return "{\"persistent\":{\"" + ElasticsearchClusterState.READ_ONLY + "\":" + (enabled ? "true" : "null") + "}}";
    }

    /**
     * Enables or disables writes through all aliases in one step.
     *
     * @throws HttpClientException if the request fails, or if not every node acknowledges that writes are disabled
     */
    static void setAliasesWritable(
            ElasticsearchSettings settings, JsonHttpClient client, boolean writable, long deadline)
            throws HttpClientException {
        String path = ElasticsearchHousekeeper.aliasPath(settings);
        JsonNode aliases = client.request(settings.address(), "GET", path, "", deadline);
        while (true) {
            setWriteIndices(settings, client, aliases, writable, deadline);
            if (writable) {
                return;
            }
            // A rollover since the aliases were read has made another index writable. None can follow once no index is.
            TreeSet<String> known = ElasticsearchClusterState.indicesOf(settings.aliases(), aliases);
            aliases = client.request(settings.address(), "GET", path, "", deadline);
            if (known.containsAll(ElasticsearchClusterState.indicesOf(settings.aliases(), aliases))) {
                return;
            }
        }
    }

    private static void setWriteIndices(
            ElasticsearchSettings settings, JsonHttpClient client, JsonNode aliases, boolean writable, long deadline)
            throws HttpClientException {
        ObjectNode request = JsonNodeFactory.instance.objectNode();
        ArrayNode actions = request.putArray("actions");
        List<String> changed = new ArrayList<>();
        for (String alias : settings.aliases()) {
            for (String index : indicesToChange(alias, aliases, writable)) {
                // An add action replaces the whole alias, so it must repeat the filter, the routing and is_hidden.
                ObjectNode add = actions.addObject().putObject("add");
                aliases.path(index)
                        .path("aliases")
                        .path(alias)
                        .properties()
                        .forEach(property -> add.set(property.getKey(), property.getValue()));
                add.put("index", index).put("alias", alias).put(WRITE_INDEX, writable);
                changed.add(alias + " on " + index);
            }
        }
        if (actions.isEmpty()) {
            if (writable) {
                throw HttpClientException.rejected(404, "none of the aliases " + settings.aliases() + " exists");
            }
            return;
        }
        // Enabling needs no acknowledgement: a node that lags only rejects clients a little longer.
        String description = WRITE_INDEX + "=" + writable + " for alias " + String.join(", ", changed);
        updateClusterState(settings, client, "POST", "/_aliases", request.toString(), description, !writable, deadline);
    }

    /** The indices to which clients write, or would after a promotion, from an {@code _alias} response. */
    static List<String> writeIndices(List<String> aliasNames, JsonNode aliases) {
        return aliasNames.stream()
                .flatMap(alias -> indicesToChange(alias, aliases, true).stream())
                .toList();
    }

    /**
     * The indices whose {@code is_write_index} must be set to enable or disable writes through an alias; empty if the
     * alias does not exist.
     */
    private static List<String> indicesToChange(String alias, JsonNode aliases, boolean writable) {
        List<String> indices = new ArrayList<>(ElasticsearchClusterState.indicesOf(List.of(alias), aliases));
        indices.sort(IndexNames.OLDEST_FIRST);
        // Skip indices whose flag is already false: an archived index may be read-only, and would fail the entire
        // request.
        List<String> writeIndices = indices.stream()
                .filter(index -> aliases.path(index)
                        .path("aliases")
                        .path(alias)
                        .path(WRITE_INDEX)
                        .asBoolean(!writable))
                .toList();
        // After a rollover the newest index is the write index. Disabling it again confirms that every node has the
        // change.
        return writeIndices.isEmpty() && !indices.isEmpty() ? List.of(indices.getLast()) : writeIndices;
    }

    /**
     * Sends and logs a cluster state update.
     *
     * @param description the change, for the log
     * @param requireAck true if every node must acknowledge the change in time
     */
    static void updateClusterState(
            ElasticsearchSettings settings,
            JsonHttpClient client,
            String method,
            String path,
            String body,
            String description,
            boolean requireAck,
            long deadline)
            throws HttpClientException {
        long timeoutMillis = Math.max(1, (deadline - System.nanoTime()) / 1_000_000);
        JsonNode response;
        try {
            response = client.request(
                    settings.address(),
                    method,
                    path + "?timeout=" + timeoutMillis + "ms&master_timeout=" + timeoutMillis + "ms",
                    body,
                    deadline);
        } catch (HttpClientException e) {
            if (e.kind() != HttpClientException.Kind.REJECTED) {
                LOG.info("may have changed the cluster: {} {} {}: {}", method, path, description, e.getMessage());
            }
            throw e;
        }
        LOG.info("changed the cluster: {} {} {}", method, path, description);
        if (requireAck && !response.path("acknowledged").asBoolean()) {
            throw HttpClientException.timeout("not every node acknowledged " + method + " " + path + " in time");
        }
    }

    /** The node's response; a missing node if it has no such API or object. */
    static JsonNode getIfPresent(JsonHttpClient client, HostPort node, String path) throws HttpClientException {
        try {
            return client.request(node, "GET", path, "", System.nanoTime() + LOOKUP_TIMEOUT_NANOS);
        } catch (HttpClientException e) {
            if (!ABSENT.contains(e.status())) {
                throw e;
            }
            return MissingNode.getInstance();
        }
    }

    /** Updates cluster or index settings, and logs the change. */
    static void put(ElasticsearchSettings settings, JsonHttpClient client, String path, String body, long deadline)
            throws HttpClientException {
        updateClusterState(settings, client, "PUT", path, body, body, false, deadline);
    }

    void fence(long minDeadline, GracePeriod gracePeriod) throws EngineException {
        ElasticsearchProbe.NodeProcess node = probe.monitor().requireKnown("fencing");
        if (node.process().pollExit() != null) {
            return;
        }
        // The cluster has no elected node, or this node is hung.
        long killNanos = System.nanoTime() + gracePeriod.remainingNanos();
        while (!probe.isElected()) {
            ElasticsearchClusterState state = probe.cluster();
            if ((state != null && state.readOnly()) || node.process().pollExit() != null) {
                return;
            }
            if (System.nanoTime() - killNanos >= 0) {
                exitHandler.kill(
                        node.process(),
                        new KillRequest.FenceTimeout(
                                "its cluster must be fenced, which is not possible through node " + node.name(),
                                false));
                return;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        String problem = "";
        long start = System.nanoTime();
        boolean aliasesFenced = false;
        boolean forbidden = false;
        long deadline = Math.max(minDeadline, start + gracePeriod.remainingNanos());
        while (System.nanoTime() - deadline < 0) {
            try {
                if (forbidden) {
                    ElasticsearchClusterState current = fetchState(deadline);
                    if (current.readOnly()) {
                        // The agents' block is already set. It prevents all changes, including setting it again.
                        housekeeper.stopComparison();
                        return;
                    }
                    // Replace an operator's block with the agents' own: removing the operator's later would enable
                    // writes.
                    for (String body : current.otherWriteBlock().isEmpty() ? List.<String>of() : CLEAR_OPERATOR_BLOCK) {
                        put(settings, client, "/_cluster/settings", body, deadline);
                    }
                    forbidden = false;
                }
                if (!aliasesFenced) {
                    setAliasesWritable(settings, client, false, deadline);
                    aliasesFenced = true;
                }
                updateClusterState(
                        settings,
                        client,
                        "PUT",
                        "/_cluster/settings",
                        readOnlyBody(true),
                        readOnlyBody(true),
                        true,
                        deadline);
                housekeeper.stopComparison();
                LOG.info("fenced in {} ms", (System.nanoTime() - start) / 1_000_000);
                return;
            } catch (HttpClientException e) {
                problem = String.valueOf(e.getMessage());
                if (node.process().pollExit() != null) {
                    return;
                }
                if (e.status() == FORBIDDEN) {
                    forbidden = true;
                    LockSupport.parkNanos(POLL_NANOS);
                }
            }
            deadline = Math.max(minDeadline, System.nanoTime() + gracePeriod.remainingNanos());
        }
        exitHandler.kill(
                node.process(),
                new KillRequest.FenceTimeout(
                        "the cluster could not be fenced in time: " + problem,
                        probe.monitor().writability().isFenced()));
    }

    /** Fetches the current cluster state, since the last probe may predate the block that rejected the request. */
    private ElasticsearchClusterState fetchState(long deadline) throws HttpClientException {
        return ElasticsearchClusterState.of(
                client.request(
                        settings.address(),
                        "GET",
                        ElasticsearchClusterState.path(settings.checkpointIndex()),
                        "",
                        deadline),
                null,
                probe.cluster());
    }

    /**
     * Rejects new writes, without waiting for those in flight. Clients append a write to the stream before they send it
     * here, so from now on the stream's end includes every write that this cluster may still acknowledge.
     *
     * @return the updated observation; null if there was none before
     */
    @Nullable
    Observation drain(long deadline) throws EngineException {
        String operation = "disabling writes";
        requireElected(operation);
        // A failed drain enables writes again.
        probe.monitor().writability().beginEnablingWrites();
        try {
            disableWritesUnlessFenced(deadline);
            Observation before = probe.monitor().last();
            return before == null ? null : before.withWritable(false);
        } catch (HttpClientException e) {
            try {
                setAliasesWritable(settings, client, true, System.nanoTime() + 1_000_000_000);
            } catch (HttpClientException rollbackFailure) {
                throw new EngineException(
                        operation + ": " + e.getMessage() + "; writes could not be enabled again: "
                                + rollbackFailure.getMessage(),
                        e);
            }
            throw new EngineException(operation + ": " + e.getMessage() + "; writes are enabled again", e);
        } finally {
            probe.monitor().writability().endEnablingWrites();
        }
    }

    /**
     * A drain that outlasts the lease is followed by a fence, whose block makes alias changes impossible and
     * unnecessary.
     */
    private void disableWritesUnlessFenced(long deadline) throws HttpClientException {
        try {
            setAliasesWritable(settings, client, false, deadline);
        } catch (HttpClientException e) {
            if (e.status() != FORBIDDEN || !fetchState(deadline).readOnly()) {
                throw e;
            }
        }
    }

    /** Waits until all writes admitted before this call have finished on the nodes. */
    private void awaitInFlightWrites(long deadline) throws HttpClientException {
        TreeSet<String> pending = inFlightWrites(deadline);
        while (!pending.isEmpty()) {
            if (System.nanoTime() - deadline >= 0) {
                throw HttpClientException.timeout(pending.size() + " writes are still in flight");
            }
            LockSupport.parkNanos(POLL_NANOS);
            pending.retainAll(inFlightWrites(deadline));
        }
    }

    /** The task IDs of the writes in flight. */
    private TreeSet<String> inFlightWrites(long deadline) throws HttpClientException {
        JsonNode tasks = client.request(
                settings.address(),
                "GET",
                "/_tasks?actions=indices:data/write/*&timeout=1s&filter_path=node_failures.type,nodes.*.tasks.*.id",
                "",
                deadline);
        if (tasks.path("node_failures").size() > 0) {
            throw HttpClientException.timeout("not every node reported its in-flight writes");
        }
        TreeSet<String> ids = new TreeSet<>();
        for (JsonNode node : tasks.path("nodes")) {
            node.path("tasks").fieldNames().forEachRemaining(ids::add);
        }
        return ids;
    }

    void seal(long deadline) throws EngineException {
        requireElected("waiting for in-flight writes");
        ElasticsearchClusterState state = probe.cluster();
        if (state != null && state.readOnly()) {
            try {
                awaitInFlightWrites(deadline);
            } catch (HttpClientException e) {
                throw new EngineException("waiting for in-flight writes: " + e.getMessage(), e);
            }
        }
        probe.markSealed();
    }

    void resumeStream(long deadline) throws EngineException {
        String operation = "resuming the stream";
        requireElected(operation);
        try {
            // The last probe may predate the block of a fence that timed out.
            if (fetchState(deadline).readOnly()) {
                clearReadOnly(operation, deadline);
            }
        } catch (HttpClientException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        }
    }

    void promote(PromoteRequest request, BooleanSupplier leaseValid, long deadline) throws EngineException {
        String operation = "enabling writes";
        requireElected(operation);
        // Releasing the shards disables writes through the aliases, so it must come first.
        while (probe.shardsHeld()) {
            if (System.nanoTime() - deadline >= 0) {
                throw new EngineException(operation + ": the cluster's shards have not been started yet");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        probe.monitor().writability().beginEnablingWrites();
        try {
            ElasticsearchClusterState state = probe.cluster();
            if (state != null && state.readOnly()) {
                // The stream's consumer may still have messages to apply.
                clearReadOnly(operation, deadline);
            }
            awaitApplied(request.targetPosition(), deadline);
            enableWrites(request, leaseValid, deadline);
        } catch (HttpClientException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        } finally {
            probe.monitor().writability().endEnablingWrites();
        }
        probe.setSource(null, true);
    }

    private void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, long deadline)
            throws EngineException, HttpClientException {
        Lock rolloverLock = housekeeper.rolloverLock();
        while (!rolloverLock.tryLock()) {
            if (System.nanoTime() - deadline >= 0) {
                throw new EngineException(
                        "enabling writes: a rollover of the old primary is still being repeated here");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        try {
            JsonNode aliases = client.request(
                    settings.address(), "GET", ElasticsearchHousekeeper.aliasPath(settings), "", deadline);
            if (!leaseValid.getAsBoolean()) {
                throw new EngineException(
                        "writes stay disabled: the lease for epoch " + request.epoch() + " has expired");
            }
            setWriteIndices(settings, client, aliases, true, deadline);
            housekeeper.stopComparison();
        } finally {
            rolloverLock.unlock();
        }
    }

    /** Removes the stored difference from a cluster that an operator has promoted despite it. */
    void finishPromotion(long deadline) throws EngineException {
        // A promotion whose last request has timed out has not done this.
        housekeeper.stopComparison();
        probe.setSource(null, true);
        ElasticsearchClusterState state = probe.cluster();
        if (state != null && !state.mismatch().isEmpty()) {
            try {
                put(settings, client, "/_cluster/settings", ConsistencyCheck.mismatchSettingBody(""), deadline);
            } catch (HttpClientException e) {
                throw new EngineException("removing " + ElasticsearchClusterState.MISMATCH + ": " + e.getMessage(), e);
            }
        }
    }

    /**
     * Removes the agents' write block. Throws if any alias is writable: aliases cannot be changed under the block, and
     * removing it would admit client writes immediately.
     */
    private void clearReadOnly(String operation, long deadline) throws EngineException, HttpClientException {
        JsonNode aliases =
                client.request(settings.address(), "GET", ElasticsearchHousekeeper.aliasPath(settings), "", deadline);
        TreeSet<String> writable = ElasticsearchClusterState.writableAliases(aliases);
        writable.retainAll(settings.aliases());
        if (!writable.isEmpty()) {
            throw new EngineException(operation + ": " + ElasticsearchClusterState.READ_ONLY
                    + " is set, and the aliases " + writable
                    + " are writable: stop their clients, then manually set " + ElasticsearchClusterState.READ_ONLY
                    + " to null and is_write_index of these aliases to false");
        }
        put(settings, client, "/_cluster/settings", readOnlyBody(false), deadline);
    }

    private void awaitApplied(String targetPosition, long deadline) throws EngineException, HttpClientException {
        Position target = ReplicationProtocol.STREAM.parse(targetPosition);
        Observation last = probe.monitor().last();
        if (last != null
                && target.minus(ReplicationProtocol.STREAM.parse(last.applied()))
                        .isEmpty()) {
            return;
        }
        String applied = readApplied(deadline);
        while (true) {
            Position missing = target.minus(ReplicationProtocol.STREAM.parse(applied));
            if (missing.isEmpty()) {
                return;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw new EngineException("applying the stream up to " + missing + ": timed out at position '" + applied
                        + "'; check that the stream's consumer is running");
            }
            LockSupport.parkNanos(POLL_NANOS);
            applied = readApplied(deadline);
        }
    }

    private String readApplied(long deadline) throws HttpClientException {
        Checkpoints checkpoints = new Checkpoints();
        String ids = housekeeper.partitions();
        if (!ids.isEmpty()) {
            long requestedNanos = System.nanoTime();
            checkpoints.update(
                    client.request(
                                    settings.address(),
                                    "POST",
                                    Checkpoints.path(settings),
                                    Checkpoints.requestBody(ids),
                                    Math.max(deadline, System.nanoTime() + MIN_TIMEOUT_NANOS))
                            .path("docs"),
                    requestedNanos,
                    System.nanoTime());
        }
        return checkpoints.applied();
    }

    void follow(FollowRequest request, long deadline) throws EngineException {
        String operation = "replicating from the stream";
        requireElected(operation);
        try {
            ElasticsearchClusterState state = probe.cluster();
            if (state != null && state.readOnly()) {
                clearReadOnly(operation, deadline);
            }
            setAliasesWritable(settings, client, false, deadline);
        } catch (HttpClientException e) {
            throw new EngineException(operation + ": " + e.getMessage(), e);
        }
        housekeeper.startComparison(request.source());
        probe.setSource(request.source(), request.sendsAcks());
    }

    private void requireElected(String operation) throws EngineException {
        ElasticsearchProbe.NodeProcess node = probe.monitor().server();
        if (node == null || !probe.isElected()) {
            throw new EngineException(operation + ": only the elected node's agent can do this, and "
                    + (node == null ? "the node at " + settings.address() : node.name()) + " is not elected");
        }
    }
}
