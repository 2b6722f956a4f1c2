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
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks whether this cluster has the same data as the primary. Compares the indices behind the aliases, each index's
 * document count, and a sample of documents. The stream keeps running, so differences are rechecked and only persistent
 * ones count. Documents are compared until they match once, and again for a recreated index; an {@link IndexComparison}
 * runs until the check is stopped. Runs on its own thread.
 */
final class ConsistencyCheck {
    private static final Logger LOG = LoggerFactory.getLogger(ConsistencyCheck.class);
    private static final ObjectMapper JSON = new ObjectMapper();

    private static final int SAMPLE_SIZE = 200;

    /** The response size limit: the other cluster may be compromised, and two responses are compared at a time. */
    private static final int MAX_BYTES = 512 << 10;

    private static final long REQUEST_TIMEOUT_NANOS = 10_000_000_000L;
    private static final long RETRY_NANOS = 500_000_000;

    /** The pause between two rounds that find no difference. */
    private static final long INTERVAL_NANOS = 1_000_000_000;

    /** How long comparisons must fail before that is reported. */
    private static final long REPORT_FAILURE_AFTER_NANOS = 30_000_000_000L;

    /** The length limit of a difference, in characters: it quotes names from the other cluster. */
    private static final int MAX_MISMATCH_LENGTH = 600;

    /** The number of attempts for a difference that the stream may still resolve; five seconds in total. */
    private static final int MAX_ATTEMPTS = 25;

    private static final long ATTEMPT_DELAY_NANOS = 200_000_000;
    private static final int IN_FLIGHT_TOLERANCE = 20;

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final HostPort primary;
    private final Thread thread;
    private volatile boolean stopped;
    private volatile boolean passed;
    private volatile Problem progress;
    private final Supplier<String> storedMismatch;
    private final IndexComparison indexComparison;

    /** The confirmed index difference; empty for none, and null while the stored one still applies. */
    private volatile @Nullable String mismatch;

    private volatile @Nullable Problem failure;

    // Confined to the comparison thread.
    private boolean lastRoundDiffered;
    private long succeededNanos = System.nanoTime();

    /**
     * Starts comparing.
     *
     * @param storedMismatch returns the value of {@link ElasticsearchClusterState#MISMATCH} as of the last probe; called from any thread
     */
    ConsistencyCheck(
            ElasticsearchSettings settings, JsonHttpClient client, HostPort primary, Supplier<String> storedMismatch) {
        this.settings = settings;
        this.client = client.withMaxBytes(MAX_BYTES);
        this.primary = primary;
        this.storedMismatch = storedMismatch;
        this.indexComparison = new IndexComparison(settings, this.client, primary);
        this.progress = unverified("The comparison is starting.", "");
        this.thread = DaemonThreads.create("consistency-check", this::run);
        thread.start();
    }

    HostPort primary() {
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

    /** The primary's indices, mappings and aliases that this cluster is missing, as a clause; empty for none. */
    String mismatch() {
        String found = mismatch;
        return found == null ? storedMismatch.get() : found;
    }

    /** The request body that stores a difference in the cluster's settings, or removes it if it is empty. */
    static String mismatchSettingBody(String difference) {
        ObjectNode body = JSON.createObjectNode();
        body.putObject("persistent").put(ElasticsearchClusterState.MISMATCH, difference.isEmpty() ? null : difference);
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
                error = compareOnce();
            } catch (HttpClientException e) {
                error = String.valueOf(e.getMessage());
            } catch (RuntimeException e) {
                LOG.error("internal error in the agent while comparing with {}", primary, e);
                error = "internal error in the agent: " + e;
            }
            report(error);
            LockSupport.parkNanos(passed && !lastRoundDiffered ? INTERVAL_NANOS : RETRY_NANOS);
        }
    }

    /** Compares once. Returns why the comparison is incomplete; empty if it is complete. */
    private String compareOnce() throws HttpClientException {
        HttpClientException primaryFailure = null;
        try {
            indexComparison.readPrimary();
        } catch (HttpClientException e) {
            // The primary may be down. Compare with its last known state.
            primaryFailure = e;
        }
        indexComparison.readLocal();
        publish(indexComparison.difference());
        if (primaryFailure != null) {
            throw primaryFailure;
        }
        for (String index : indexComparison.recreated()) {
            if (findDifference(index).isEmpty()) {
                indexComparison.markVerified(index);
            }
        }
        if (!passed) {
            String diff = findDifference();
            if (!diff.isEmpty() || lastRoundDiffered) {
                return diff.isEmpty() ? indexComparison.difference() : diff;
            }
            mismatch = "";
            passed = true;
            LOG.info(
                    "this cluster matches the primary at {} by document count and a sample of {} documents per index",
                    primary,
                    SAMPLE_SIZE);
        }
        List<String> tooLarge = indexComparison.tooLarge();
        return tooLarge.isEmpty() ? "" : "the mapping of index " + tooLarge.get(0) + " is too large to compare";
    }

    /**
     * Publishes and stores a difference once two consecutive rounds have found one; the stream resolves most within
     * that time.
     */
    private void publish(String difference) {
        boolean confirmed = lastRoundDiffered;
        lastRoundDiffered = !difference.isEmpty();
        // Before the first complete comparison, finding nothing does not disprove the stored difference.
        if (lastRoundDiffered ? confirmed : passed) {
            mismatch = difference.substring(0, Math.min(difference.length(), MAX_MISMATCH_LENGTH));
        }
        String found = mismatch;
        if (found != null && !found.equals(storedMismatch.get()) && !stopped) {
            try {
                ElasticsearchOperations.put(
                        settings,
                        client,
                        "/_cluster/settings",
                        mismatchSettingBody(found),
                        System.nanoTime() + REQUEST_TIMEOUT_NANOS);
            } catch (HttpClientException e) {
                LOG.warn("cannot update {}: {}", ElasticsearchClusterState.MISMATCH, e.getMessage());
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
        } else if (nanos - succeededNanos > REPORT_FAILURE_AFTER_NANOS) {
            failure = Problem.warning(
                    ProblemCode.ES_COMPARISON_FAILING,
                    "This cluster cannot be compared with the primary at " + primary + ": " + error + ".",
                    "Check that this agent can reach the primary and has the privileges that docs/how-to/elasticsearch.md lists.");
        }
    }

    /** Describes a persistent difference; empty if there is none. */
    private String findDifference() throws HttpClientException {
        TreeSet<String> indices = indices(settings.address());
        TreeSet<String> primaryIndices = indices(primary);
        TreeSet<String> missing = new TreeSet<>(primaryIndices);
        missing.removeAll(indices);
        if (!missing.isEmpty()) {
            return "this cluster is missing " + missing + " behind " + settings.aliases()
                    + ": create them as on the primary";
        }
        if (indices.isEmpty()) {
            return "this cluster has no index behind " + settings.aliases();
        }
        TreeSet<String> extra = new TreeSet<>(indices);
        extra.removeAll(primaryIndices);
        if (!extra.isEmpty()) {
            return "the primary is missing " + extra + " behind " + settings.aliases();
        }
        int done = 0;
        for (String index : indices) {
            progress = unverified("Comparing index " + (done + 1) + " of " + indices.size() + ", " + index + ".", "");
            String diff = findDifference(index);
            if (!diff.isEmpty()) {
                return diff;
            }
            done++;
        }
        return "";
    }

    /** The indices behind the aliases in that node's cluster. */
    private TreeSet<String> indices(HostPort node) throws HttpClientException {
        TreeSet<String> indices = ElasticsearchClusterState.indicesOf(
                settings.aliases(), request(node, "GET", ElasticsearchHousekeeper.aliasPath(settings), ""));
        indices.remove(settings.checkpointIndex());
        return indices;
    }

    private String findDifference(String index) throws HttpClientException {
        String countDiff = "";
        for (int i = 0; i < MAX_ATTEMPTS && !stopped; i++) {
            countDiff = compareCounts(index);
            if (countDiff.isEmpty()) {
                break;
            }
            LockSupport.parkNanos(ATTEMPT_DELAY_NANOS);
        }
        if (!countDiff.isEmpty()) {
            return countDiff;
        }
        for (HostPort sampledNode : List.of(primary, settings.address())) {
            String diff = compareSample(index, sampledNode);
            if (!diff.isEmpty()) {
                return diff;
            }
        }
        return "";
    }

    private String compareCounts(String index) throws HttpClientException {
        long before = count(primary, index);
        long local = count(settings.address(), index);
        long after = count(primary, index);
        // While the primary is receiving writes, some are in flight.
        long tolerance = before == after ? 0 : 2 * Math.abs(after - before) + IN_FLIGHT_TOLERANCE;
        return Math.abs(local - after) <= tolerance
                ? ""
                : "index " + index + " has " + local + " documents here and " + after + " on the primary";
    }

    private String compareSample(String index, HostPort sampledNode) throws HttpClientException {
        List<String> ids = sample(sampledNode, index);
        for (int i = 0; i < MAX_ATTEMPTS && !ids.isEmpty() && !stopped; i++) {
            if (i > 0) {
                LockSupport.parkNanos(ATTEMPT_DELAY_NANOS);
            }
            ids = differingIds(index, ids);
        }
        return ids.isEmpty()
                ? ""
                : ids.size() + " sampled documents of index " + index + " differ, including " + ids.get(0);
    }

    /** The ids of the documents that differ between the two clusters. A single document that is too large to fetch counts as equal. */
    private List<String> differingIds(String index, List<String> ids) throws HttpClientException {
        try {
            TreeMap<String, JsonNode> local = documents(settings.address(), index, ids);
            TreeMap<String, JsonNode> remote = documents(primary, index, ids);
            return ids.stream()
                    .filter(id -> !Objects.equals(local.get(id), remote.get(id)))
                    .toList();
        } catch (HttpClientException e) {
            if (e.kind() != HttpClientException.Kind.TOO_LONG) {
                throw e;
            }
        }
        List<String> differing = new ArrayList<>();
        int half = ids.size() / 2;
        if (half > 0) {
            differing.addAll(differingIds(index, ids.subList(0, half)));
            differing.addAll(differingIds(index, ids.subList(half, ids.size())));
        }
        return differing;
    }

    private long count(HostPort node, String index) throws HttpClientException {
        request(node, "POST", "/" + index + "/_refresh", "");
        return request(node, "GET", "/" + index + "/_count", "").path("count").asLong(-1);
    }

    private List<String> sample(HostPort node, String index) throws HttpClientException {
        List<String> sample = new ArrayList<>();
        request(
                        node,
                        "POST",
                        "/" + index + "/_search?_source=false",
                        "{\"size\":" + SAMPLE_SIZE + ",\"query\":{\"function_score\":{\"random_score\":{}}}}")
                .at("/hits/hits")
                .forEach(hit -> sample.add(hit.path("_id").asText()));
        return sample;
    }

    private TreeMap<String, JsonNode> documents(HostPort node, String index, List<String> ids)
            throws HttpClientException {
        TreeMap<String, JsonNode> found = new TreeMap<>();
        if (ids.isEmpty()) {
            return found;
        }
        String body = JSON.createObjectNode().set("ids", JSON.valueToTree(ids)).toString();
        request(node, "POST", "/" + index + "/_mget", body).path("docs").forEach(doc -> {
            if (doc.path("found").asBoolean()) {
                found.put(doc.path("_id").asText(), doc.path("_source"));
            }
        });
        return found;
    }

    private JsonNode request(HostPort node, String method, String path, String body) throws HttpClientException {
        return client.request(node, method, path, body, System.nanoTime() + REQUEST_TIMEOUT_NANOS);
    }
}
