package org.haarbiter.cli.inspect;

import java.util.Comparator;
import java.util.List;
import org.haarbiter.agent.engine.inspect.SkippedCheck;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.Severity;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code hactl inspect}, and the shape of its JSON output.
 *
 * @param primary the primary's address; null if the group has no single primary
 * @param servers the primary first
 * @param steps what an adoption would do, in order; empty if that is unknown
 * @param effects what applications notice after an adoption
 * @param commitWaits the latency that semi-sync replication adds to a commit; empty for Redis
 * @param problems the hazards that an adoption does not remove
 * @param written the files that {@code --write} created
 */
public record InspectionReport(
        String engine,
        @Nullable String primary,
        List<Server> servers,
        List<String> steps,
        List<String> effects,
        List<CommitWait> commitWaits,
        List<Problem> problems,
        List<String> written) {

    /**
     * One member.
     *
     * @param source null for none
     * @param lagSeconds null if unknown
     * @param roundTripMicros between hactl and the server
     * @param changes what an adoption changes; null if unknown
     * @param resolvedByAdoption the hazards that these changes remove
     */
    public record Server(
            String address,
            String version,
            boolean writable,
            @Nullable String source,
            @Nullable Long lagSeconds,
            long roundTripMicros,
            @Nullable List<ServerChange> changes,
            List<Problem> resolvedByAdoption,
            List<SkippedCheck> notChecked) {}

    /**
     * How long a commit waits for an acknowledgement.
     *
     * @param replica the replica whose network round trip is estimated from hactl's own; null for the mean wait that
     *     the primary has measured itself, in which case both limits are equal
     */
    public record CommitWait(@Nullable String replica, long minMicros, long maxMicros) {}

    /** The exit code for the worst problem, as for {@code hactl check}. */
    public int exitCode() {
        return switch (problems.stream()
                .map(Problem::severity)
                .max(Comparator.naturalOrder())
                .orElse(Severity.INFO)) {
            case ACKNOWLEDGED, INFO -> ExitCode.OK;
            case WARNING -> ExitCode.WARNING;
            case CRITICAL -> ExitCode.CRITICAL;
        };
    }
}
