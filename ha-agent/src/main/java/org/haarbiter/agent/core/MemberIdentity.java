package org.haarbiter.agent.core;

import org.haarbiter.common.model.HostPort;

/**
 * The member that the agent speaks for.
 *
 * @param group the group
 * @param member the member's name, unique in the group
 * @param site the data centre
 * @param address where clients and replicas reach the server
 * @param agent where the agent listens for the group's other agents
 * @param electable true if the member may be promoted
 */
public record MemberIdentity(
        String group, String member, String site, HostPort address, HostPort agent, boolean electable) {}
