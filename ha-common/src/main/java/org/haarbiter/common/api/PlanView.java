package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A dry run of a switch: what it would do to the group now.
 *
 * @param group the group
 * @param kind {@code switchover}, which drains the primary first, or {@code failover}, which replaces it as if it had
 *     failed
 * @param epoch the group's current epoch; the plan can be executed only at this epoch
 * @param primary the current primary
 * @param to the member that would be promoted; empty if there is none
 * @param accepted whether the switch would start
 * @param message the arbiter's response to the command, if it were issued
 * @param candidates all other members, best first
 * @param loss a description of the data that would be lost
 * @param warnings the consequences of the switch that need an operator, each with its remedy
 * @param dnsChanges the DNS names that would resolve differently afterwards
 * @param outage the expected write outage
 * @param timestampMillis when the plan was made
 */
public record PlanView(
        String group,
        String kind,
        long epoch,
        String primary,
        String to,
        boolean accepted,
        String message,
        List<Candidate> candidates,
        String loss,
        List<String> warnings,
        List<DnsChange> dnsChanges,
        Outage outage,
        long timestampMillis) {
    public PlanView {
        candidates = List.copyOf(candidates);
        warnings = List.copyOf(warnings);
        dnsChanges = List.copyOf(dnsChanges);
    }

    /**
     * The expected write outage.
     *
     * @param expectedMillis the estimate from the candidate's backlog for a failover, and from earlier switchovers for
     *     a switchover; null if unknown
     * @param description the estimate in human-readable form
     */
    public record Outage(@Nullable Long expectedMillis, String description) {}

    /**
     * A candidate for promotion.
     *
     * @param eligible whether the member could be promoted now
     * @param electable whether the member may be selected automatically; otherwise an operator must specify it
     * @param missing how far the member is behind the primary's last reported position, in the group's unit; null if
     *     unknown
     * @param unit the unit of {@code missing}: {@code transactions} or {@code bytes}
     * @param ineligibleReason why the member cannot be promoted; empty if it can
     */
    public record Candidate(
            String member,
            String site,
            String address,
            boolean eligible,
            boolean electable,
            @Nullable Long missing,
            String unit,
            String ineligibleReason) {}

    /** The addresses of a DNS name before and after the switch. */
    public record DnsChange(String name, List<String> before, List<String> after) {
        public DnsChange {
            before = List.copyOf(before);
            after = List.copyOf(after);
        }
    }
}
