package org.haarbiter.agent.core;

import org.haarbiter.common.model.HostPort;

/**
 * Identifies the member that the agent manages.
 *
 * @param group the group
 * @param member the member's name, unique in the group
 * @param site the data centre
 * @param address the server's address for clients and replicas
 * @param agent the agent's listen address for the group's other agents
 * @param electable true if the member may be promoted
 */
public record MemberIdentity(
        String group, String member, String site, HostPort address, HostPort agent, boolean electable) {}
