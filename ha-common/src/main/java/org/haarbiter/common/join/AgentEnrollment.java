package org.haarbiter.common.join;

import java.util.List;
import org.haarbiter.common.model.HostPort;

/**
 * What an agent's settings need after its enrollment.
 *
 * @param masters the masters' addresses for agents
 * @param timingSection the value of the key {@code timing}, as one line of YAML
 * @param tlsSection the value of the key {@code tls}, as one line of YAML
 * @param groupSecret the same for all members of the group, and unknown to other groups: 32 characters, MySQL's limit
 *     for a replication password, of which none needs quoting
 */
public record AgentEnrollment(
        String group, List<HostPort> masters, String timingSection, String tlsSection, String groupSecret) {
    @Override
    public String toString() {
        // Do not expose the secret.
        return "enrollment in " + group;
    }
}
