package org.haarbiter.agent.engine.elasticsearch;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.setup.EngineSettings;
import org.haarbiter.agent.engine.setup.ServerLimits;
import org.haarbiter.agent.engine.setup.Surroundings;
import org.haarbiter.settings.Credentials;
import org.haarbiter.settings.Section;
import org.haarbiter.settings.Timing;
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
        boolean proving)
        implements EngineSettings {

    /** Elasticsearch's rule for names, without what would have to be escaped in a URL or in JSON. */
    private static final Pattern INDEX = Pattern.compile("[a-z0-9][a-z0-9._-]{0,254}");

    /**
     * The least default time after which a Java server counts as hung. Garbage collection stalls it for longer than other servers are
     * given.
     */
    private static final int LEAST_HUNG_JVM_MILLIS = 1_500;

    /**
     * The least default time for fencing a cluster. A fence is two changes of the cluster's state, each of 150 to 400 ms under load. A
     * node that isn't told in time is killed.
     */
    private static final int CLUSTER_FENCE_MILLIS = 1_200;

    /** Copies the list and checks the rest; throws {@link IllegalArgumentException} with the offending value. */
    public ElasticsearchSettings {
        aliases = List.copyOf(aliases);
        if (aliases.isEmpty()) {
            throw new IllegalArgumentException("aliases: none (must be at least one)");
        }
        ServerLimits.atLeast("hung-millis", hungMillis, 100);
        ServerLimits.atLeast("election-millis", electionMillis, 100);
        ServerLimits.atLeast("watch-millis", watchMillis, 1);
    }

    /** Reads the section {@code server}, and notes each mistake there. */
    public static ElasticsearchSettings read(Section section, Surroundings around) {
        Timing timing = around.timing();
        Credentials agent = section.has("credentials-file")
                ? Credentials.read(section, "credentials-file", section.path("credentials-file"))
                : null;
        return new ElasticsearchSettings(
                around.address(),
                agent == null ? null : agent.user(),
                agent == null ? null : agent.password(),
                section.has("ca-file") ? section.path("ca-file") : null,
                section.strings("aliases", 1, 100, INDEX, "names of aliases, in lower case"),
                section.string("checkpoint-index", "ha-checkpoint", INDEX, "a name of an index, in lower case"),
                section.intAt("hung-millis", Math.max(LEAST_HUNG_JVM_MILLIS, timing.hungMillis()), 100, 600_000),
                section.intAt("election-millis", 4 * Math.max(500, timing.silenceMillis()), 100, 600_000),
                timing.watchMillis(),
                around.proving());
    }

    @Override
    public Engine open() {
        return new ElasticsearchEngine(this);
    }

    @Override
    public int leastFenceBudgetMillis() {
        return CLUSTER_FENCE_MILLIS;
    }

    /** A description without the password. */
    @Override
    public String toString() {
        return (user == null ? "" : user + " at ") + address;
    }
}
