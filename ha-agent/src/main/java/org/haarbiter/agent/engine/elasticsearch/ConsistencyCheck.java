package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.IndexNames;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the primary's rollovers, and checks whether this cluster has the same data. Compares the indices behind the
 * aliases, their document count, and a sample of documents. The stream keeps running, so differences are rechecked and
 * only persistent ones count. Documents are compared until they match once, and again for a recreated index; an
 * {@link IndexComparison} runs until the check is stopped. Runs on its own thread.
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

    /** A rolled-over alias may have one in this many documents fewer than on the primary. */
    private static final int ROLLOVER_TOLERANCE_FRACTION = 1_000;

    /** The default of {@code index.max_result_window}. */
    private static final int MAX_HITS = 10_000;

    /**
     * What is compared as a whole.
     *
     * @param name an index, or an alias that is rolled over
     * @param rolledOver true for such an alias. The clusters switch to a new index at different moments, so a document
     *     may be in different indices, in two of them, or already deleted with one. Its documents are compared wherever
     *     they are
     * @param primaryIndices the primary's indices to take samples from
     * @param localIndex this cluster's index to take a sample from
     * @param expired the primary's indices that do not count
     */
    private record Scope(
            String name, boolean rolledOver, List<String> primaryIndices, String localIndex, List<String> expired) {}

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final HostPort primary;
    private final Thread thread;
    private volatile boolean stopped;
    private volatile boolean passed;
    private volatile Problem progress;
    private final Supplier<String> storedMismatch;
    private final IndexComparison indexComparison;
    private final RolloverFollower rollovers;
    private final LifecycleGate lifecycle;
    private final Lock rolloverLock;

    /** The confirmed index difference; empty for none, and null while the stored one still applies. */
    private volatile @Nullable String mismatch;

    private volatile @Nullable Problem failure;

    // Confined to the comparison thread.
    private boolean lastRoundDiffered;
    private long succeededNanos = System.nanoTime();

    /**
     * Starts comparing.
     *
     * @param storedMismatch returns the value of {@link ElasticsearchClusterState#MISMATCH} as of the last probe;
     *     called from any thread
     * @param rolloverLock held while an index is created. No index is created after a {@link #stop} under this lock
     */
    ConsistencyCheck(
            ElasticsearchSettings settings,
            JsonHttpClient client,
            HostPort primary,
            Supplier<String> storedMismatch,
            Lock rolloverLock) {
        this.settings = settings;
        this.client = client.withMaxBytes(MAX_BYTES);
        this.primary = primary;
        this.storedMismatch = storedMismatch;
        this.indexComparison = new IndexComparison(settings, this.client, primary);
        this.rollovers = new RolloverFollower(settings, this.client, primary, indexComparison);
        this.lifecycle = new LifecycleGate(settings, this.client, primary, indexComparison);
        this.rolloverLock = rolloverLock;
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
                error = "internal error in the agent: " + ErrorText.of(e);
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
        String rolloverError = primaryFailure == null ? followRollovers() : "";
        if (primaryFailure == null) {
            try {
                indexComparison.readExpired();
            } catch (HttpClientException e) {
                rolloverError = "reading the primary's lifecycle policy failed: " + e.getMessage();
            }
        }
        String difference = indexComparison.difference();
        publish(difference.isEmpty() || rolloverError.isEmpty() ? difference : difference + " (" + rolloverError + ")");
        if (primaryFailure != null) {
            throw primaryFailure;
        }
        if (indexComparison.needsVerification() && findDifference().isEmpty()) {
            indexComparison.markVerified();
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
        String lifecycleError = stopped || lastRoundDiffered ? "" : lifecycle.completeOldIndices();
        List<String> tooLarge = indexComparison.tooLarge();
        if (!tooLarge.isEmpty()) {
            return "the mapping of index " + tooLarge.get(0) + " is too large to compare";
        }
        return rolloverError.isEmpty() ? lifecycleError : rolloverError;
    }

    /** Returns why a rollover could not be repeated here; empty if nothing failed. */
    private String followRollovers() {
        rolloverLock.lock();
        try {
            if (!stopped) {
                rollovers.follow();
            }
            return "";
        } catch (HttpClientException e) {
            return "repeating the primary's rollover failed: " + e.getMessage();
        } finally {
            rolloverLock.unlock();
        }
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
        List<String> missing = indexComparison.missingIndices();
        if (!missing.isEmpty()) {
            return "this cluster is missing " + missing + " behind " + settings.aliases()
                    + ": create them as on the primary";
        }
        List<Scope> scopes = settings.aliases().stream()
                .map(this::scopeOf)
                .filter(Objects::nonNull)
                .distinct()
                .toList();
        if (scopes.isEmpty()) {
            return "this cluster has no index behind " + settings.aliases();
        }
        int done = 0;
        for (Scope scope : scopes) {
            progress = unverified("Comparing " + scope.name() + ", " + (done + 1) + " of " + scopes.size() + ".", "");
            String diff = findDifference(scope);
            if (!diff.isEmpty()) {
                return diff;
            }
            done++;
        }
        return "";
    }

    /** Null if either cluster lacks the alias. */
    private @Nullable Scope scopeOf(String alias) {
        List<AliasedIndex> remote = indexComparison.primaryIndices(alias);
        List<AliasedIndex> local = indexComparison.localIndices(alias);
        if (remote.isEmpty() || local.isEmpty()) {
            return null;
        }
        String newest = local.getLast().name();
        if (remote.size() == 1 && local.size() == 1 && !remote.get(0).managed()) {
            return new Scope(newest, false, List.of(newest), newest, List.of());
        }
        List<String> kept = new ArrayList<>();
        List<String> expired = new ArrayList<>();
        remote.forEach(index -> (indexComparison.hasExpiredHere(index) ? expired : kept).add(index.name()));
        return new Scope(alias, true, kept, newest, expired);
    }

    private String findDifference(Scope scope) throws HttpClientException {
        String diff = "";
        for (int i = 0; i < MAX_ATTEMPTS && !stopped; i++) {
            diff = compareCounts(scope);
            if (diff.isEmpty()) {
                break;
            }
            LockSupport.parkNanos(ATTEMPT_DELAY_NANOS);
        }
        for (String index : scope.primaryIndices()) {
            diff = diff.isEmpty() ? compareSample(scope, primary, index) : diff;
        }
        return diff.isEmpty() ? compareSample(scope, settings.address(), scope.localIndex()) : diff;
    }

    private String compareCounts(Scope scope) throws HttpClientException {
        long expired = 0;
        for (String index : scope.expired()) {
            expired += count(primary, index);
        }
        long before = count(primary, scope.name()) - expired;
        long local = count(settings.address(), scope.name());
        long after = count(primary, scope.name()) - expired;
        // While the primary is receiving writes, some are in flight.
        long tolerance = before == after ? 0 : 2 * Math.abs(after - before) + IN_FLIGHT_TOLERANCE;
        boolean matches = scope.rolledOver()
                ? after - local
                        <= tolerance
                                + rolloverTolerance(
                                        after, scope.primaryIndices().size())
                : Math.abs(local - after) <= tolerance;
        return matches
                ? ""
                : (scope.rolledOver() ? "alias " : "index ") + scope.name() + " has " + local + " documents here and "
                        + after + " on the primary";
    }

    /**
     * How many documents may be in another index than on the primary, because the clusters roll over at different
     * moments.
     */
    static long rolloverTolerance(long documents, int indices) {
        return documents / ROLLOVER_TOLERANCE_FRACTION + (long) IN_FLIGHT_TOLERANCE * indices;
    }

    private String compareSample(Scope scope, HostPort sampledNode, String index) throws HttpClientException {
        List<String> ids = sample(sampledNode, index);
        for (int i = 0; i < MAX_ATTEMPTS && !ids.isEmpty() && !stopped; i++) {
            if (i > 0) {
                LockSupport.parkNanos(ATTEMPT_DELAY_NANOS);
                if (scope.rolledOver()) {
                    refresh(primary, scope.name());
                    refresh(settings.address(), scope.name());
                }
            }
            ids = differingIds(scope, ids);
        }
        return ids.isEmpty()
                ? ""
                : ids.size() + " sampled documents of index " + index + " differ, including " + ids.get(0);
    }

    /**
     * The ids of the documents that differ between the two clusters. A single document that is too large to fetch
     * counts as equal.
     */
    private List<String> differingIds(Scope scope, List<String> ids) throws HttpClientException {
        try {
            TreeMap<String, JsonNode> local = documents(settings.address(), scope, ids);
            TreeMap<String, JsonNode> remote = documents(primary, scope, ids);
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
            differing.addAll(differingIds(scope, ids.subList(0, half)));
            differing.addAll(differingIds(scope, ids.subList(half, ids.size())));
        }
        return differing;
    }

    private long count(HostPort node, String index) throws HttpClientException {
        return count(client, node, index);
    }

    /** The current number of documents. Fails if a shard does not answer, since its documents would not be counted. */
    static long count(JsonHttpClient client, HostPort node, String index) throws HttpClientException {
        client.request(node, "POST", "/" + index + "/_refresh", "", System.nanoTime() + REQUEST_TIMEOUT_NANOS);
        JsonNode response =
                client.request(node, "GET", "/" + index + "/_count", "", System.nanoTime() + REQUEST_TIMEOUT_NANOS);
        JsonNode shards = response.path("_shards");
        if (!response.has("count")
                || shards.path("successful").asInt() < shards.path("total").asInt()) {
            throw HttpClientException.rejected(503, "not every shard of " + index + " is available at " + node);
        }
        return response.path("count").asLong();
    }

    private void refresh(HostPort node, String index) throws HttpClientException {
        request(node, "POST", "/" + index + "/_refresh", "");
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

    /** The contents of the documents, by id. Of several copies, that in the newest index counts. */
    private TreeMap<String, JsonNode> documents(HostPort node, Scope scope, List<String> ids)
            throws HttpClientException {
        TreeMap<String, JsonNode> found = new TreeMap<>();
        if (scope.rolledOver()) {
            ObjectNode query = JSON.createObjectNode().put("size", MAX_HITS);
            query.putObject("query").putObject("ids").set("values", JSON.valueToTree(ids));
            List<JsonNode> hits = new ArrayList<>();
            request(node, "POST", "/" + scope.name() + "/_search", query.toString())
                    .at("/hits/hits")
                    .forEach(hits::add);
            hits.sort(Comparator.comparing(hit -> hit.path("_index").asText(), IndexNames.OLDEST_FIRST));
            hits.forEach(hit -> found.put(hit.path("_id").asText(), hit.path("_source")));
            return found;
        }
        String body = JSON.createObjectNode().set("ids", JSON.valueToTree(ids)).toString();
        request(node, "POST", "/" + scope.name() + "/_mget", body).path("docs").forEach(doc -> {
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
