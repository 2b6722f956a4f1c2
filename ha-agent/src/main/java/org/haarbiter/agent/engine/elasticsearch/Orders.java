package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.process.DeathWatch;
import org.haarbiter.http.Rest;
import org.haarbiter.http.RestProblem;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out commands. A cluster is closed to clients by leaving their aliases without a write index. That is one change of the
 * cluster's state, and the cluster keeps it. It doesn't hold up the stream's consumer, which writes to the indices behind the
 * aliases. A fence adds the block that refuses every write.
 */
final class Orders {
    private static final Logger LOG = LoggerFactory.getLogger(Orders.class);
    private static final long POLL_NANOS = 3_000_000;
    private static final int FORBIDDEN = 403;
    private static final String WRITE_INDEX = "is_write_index";
    private static final Pattern NUMBER = Pattern.compile("[0-9]+");

    /** The longest index name that Elasticsearch accepts, in bytes. */
    private static final int LONGEST_NAME = 255;

    /**
     * The request bodies that lift an operator's write block. Each has one setting: under the block, OpenSearch takes no request with
     * two.
     */
    private static final List<String> OTHER_ORDER_ENDS = List.of(
            "{\"persistent\":{\"" + Cluster.READ_ONLY_ALLOW_DELETE + "\":null}}",
            "{\"transient\":{\"" + Cluster.READ_ONLY_ALLOW_DELETE + "\":null}}");

    /** Orders index names as rollovers create them. */
    static final Comparator<String> OLDEST_FIRST = Comparator.comparing(Orders::byNumbers);

    private static final long LEAST_NANOS = 100_000_000;

    private final ElasticsearchSettings settings;
    private final Rest rest;
    private final Looks looks;
    private final Upkeep upkeep;
    private final DeathWatch watch;

    Orders(ElasticsearchSettings settings, Rest rest, Looks looks, Upkeep upkeep, DeathWatch watch) {
        this.settings = settings;
        this.rest = rest;
        this.looks = looks;
        this.upkeep = upkeep;
        this.watch = watch;
    }

    /** The request body that sets or lifts the block on every write. */
    static String readOnly(boolean wanted) {
        return "{\"persistent\":{\"" + Cluster.READ_ONLY + "\":" + (wanted ? "true" : "null") + "}}";
    }

    /**
     * Opens or closes all aliases in one step.
     *
     * @throws RestProblem where it isn't known that every node has heard of it
     */
    static void setAliases(ElasticsearchSettings settings, Rest rest, boolean open, long deadline) throws RestProblem {
        setAliases(
                settings,
                rest,
                rest.ask(settings.address(), "GET", Upkeep.aliasPath(settings), "", deadline),
                open,
                deadline);
    }

    private static void setAliases(
            ElasticsearchSettings settings, Rest rest, JsonNode present, boolean open, long deadline)
            throws RestProblem {
        ObjectNode request = JsonNodeFactory.instance.objectNode();
        ArrayNode actions = request.putArray("actions");
        List<String> touched = new ArrayList<>();
        for (String alias : settings.aliases()) {
            for (String index : indicesToChange(alias, present, open)) {
                // An add action replaces the whole alias, so it must repeat the filter, the routing and is_hidden.
                ObjectNode add = actions.addObject().putObject("add");
                present.path(index)
                        .path("aliases")
                        .path(alias)
                        .properties()
                        .forEach(property -> add.set(property.getKey(), property.getValue()));
                add.put("index", index).put("alias", alias).put(WRITE_INDEX, open);
                touched.add(alias + " on " + index);
            }
        }
        if (actions.isEmpty()) {
            if (open) {
                throw RestProblem.refused(404, "none of the aliases " + settings.aliases() + " is there");
            }
            return;
        }
        // A node that hasn't heard of it yet only turns clients away a little longer.
        String what = WRITE_INDEX + "=" + open + " for alias " + String.join(", ", touched);
        change(settings, rest, "POST", "/_aliases", request.toString(), what, !open, deadline);
    }

    /** The indices whose {@code is_write_index} must be set to open or close an alias; empty if the alias doesn't exist. */
    private static List<String> indicesToChange(String alias, JsonNode present, boolean open) {
        List<String> indices = new ArrayList<>(Cluster.behind(List.of(alias), present));
        indices.sort(OLDEST_FIRST);
        // Indices that are closed already are left alone: an archived index may be read-only, and would reject the
        // whole request.
        List<String> notClosed = indices.stream()
                .filter(index -> present.path(index)
                        .path("aliases")
                        .path(alias)
                        .path(WRITE_INDEX)
                        .asBoolean(!open))
                .toList();
        // After a rollover the newest index takes the writes. Closing it again confirms that every node has the change.
        return notClosed.isEmpty() && !indices.isEmpty() ? List.of(indices.get(indices.size() - 1)) : notClosed;
    }

    /** The sort key that orders index names by their numbers: a rollover of {@code orders-1} makes {@code orders-000002}. */
    private static String byNumbers(String index) {
        return NUMBER.matcher(index)
                .replaceAll(number -> "0".repeat(LONGEST_NAME - number.group().length()) + number.group());
    }

    /**
     * Sends a change of the cluster's state, and logs it.
     *
     * @param what the change, for the log
     * @param byAll true if every node must have heard of the change in time
     */
    private static void change(
            ElasticsearchSettings settings,
            Rest rest,
            String method,
            String path,
            String body,
            String what,
            boolean byAll,
            long deadline)
            throws RestProblem {
        long left = Math.max(1, (deadline - System.nanoTime()) / 1_000_000);
        JsonNode answer;
        try {
            answer = rest.ask(
                    settings.address(),
                    method,
                    path + "?timeout=" + left + "ms&master_timeout=" + left + "ms",
                    body,
                    deadline);
        } catch (RestProblem e) {
            if (e.kind() != RestProblem.Kind.REFUSED) {
                LOG.info("may have changed the cluster: {} {} {}: {}", method, path, what, e.getMessage());
            }
            throw e;
        }
        LOG.info("changed the cluster: {} {} {}", method, path, what);
        if (byAll && !answer.path("acknowledged").asBoolean()) {
            throw RestProblem.noAnswer("not every node has heard of " + method + " " + path + " in time");
        }
    }

    /** Changes settings of the cluster or of indices, and logs that. */
    static void put(ElasticsearchSettings settings, Rest rest, String path, String body, long deadline)
            throws RestProblem {
        change(settings, rest, "PUT", path, body, body, false, deadline);
    }

    void fence(long least, Patience patience) throws EngineException {
        Looks.Attached node = looks.watched().reached("fencing");
        if (node.process().look() != null) {
            return;
        }
        Cluster seen = looks.cluster();
        if (!looks.elected()) {
            if (seen != null && seen.readOnly()) {
                return;
            }
            // Of a cluster that has nobody elected, or of a node that hangs.
            watch.kill(node.process(), "its cluster must take no writes, and it can't be told so: node " + node.name());
            return;
        }
        String problem = "";
        long start = System.nanoTime();
        boolean aliases = false;
        boolean forbidden = false;
        long deadline = least;
        while (System.nanoTime() - deadline < 0) {
            try {
                if (forbidden) {
                    Cluster now = now(deadline);
                    if (now.readOnly()) {
                        // Under the order nothing can be changed, and it can't be given again.
                        upkeep.compareNoMore();
                        return;
                    }
                    // A person's order gives way to the agents' own: its end would open what is behind it.
                    for (String body : now.stopped().isEmpty() ? List.<String>of() : OTHER_ORDER_ENDS) {
                        put(settings, rest, "/_cluster/settings", body, deadline);
                    }
                    forbidden = false;
                }
                if (!aliases) {
                    setAliases(settings, rest, false, deadline);
                    aliases = true;
                }
                change(settings, rest, "PUT", "/_cluster/settings", readOnly(true), readOnly(true), true, deadline);
                upkeep.compareNoMore();
                LOG.info("fenced in {} ms", (System.nanoTime() - start) / 1_000_000);
                return;
            } catch (RestProblem e) {
                problem = String.valueOf(e.getMessage());
                if (node.process().look() != null) {
                    return;
                }
                if (e.status() == FORBIDDEN) {
                    forbidden = true;
                    LockSupport.parkNanos(POLL_NANOS);
                }
            }
            deadline = Math.max(least, System.nanoTime() + patience.leftNanos());
        }
        looks.watched().openings().spareIfClosed(problem);
        watch.kill(node.process(), "the cluster couldn't be told in time to take no writes: " + problem);
    }

    /** Fetches the cluster's state anew: the last probe may be older than the block that is in the way. */
    private Cluster now(long deadline) throws RestProblem {
        return Cluster.of(
                rest.ask(settings.address(), "GET", Cluster.path(settings.checkpointIndex()), "", deadline),
                null,
                looks.cluster());
    }

    /**
     * Refuses new writes, without waiting for those under way. Clients put a write into the stream before they send it here. So from now
     * on the stream's end includes all that this cluster may still acknowledge.
     *
     * @return the updated observation; null if there was none before
     */
    @Nullable
    Observation drain(long deadline) throws EngineException {
        String aim = "refusing new writes";
        requireElected(aim);
        // Where it fails, writes are open again.
        looks.watched().openings().begin();
        try {
            closeUnlessFenced(deadline);
            Observation before = looks.watched().last();
            return before == null ? null : before.takingNoWrites();
        } catch (RestProblem e) {
            try {
                setAliases(settings, rest, true, System.nanoTime() + 1_000_000_000);
            } catch (RestProblem again) {
                throw new EngineException(
                        aim + ": " + e.getMessage() + "; they couldn't be opened again: " + again.getMessage(), e);
            }
            throw new EngineException(aim + ": " + e.getMessage() + "; writes are open again", e);
        } finally {
            looks.watched().openings().end();
        }
    }

    /** A drain that outlasts the lease is followed by a fence. Under its block no alias can be changed, and none needs to be. */
    private void closeUnlessFenced(long deadline) throws RestProblem {
        try {
            setAliases(settings, rest, false, deadline);
        } catch (RestProblem e) {
            if (e.status() != FORBIDDEN || !now(deadline).readOnly()) {
                throw e;
            }
        }
    }

    /** Waits until all writes that were admitted before this call have ended on the nodes. */
    private void awaitQuiet(long deadline) throws RestProblem {
        TreeSet<String> left = writes(deadline);
        while (!left.isEmpty()) {
            if (System.nanoTime() - deadline >= 0) {
                throw RestProblem.noAnswer(left.size() + " writes are still under way");
            }
            LockSupport.parkNanos(POLL_NANOS);
            left.retainAll(writes(deadline));
        }
    }

    /** The writes that are under way, by their tasks. */
    private TreeSet<String> writes(long deadline) throws RestProblem {
        JsonNode tasks = rest.ask(
                settings.address(),
                "GET",
                "/_tasks?actions=indices:data/write/*&timeout=1s&filter_path=node_failures.type,nodes.*.tasks.*.id",
                "",
                deadline);
        if (tasks.path("node_failures").size() > 0) {
            throw RestProblem.noAnswer("not every node says which writes are under way");
        }
        TreeSet<String> ids = new TreeSet<>();
        for (JsonNode node : tasks.path("nodes")) {
            node.path("tasks").fieldNames().forEachRemaining(ids::add);
        }
        return ids;
    }

    void seal(long deadline) throws EngineException {
        requireElected("ending what is under way");
        Cluster seen = looks.cluster();
        if (seen != null && seen.readOnly()) {
            try {
                awaitQuiet(deadline);
            } catch (RestProblem e) {
                throw new EngineException("ending what is under way: " + e.getMessage(), e);
            }
        }
        looks.sealed();
    }

    void promote(Promotion promotion, BooleanSupplier permitted, long deadline) throws EngineException {
        String aim = "opening writes";
        requireElected(aim);
        // Releasing the shards closes the aliases, so it must come first.
        while (looks.shardsHeld()) {
            if (System.nanoTime() - deadline >= 0) {
                throw new EngineException(aim + ": the cluster's shards have not been started yet");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        looks.watched().openings().begin();
        try {
            Cluster seen = looks.cluster();
            if (seen != null && seen.readOnly()) {
                // The stream's consumer may have something to add.
                endReadOnly(aim, deadline);
            }
            awaitApplied(promotion.upTo(), deadline);
            if (!permitted.getAsBoolean()) {
                throw new EngineException(
                        "writes stay closed: the permission of epoch " + promotion.epoch() + " has run out");
            }
            JsonNode aliases = looks.aliases();
            if (aliases == null) {
                setAliases(settings, rest, true, deadline);
            } else {
                // All clients wait for this one request.
                setAliases(settings, rest, aliases, true, deadline);
            }
        } catch (RestProblem e) {
            throw new EngineException(aim + ": " + e.getMessage(), e);
        } finally {
            looks.watched().openings().end();
        }
        upkeep.compareNoMore();
        looks.follows(null, true);
    }

    /** Removes the stored difference from a cluster that an operator has promoted despite it. */
    void settle(long deadline) throws EngineException {
        Cluster seen = looks.cluster();
        if (seen != null && !seen.mismatch().isEmpty()) {
            try {
                put(settings, rest, "/_cluster/settings", Comparison.storing(""), deadline);
            } catch (RestProblem e) {
                throw new EngineException("removing " + Cluster.MISMATCH + ": " + e.getMessage(), e);
            }
        }
    }

    /**
     * Lifts the agents' write block. Throws if aliases are open: they can't be changed under the block, and lifting it would admit
     * clients at once.
     */
    private void endReadOnly(String aim, long deadline) throws EngineException, RestProblem {
        JsonNode present = rest.ask(settings.address(), "GET", Upkeep.aliasPath(settings), "", deadline);
        TreeSet<String> open = Cluster.open(present);
        open.retainAll(settings.aliases());
        if (!open.isEmpty()) {
            throw new EngineException(aim + ": " + Cluster.READ_ONLY + " holds, and behind it the aliases " + open
                    + " are open: stop their clients, set " + Cluster.READ_ONLY
                    + " to null and is_write_index of these aliases to false by hand");
        }
        put(settings, rest, "/_cluster/settings", readOnly(false), deadline);
    }

    private void awaitApplied(String upTo, long deadline) throws EngineException, RestProblem {
        Position wanted = PositionKind.STREAM_OFFSETS.parse(upTo);
        Observation last = looks.watched().last();
        if (last != null
                && wanted.minus(PositionKind.STREAM_OFFSETS.parse(last.applied()))
                        .isEmpty()) {
            return;
        }
        String applied = applied(deadline);
        while (true) {
            Position missing = wanted.minus(PositionKind.STREAM_OFFSETS.parse(applied));
            if (missing.isEmpty()) {
                return;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw new EngineException("applying the stream up to " + missing + ": not reached in time (it is at '"
                        + applied + "'); is the stream's consumer at work?");
            }
            LockSupport.parkNanos(POLL_NANOS);
            applied = applied(deadline);
        }
    }

    private String applied(long deadline) throws RestProblem {
        Checkpoints present = new Checkpoints();
        String ids = upkeep.partitions();
        if (!ids.isEmpty()) {
            present.saw(
                    rest.ask(
                                    settings.address(),
                                    "POST",
                                    Checkpoints.path(settings),
                                    Checkpoints.request(ids),
                                    Math.max(deadline, System.nanoTime() + LEAST_NANOS))
                            .path("docs"),
                    System.nanoTime());
        }
        return present.applied();
    }

    void follow(Following following, long deadline) throws EngineException {
        String aim = "being fed by the stream";
        requireElected(aim);
        try {
            Cluster seen = looks.cluster();
            if (seen != null && seen.readOnly()) {
                endReadOnly(aim, deadline);
            }
            setAliases(settings, rest, false, deadline);
        } catch (RestProblem e) {
            throw new EngineException(aim + ": " + e.getMessage(), e);
        }
        upkeep.compareWith(following.source());
        looks.follows(following.source(), following.acknowledges());
    }

    private void requireElected(String aim) throws EngineException {
        Looks.Attached node = looks.watched().server();
        if (node == null || !looks.elected()) {
            throw new EngineException(aim + ": the cluster has elected another node than "
                    + (node == null ? "the one at " + settings.address() : node.name()) + ", whose agent does it");
        }
    }
}
