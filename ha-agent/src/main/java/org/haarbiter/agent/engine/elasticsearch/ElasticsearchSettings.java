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
 * The connection settings for the local node, and the parts of its cluster that belong to the group.
 *
 * @param address the node's address for clients and the agent
 * @param user the agent's account; null if the cluster has security disabled
 * @param password the account's password; null if {@code user} is null
 * @param ca the CA certificates that the nodes' certificates are verified against, in PEM; null if the nodes use plain
 *     HTTP
 * @param aliases the aliases through which clients write, at least one; writable only on the primary. The stream's
 *     consumer writes to the indices behind them
 * @param checkpointIndex the index in which the stream's consumer records its position, one document per partition
 * @param probeTimeoutMillis the node counts as hung after this time without a response; at least 100 ms
 * @param electionTimeoutMillis the cluster counts as hung after this time without an elected node, unless it has
 *     a quorum (see {@link ElectionMonitor}); at least 100 ms
 * @param secure true if the agent authenticates to the masters, in which case its cluster should be secured too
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
        boolean secure)
        implements EngineSettings {

    /** Elasticsearch's naming rule, excluding characters that need escaping in a URL or in JSON. */
    static final Pattern INDEX_NAME = Pattern.compile("[a-z0-9][a-z0-9._-]{0,254}");

    /** The minimum default probe timeout for a JVM, whose GC pauses exceed the timeout for other servers. */
    private static final int MIN_JVM_PROBE_TIMEOUT_MILLIS = 1_500;

    /**
     * The minimum default fence budget. A fence is two cluster state updates of 150 to 400 ms each under load. If they
     * do not complete in time, the node is killed.
     */
    private static final int CLUSTER_FENCE_MILLIS = 1_200;

    public ElasticsearchSettings {
        aliases = List.copyOf(aliases);
        if (aliases.isEmpty()) {
            throw new IllegalArgumentException("aliases: none (must be at least one)");
        }
        ServerTimeouts.requireAtLeast("probe-timeout-millis", probeTimeoutMillis, 100);
        ServerTimeouts.requireAtLeast("election-timeout-millis", electionTimeoutMillis, 100);
    }

    /** Reads the {@code server} section, and records each error in it. */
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
