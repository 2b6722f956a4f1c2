package org.haarbiter.agent.engine;

import java.nio.file.Path;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * The agent settings outside the {@code server} section that engines need.
 *
 * @param address the server's address for clients and replicas
 * @param timing the agent's intervals and timeouts
 * @param stateDirectory the agent's state directory
 * @param tls the agent's TLS settings for connections to the masters; null for none
 * @param secure true if the agent authenticates to the masters, in which case its server should be secured too
 */
public record EngineContext(
        HostPort address,
        Timing timing,
        Path stateDirectory,
        @Nullable TlsSettings tls,
        boolean secure) {}
