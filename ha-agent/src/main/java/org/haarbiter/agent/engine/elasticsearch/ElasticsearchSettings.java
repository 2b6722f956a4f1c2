package org.haarbiter.agent.engine.elasticsearch;

import java.nio.file.Path;
import java.util.List;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * The settings for reaching the node beside the agent, and the parts of its cluster that belong to the group.
 *
 * @param address where the node serves clients, and the agent
 * @param user the agent's account; null if the cluster has no security
 * @param password the account's password; null as above
 * @param ca the certificates of the authorities that may issue the nodes' certificates, in PEM; null if nodes speak HTTP without TLS
 * @param aliases the names through which clients write: closed on every cluster but the primary. The stream's consumer writes to the
 *     indices behind them. At least one
 * @param checkpointIndex the index in which the stream's consumer records its position, a document for each partition
 * @param hungMillis the node counts as hung when it has answered nothing for so long, at least 100 ms
 * @param electionMillis a cluster without an elected node for so long counts as hung, at least 100 ms
 * @param watchMillis how often the process is checked, 1 to 1000 ms
 * @param proving true if the agent authenticates itself to the masters, so that its cluster should be as careful
 */
public record ElasticsearchSettings(
        Endpoint address,
        @Nullable String user,
        @Nullable String password,
        @Nullable Path ca,
        List<String> aliases,
        String checkpointIndex,
        int hungMillis,
        int electionMillis,
        int watchMillis,
        boolean proving) {

    /** Copies the list and checks the rest; throws {@link IllegalArgumentException} with the offending value. */
    public ElasticsearchSettings {
        aliases = List.copyOf(aliases);
        if (aliases.isEmpty()) {
            throw new IllegalArgumentException("aliases: none (must be at least one)");
        }
        atLeast("hung-millis", hungMillis, 100);
        atLeast("election-millis", electionMillis, 100);
        atLeast("watch-millis", watchMillis, 1);
    }

    private static void atLeast(String name, int value, int least) {
        if (value < least) {
            throw new IllegalArgumentException(name + ": " + value + " (must be at least " + least + ")");
        }
    }

    /** A description without the password. */
    @Override
    public String toString() {
        return (user == null ? "" : user + " at ") + address;
    }
}
