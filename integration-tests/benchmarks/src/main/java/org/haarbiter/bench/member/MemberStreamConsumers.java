package org.haarbiter.bench.member;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.SearchCluster;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.stream.Backfill;
import org.haarbiter.member.stream.StreamConsumer;
import org.haarbiter.member.stream.Topic;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.MessageStream;
import org.haarbiter.testkit.server.StreamConsumerFactory;

/** Feeds a test cluster with the consumer of {@code member consume}. */
public final class MemberStreamConsumers implements StreamConsumerFactory {
    /**
     * Shorter than that of {@code member consume}, because a switch waits for two polls, which would distort
     * measurements of the arbiter.
     */
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    @Override
    public Runnable start(MessageStream stream, ElasticsearchCluster cluster) {
        MemberSettings.Cluster nodes = new MemberSettings.Cluster(
                cluster.nodes().stream().map(ElasticsearchNode::http).toList(), null, null);
        List<StreamConsumer> consumers = StreamConsumer.start(
                cluster.name(),
                Map.of(MemberSettings.STREAM, new StreamTopic(stream)),
                new SearchCluster(ElasticsearchCluster.WRITE_ALIAS, nodes),
                Backfill.none(true),
                POLL_INTERVAL);
        return () -> consumers.forEach(StreamConsumer::close);
    }

    /** The testkit's stream as a topic of the member service. */
    public record StreamTopic(MessageStream stream) implements Topic {
        @Override
        public EndOffsets endOffsets() {
            long nowMillis = System.currentTimeMillis();
            return new EndOffsets(stream.endOffsets(), nowMillis);
        }

        @Override
        public long endOffset(String partition) {
            return stream.endOffset(partition);
        }

        @Override
        public long startOffset(String partition) {
            return 0;
        }

        @Override
        public Messages read(String partition, long position, int maxMessages) {
            long from = Math.min(position, stream.endOffset(partition));
            List<MemberDocument> documents = stream.read(partition, from, maxMessages).stream()
                    .map(message -> new MemberDocument(message.id(), message.version(), message.body()))
                    .toList();
            return new Messages(documents, from + documents.size());
        }
    }
}
