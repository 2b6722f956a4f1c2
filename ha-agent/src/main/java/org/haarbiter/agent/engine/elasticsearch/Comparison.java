package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.haarbiter.http.Rest;
import org.haarbiter.http.RestProblem;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks whether this cluster holds the same data as the primary. It compares the indices behind the aliases, each index's document
 * count, and the contents of a sample of documents. The stream goes on meanwhile, so differences are checked again, and only lasting
 * ones count. Documents are compared until they match once, and again for an index that was recreated; an {@link IndexComparison} runs
 * until the comparison is stopped. Runs on a thread of its own.
 */
final class Comparison {
    private static final Logger LOG = LoggerFactory.getLogger(Comparison.class);
    private static final ObjectMapper JSON = new ObjectMapper();

    private static final int SAMPLE = 200;

    /** The size limit of an answer: the other cluster may be compromised, and two answers are compared at a time. */
    private static final int MOST_BYTES = 512 << 10;

    private static final long REQUEST_NANOS = 10_000_000_000L;
    private static final long AGAIN_NANOS = 500_000_000;

    /** The pause between two rounds that find no difference. */
    private static final long ROUND_NANOS = 1_000_000_000;

    /** A comparison that has failed for so long is reported. */
    private static final long FAILING_NANOS = 30_000_000_000L;

    /** The length limit of a difference, in characters: it quotes names from the other cluster. */
    private static final int LONGEST_MISMATCH = 600;

    /** The number of tries for a difference that the stream may still resolve; they take five seconds. */
    private static final int TRIES = 25;

    private static final long TRY_NANOS = 200_000_000;
    private static final int UNDER_WAY = 20;

    private final ElasticsearchSettings settings;
    private final Rest rest;
    private final Endpoint primary;
    private final Thread thread;
    private volatile boolean stopped;
    private volatile boolean passed;
    private volatile Problem progress;
    private final Supplier<String> stored;
    private final IndexComparison indexComparison;

    /** The confirmed difference of the indices; empty for none, and null while the stored one still counts. */
    private volatile @Nullable String mismatch;

    private volatile @Nullable Problem failure;

    // Only the comparing thread uses these.
    private boolean differed;
    private long succeededNanos = System.nanoTime();

    /**
     * Starts comparing.
     *
     * @param stored returns the value of {@link Cluster#MISMATCH} as of the last probe; called from any thread
     */
    Comparison(ElasticsearchSettings settings, Rest rest, Endpoint primary, Supplier<String> stored) {
        this.settings = settings;
        this.rest = rest.upTo(MOST_BYTES);
        this.primary = primary;
        this.stored = stored;
        this.indexComparison = new IndexComparison(settings, this.rest, primary);
        this.progress = unverified("The comparison is starting.", "");
        this.thread = new Thread(this::run, "compare-with-primary");
        thread.setDaemon(true);
        thread.start();
    }

    Endpoint primary() {
        return primary;
    }

    boolean passed() {
        return passed;
    }

    /** The progress of the first comparison, or why later ones fail; null if there is nothing to report. */
    @Nullable
    Problem status() {
        return passed ? failure : progress;
    }

    /** What this cluster lacks of the primary's indices, mappings and aliases, as a clause; empty for nothing. */
    String mismatch() {
        String found = mismatch;
        return found == null ? stored.get() : found;
    }

    /** The request body that stores a difference in the cluster's settings, or removes it if it is empty. */
    static String storing(String difference) {
        ObjectNode body = JSON.createObjectNode();
        body.putObject("persistent").put(Cluster.MISMATCH, difference.isEmpty() ? null : difference);
        return body.toString();
    }

    private Problem unverified(String status, String remedy) {
        return Problem.warning(
                ProblemCode.ES_DATA_NOT_VERIFIED,
                "This cluster is not promoted automatically until its data matches the primary at " + primary + ". "
                        + status,
                remedy);
    }

    void stop() {
        stopped = true;
        LockSupport.unpark(thread);
    }

    private void run() {
        while (!stopped) {
            String error;
            try {
                error = round();
            } catch (RestProblem e) {
                error = String.valueOf(e.getMessage());
            } catch (RuntimeException e) {
                LOG.error("comparing with {}: a fault in the agent itself", primary, e);
                error = "a fault in the agent itself: " + e;
            }
            report(error);
            LockSupport.parkNanos(passed && !differed ? ROUND_NANOS : AGAIN_NANOS);
        }
    }

    /** Compares once. Returns why the comparison is incomplete; empty if it is complete. */
    private String round() throws RestProblem {
        RestProblem unread = null;
        try {
            indexComparison.readPrimary();
        } catch (RestProblem e) {
            // The primary may be dead. This cluster is still compared with what the primary last had.
            unread = e;
        }
        indexComparison.readLocal();
        publish(indexComparison.difference());
        if (unread != null) {
            throw unread;
        }
        for (String index : indexComparison.recreated()) {
            if (difference(index).isEmpty()) {
                indexComparison.verified(index);
            }
        }
        if (!passed) {
            String differs = difference();
            if (!differs.isEmpty() || differed) {
                return differs.isEmpty() ? indexComparison.difference() : differs;
            }
            mismatch = "";
            passed = true;
            LOG.info(
                    "this cluster holds what the primary at {} does, by count and {} documents an index",
                    primary,
                    SAMPLE);
        }
        List<String> tooLarge = indexComparison.tooLarge();
        return tooLarge.isEmpty() ? "" : "the mapping of index " + tooLarge.get(0) + " is too large to compare";
    }

    /** Publishes and stores a difference once two rounds in a row have found one: the stream resolves most within that time. */
    private void publish(String difference) {
        boolean confirmed = differed;
        differed = !difference.isEmpty();
        // Before the first complete comparison, finding nothing does not disprove the stored difference.
        if (differed ? confirmed : passed) {
            mismatch = difference.substring(0, Math.min(difference.length(), LONGEST_MISMATCH));
        }
        String found = mismatch;
        if (found != null && !found.equals(stored.get()) && !stopped) {
            try {
                Orders.put(settings, rest, "/_cluster/settings", storing(found), System.nanoTime() + REQUEST_NANOS);
            } catch (RestProblem e) {
                LOG.warn("cannot update {}: {}", Cluster.MISMATCH, e.getMessage());
            }
        }
    }

    private void report(String error) {
        long nanos = System.nanoTime();
        if (error.isEmpty()) {
            succeededNanos = nanos;
            failure = null;
        } else if (!passed) {
            progress = unverified(
                    "The last comparison failed: " + error + ".",
                    "If this persists, fix the difference or check the stream's consumer.");
        } else if (nanos - succeededNanos > FAILING_NANOS) {
            failure = Problem.warning(
                    ProblemCode.ES_COMPARISON_FAILING,
                    "This cluster cannot be compared with the primary at " + primary + ": " + error + ".",
                    "Check that this agent can reach the primary and has the privileges that elasticsearch.md lists.");
        }
    }

    /** A description of a lasting difference; empty if there is none. */
    private String difference() throws RestProblem {
        TreeSet<String> indices = indices(settings.address());
        TreeSet<String> there = indices(primary);
        TreeSet<String> missing = new TreeSet<>(there);
        missing.removeAll(indices);
        if (!missing.isEmpty()) {
            return "behind " + settings.aliases() + " it lacks " + missing + ": make them as they are there";
        }
        if (indices.isEmpty()) {
            return "it has no index behind " + settings.aliases();
        }
        TreeSet<String> more = new TreeSet<>(indices);
        more.removeAll(there);
        if (!more.isEmpty()) {
            return "behind " + settings.aliases() + " the primary lacks " + more;
        }
        int done = 0;
        for (String index : indices) {
            progress = unverified("Comparing index " + (done + 1) + " of " + indices.size() + ", " + index + ".", "");
            String differs = difference(index);
            if (!differs.isEmpty()) {
                return differs;
            }
            done++;
        }
        return "";
    }

    /** The indices behind the aliases in that node's cluster. */
    private TreeSet<String> indices(Endpoint node) throws RestProblem {
        TreeSet<String> indices = Cluster.behind(settings.aliases(), ask(node, "GET", Upkeep.aliasPath(settings), ""));
        indices.remove(settings.checkpointIndex());
        return indices;
    }

    private String difference(String index) throws RestProblem {
        String counts = "";
        for (int i = 0; i < TRIES && !stopped; i++) {
            counts = differentCount(index);
            if (counts.isEmpty()) {
                break;
            }
            LockSupport.parkNanos(TRY_NANOS);
        }
        if (!counts.isEmpty()) {
            return counts;
        }
        for (Endpoint from : List.of(primary, settings.address())) {
            String differs = differentDocument(index, from);
            if (!differs.isEmpty()) {
                return differs;
            }
        }
        return "";
    }

    private String differentCount(String index) throws RestProblem {
        long before = count(primary, index);
        long here = count(settings.address(), index);
        long after = count(primary, index);
        // Where it takes writes meanwhile, some are on their way.
        long under = before == after ? 0 : 2 * Math.abs(after - before) + UNDER_WAY;
        return Math.abs(here - after) <= under
                ? ""
                : "index " + index + " has " + here + " documents here and " + after + " there";
    }

    private String differentDocument(String index, Endpoint from) throws RestProblem {
        List<String> ids = sample(from, index);
        for (int i = 0; i < TRIES && !ids.isEmpty() && !stopped; i++) {
            if (i > 0) {
                LockSupport.parkNanos(TRY_NANOS);
            }
            ids = differing(index, ids);
        }
        return ids.isEmpty()
                ? ""
                : ids.size() + " documents of a sample of index " + index + " differ, " + ids.get(0) + " among them";
    }

    /** The ids of the documents that differ between the two clusters. A single document that is too large to fetch counts as equal. */
    private List<String> differing(String index, List<String> ids) throws RestProblem {
        try {
            TreeMap<String, JsonNode> here = documents(settings.address(), index, ids);
            TreeMap<String, JsonNode> there = documents(primary, index, ids);
            return ids.stream()
                    .filter(id -> !Objects.equals(here.get(id), there.get(id)))
                    .toList();
        } catch (RestProblem e) {
            if (e.kind() != RestProblem.Kind.TOO_LONG) {
                throw e;
            }
        }
        List<String> differing = new ArrayList<>();
        int half = ids.size() / 2;
        if (half > 0) {
            differing.addAll(differing(index, ids.subList(0, half)));
            differing.addAll(differing(index, ids.subList(half, ids.size())));
        }
        return differing;
    }

    private long count(Endpoint node, String index) throws RestProblem {
        ask(node, "POST", "/" + index + "/_refresh", "");
        return ask(node, "GET", "/" + index + "/_count", "").path("count").asLong(-1);
    }

    private List<String> sample(Endpoint node, String index) throws RestProblem {
        List<String> sample = new ArrayList<>();
        ask(
                        node,
                        "POST",
                        "/" + index + "/_search?_source=false",
                        "{\"size\":" + SAMPLE + ",\"query\":{\"function_score\":{\"random_score\":{}}}}")
                .at("/hits/hits")
                .forEach(hit -> sample.add(hit.path("_id").asText()));
        return sample;
    }

    private TreeMap<String, JsonNode> documents(Endpoint node, String index, List<String> ids) throws RestProblem {
        TreeMap<String, JsonNode> found = new TreeMap<>();
        if (ids.isEmpty()) {
            return found;
        }
        String body = JSON.createObjectNode().set("ids", JSON.valueToTree(ids)).toString();
        ask(node, "POST", "/" + index + "/_mget", body).path("docs").forEach(doc -> {
            if (doc.path("found").asBoolean()) {
                found.put(doc.path("_id").asText(), doc.path("_source"));
            }
        });
        return found;
    }

    private JsonNode ask(Endpoint node, String method, String path, String body) throws RestProblem {
        return rest.ask(node, method, path, body, System.nanoTime() + REQUEST_NANOS);
    }
}
