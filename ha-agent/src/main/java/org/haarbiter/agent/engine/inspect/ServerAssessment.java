package org.haarbiter.agent.engine.inspect;

import java.util.List;
import java.util.Map;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * The results of the checks and of the adoption planner for one server. Problems have no subject.
 *
 * @param problems the hazards that remain after an adoption
 * @param resolvedByAdoption the hazards that {@code changes} remove
 * @param config the configuration that should match the primary's
 * @param roundTripMicros the round trip between this process and the server
 * @param ackWaitMicros the server's own mean of how long commits have waited for a semi-sync replica; 0 if none has
 * @param changes what an adoption changes, in order; null if the planner could not run
 * @param effects what applications notice after an adoption if this server is the primary, in complete sentences
 * @param agentSettings the section {@code server} of its agent's settings, without the credentials files
 * @param files generates the server's configuration and account scripts, by file name, for the given passwords
 */
public record ServerAssessment(
        List<Problem> problems,
        List<Problem> resolvedByAdoption,
        List<SkippedCheck> skipped,
        ConfigSnapshot config,
        long roundTripMicros,
        long ackWaitMicros,
        @Nullable List<ServerChange> changes,
        List<String> effects,
        Map<String, Object> agentSettings,
        FileGenerator files) {

    /** Generates the files that are specific to an engine. */
    @FunctionalInterface
    public interface FileGenerator {
        /** Returns the lines by file name. They may contain the passwords. */
        Map<String, List<String>> generate(Credentials agent, Credentials replication);
    }
}
