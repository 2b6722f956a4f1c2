package org.haarbiter.common.join;

import java.util.List;
import org.haarbiter.common.model.HostPort;

/**
 * What an agent's settings need after its enrollment.
 *
 * @param masters the masters' addresses for agents
 * @param timingSection the value of the key {@code timing}, as one line of YAML
 * @param tlsSection the value of the key {@code tls}, as one line of YAML
 * @param groupSecret the group's replication password; empty if the member may not have it yet. It has 32 characters,
 *     MySQL's limit, of which none needs quoting
 * @param secretGeneration see {@link org.haarbiter.common.model.PasswordTask#generation}; 0 without a password
 */
public record AgentEnrollment(
        String group,
        List<HostPort> masters,
        String timingSection,
        String tlsSection,
        String groupSecret,
        long secretGeneration) {
    @Override
    public String toString() {
        // Do not expose the secret.
        return "enrollment in " + group;
    }
}
