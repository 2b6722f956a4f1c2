package org.haarbiter.common.model.report;

import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;

/**
 * The result of a {@code PreparationTask}. It was read from the current server process, after the task ran. Immutable.
 *
 * @param changes the changes that are still pending, at most {@value #MAX_ENTRIES}; meaningless if there is an error
 * @param error why the task or the plan failed; empty on success
 * @param sourceAddresses the addresses to which the host name of the server's replication source resolves
 * @param replicas describes each replica that is connected to the server; empty if the engine cannot list them
 * @param roundTripMicros the round trip to {@code PreparationTask.primaryAgent}; 0 if it was not measured
 */
public record PreparationStatus(
        long taskId,
        Purpose purpose,
        List<ServerChange> changes,
        String error,
        List<HostPort> sourceAddresses,
        List<String> replicas,
        long roundTripMicros) {

    /** The maximum size of each list. Further changes are reported once the first ones have been applied. */
    public static final int MAX_ENTRIES = 100;

    public PreparationStatus {
        changes = changes.stream().limit(MAX_ENTRIES).toList();
        sourceAddresses = sourceAddresses.stream().limit(MAX_ENTRIES).toList();
        replicas = replicas.stream().limit(MAX_ENTRIES).toList();
    }

    /** True if a change with this method is pending. */
    public boolean needs(Method method) {
        return changes.stream().anyMatch(change -> change.method() == method);
    }
}
