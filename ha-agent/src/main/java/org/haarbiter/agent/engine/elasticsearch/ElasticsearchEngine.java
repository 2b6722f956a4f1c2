package org.haarbiter.agent.engine.elasticsearch;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.haarbiter.agent.core.kill.KillRequest;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.ExitListener;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ResourceUsage;
import org.jspecify.annotations.Nullable;

/**
 * The engine for Elasticsearch 8 and newer. The member is the entire cluster, and the elected node's agent enforces its
 * goal. The other agents are on standby, and kill their node if a cluster without an elected node must be fenced. Only
 * a primary cluster accepts client writes; the others are fed by the consumer of a message stream.
 */
public final class ElasticsearchEngine implements Engine {
    private static final EngineCapabilities CAPABILITIES =
            new EngineCapabilities("elasticsearch", ReplicationProtocol.STREAM, true);

    private final ConnectionReset connectionReset;
    private final ExitHandler exitHandler;
    private final ElasticsearchHousekeeper housekeeper;
    private final ElasticsearchProbe probe;
    private final ElasticsearchOperations operations;
    private final ElasticsearchPreparer preparer;
    private volatile @Nullable ExitListener listener;

    /**
     * Creates the engine, which connects at the first probe.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the certificates cannot be used
     */
    public ElasticsearchEngine(ElasticsearchSettings settings) {
        JsonHttpClient client = new JsonHttpClient(settings.user(), settings.password(), settings.ca());
        this.connectionReset = new ConnectionReset(settings.address());
        this.exitHandler = new ExitHandler(settings.address(), connectionReset);
        this.housekeeper = new ElasticsearchHousekeeper(settings, client);
        this.probe = new ElasticsearchProbe(settings, client, exitHandler, housekeeper);
        this.operations = new ElasticsearchOperations(settings, client, probe, housekeeper, exitHandler);
        this.preparer = new ElasticsearchPreparer(settings, client);
        exitHandler.onExit(this::onProcessExit);
    }

    /** Reports the exit under the last probe's instance name, of which the process's instance is only a prefix. */
    private void onProcessExit(String instance, String evidence) {
        ExitListener currentListener = listener;
        Observation last = probe.monitor().last();
        if (currentListener != null && last != null && last.instance().startsWith(instance)) {
            currentListener.onExit(last.instance(), evidence);
        }
    }

    @Override
    public EngineCapabilities capabilities() {
        return CAPABILITIES;
    }

    @Override
    public Observation observe(Duration timeout) {
        return probe.monitor().observe(deadline(timeout));
    }

    @Override
    public void onKill(Consumer<KillRequest> killListener) {
        exitHandler.onKill(killListener);
    }

    @Override
    public void onExit(ExitListener exitListener) {
        listener = exitListener;
    }

    @Override
    public boolean hasAdoptionMarker() {
        ElasticsearchClusterState cluster = probe.cluster();
        // Only the elected node's agent fences the cluster.
        return cluster != null
                && probe.aliases() != null
                && !cluster.incarnation().isEmpty();
    }

    @Override
    public void markAdopted() {
        probe.markAdopted();
    }

    @Override
    public void markReleased() {
        probe.markReleased();
        housekeeper.stopComparison();
    }

    @Override
    public ServerPreparer preparer() {
        return preparer;
    }

    private static long deadline(Duration timeout) {
        return System.nanoTime() + timeout.toNanos();
    }

    @Override
    public void kill() throws EngineException {
        throw new EngineException("a drill does not kill an Elasticsearch node, because its cluster would survive");
    }

    @Override
    public void fence(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        operations.fence(deadline(timeout), gracePeriod);
    }

    @Override
    public @Nullable Observation drain(Duration timeout) throws EngineException {
        return operations.drain(deadline(timeout));
    }

    @Override
    public @Nullable Observation seal(Duration timeout) throws EngineException {
        operations.seal(deadline(timeout));
        return null;
    }

    @Override
    public void resumeStream(Duration timeout) throws EngineException {
        operations.resumeStream(deadline(timeout));
    }

    @Override
    public void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException {
        operations.promote(request, leaseValid, deadline(timeout));
    }

    @Override
    public void finishPromotion(Duration timeout) throws EngineException {
        operations.finishPromotion(deadline(timeout));
    }

    @Override
    public void follow(FollowRequest request, Duration timeout) throws EngineException {
        operations.follow(request, deadline(timeout));
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        throw new EngineException(
                "cannot require " + requiredAcks + " acks: an Elasticsearch cluster does not wait for other clusters");
    }

    /**
     * Exports nothing. Data that is not in the stream stays in the cluster, since each message replaces only the data
     * that it refers to.
     */
    @Override
    public @Nullable ErrantTransactions exportErrantTransactions(
            String primaryPosition, Path directory, Duration timeout) {
        return null;
    }

    @Override
    public void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException {
        throw new EngineException("cannot rebuild from " + donor
                + ": the arbiter does not rebuild Elasticsearch clusters; restore a snapshot manually, and let the stream's"
                + " consumer resume from there");
    }

    @Override
    public List<ResourceUsage> measureUsage() throws EngineException {
        try {
            return housekeeper.measureUsage();
        } catch (HttpClientException e) {
            throw new EngineException("reading the nodes' disk usage: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        housekeeper.close();
        exitHandler.close();
        connectionReset.close();
    }
}
