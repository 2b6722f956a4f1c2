package org.haarbiter.agent.engine;

import java.nio.file.Path;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * What an agent's settings say outside the section {@code server}, as far as engines need it.
 *
 * @param address where clients and replicas reach the server
 * @param timing how fast the agent is
 * @param stateDirectory the agent's own directory
 * @param tls the agent's certificate towards the masters; null for none
 * @param secure true if the agent proves to the masters who it is, so that its server should be as careful
 */
public record EngineContext(
        HostPort address,
        Timing timing,
        Path stateDirectory,
        @Nullable TlsSettings tls,
        boolean secure) {}
