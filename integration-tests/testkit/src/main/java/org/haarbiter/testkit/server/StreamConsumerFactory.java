package org.haarbiter.testkit.server;

/**
 * Starts the consumers that feed an Elasticsearch cluster. They are the member service's, on which the testkit does not
 * depend, so the module {@code benchmarks} provides this service.
 */
public interface StreamConsumerFactory {
    /** Starts consuming, in the network namespace of the calling thread. Returns the action that stops it. */
    Runnable start(MessageStream stream, ElasticsearchCluster cluster);
}
