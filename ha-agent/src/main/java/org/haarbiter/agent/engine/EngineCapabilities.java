package org.haarbiter.agent.engine;

import org.haarbiter.common.model.position.ReplicationProtocol;

/**
 * The properties of an engine that callers may use without knowing its name.
 *
 * @param name the engine's name, for operators
 * @param protocol how positions are compared
 * @param historySurvivesRestart true if the server still holds received and acknowledged changes after a restart
 */
public record EngineCapabilities(String name, ReplicationProtocol protocol, boolean historySurvivesRestart) {}
