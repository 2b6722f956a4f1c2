package org.haarbiter.agent.engine.elasticsearch;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineContext;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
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
 * @param probeTimeoutMillis the node counts as hung when it has answered nothing for so long, at least 100 ms
 * @param electionTimeoutMillis a cluster without an elected node for so long counts as hung, at least 100 ms
 * @param processPollIntervalMillis how often the process is checked, 1 to 1000 ms
 * @param secure true if the agent authenticates itself to the masters, so that its cluster should be as careful
 */
public record ElasticsearchSettings(
        HostPort address,
        @Nullable String user,
        @Nullable String password,
        @Nullable Path ca,
        List<String> aliases,
        String checkpointIndex,
        int probeTimeoutMillis,
        int electionTimeoutMillis,
        int processPollIntervalMillis,
        boolean secure)
        implements EngineSettings {

    /** Elasticsearch's rule for names, without what would have to be escaped in a URL or in JSON. */
    private static final Pattern INDEX_NAME = Pattern.compile("[a-z0-9][a-z0-9._-]{0,254}");

    /**
     * The least default time after which a Java server counts as hung. Garbage collection stalls it for longer than other servers are
     * given.
     */
    private static final int MIN_JVM_PROBE_TIMEOUT_MILLIS = 1_500;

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
        ServerTimeouts.requireAtLeast("probe-timeout-millis", probeTimeoutMillis, 100);
        ServerTimeouts.requireAtLeast("election-timeout-millis", electionTimeoutMillis, 100);
        ServerTimeouts.requireAtLeast("process-poll-interval-millis", processPollIntervalMillis, 1);
    }

    /** Reads the section {@code server}, and notes each mistake there. */
    public static ElasticsearchSettings read(SettingsSection section, EngineContext context) {
        Timing timing = context.timing();
        Credentials credentials = section.has("credentials-file")
                ? Credentials.read(section, "credentials-file", section.path("credentials-file"))
                : null;
        return new ElasticsearchSettings(
                context.address(),
                credentials == null ? null : credentials.user(),
                credentials == null ? null : credentials.password(),
                section.has("ca-file") ? section.path("ca-file") : null,
                section.strings("aliases", 1, 100, INDEX_NAME, "names of aliases, in lower case"),
                section.string("checkpoint-index", "ha-checkpoint", INDEX_NAME, "a name of an index, in lower case"),
                section.intAt(
                        "probe-timeout-millis",
                        Math.max(MIN_JVM_PROBE_TIMEOUT_MILLIS, timing.probeTimeoutMillis()),
                        100,
                        600_000),
                section.intAt(
                        "election-timeout-millis", 4 * Math.max(500, timing.heartbeatTimeoutMillis()), 100, 600_000),
                timing.processPollIntervalMillis(),
                context.secure());
    }

    @Override
    public Engine open() {
        return new ElasticsearchEngine(this);
    }

    @Override
    public int minFenceBudgetMillis() {
        return CLUSTER_FENCE_MILLIS;
    }

    /** A description without the password. */
    @Override
    public String toString() {
        return (user == null ? "" : user + " at ") + address;
    }
}
