package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The plan of a switch: what it would do to a group now. Nothing is carried out. {@code GET /v1/groups/NAME/plan}.
 *
 * @param group the group
 * @param kind {@code switchover}, where the primary is drained first, or {@code failover}, where it is replaced as if it were lost
 * @param epoch the group's present epoch; a plan is carried out at this epoch only
 * @param primary the member that takes writes
 * @param to the member that would take over; empty if none would
 * @param accepted whether the switch would begin
 * @param message what the arbiter would answer to the command
 * @param candidates all other members, the best first
 * @param loss what would be lost, as a sentence
 * @param dnsChanges the DNS names that would lead elsewhere once all is done
 * @param outage the time without writes that is expected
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
        List<DnsChange> dnsChanges,
        Outage outage,
        long timestampMillis) {
    /** Copies the lists. */
    public PlanView {
        candidates = List.copyOf(candidates);
        dnsChanges = List.copyOf(dnsChanges);
    }

    /**
     * The time without writes that is expected.
     *
     * @param expectedMillis how long no member would take writes, judged by the group's former switches of this kind; null if there was
     *     none
     * @param description that duration as a sentence
     */
    public record Outage(@Nullable Long expectedMillis, String description) {}

    /**
     * A member that might take over.
     *
     * @param eligible whether the member could take over now
     * @param electable whether the member may be chosen automatically; other members must be named
     * @param missing how much the member lacks of what the primary was heard to have, in the group's unit; null where that isn't known
     * @param unit what {@code missing} counts: {@code transactions} or {@code bytes}
     * @param ineligibleReason why the member can't take over; empty if it can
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

    /** Where a name leads before and after. */
    public record DnsChange(String name, List<String> before, List<String> after) {
        /** Copies the addresses. */
        public DnsChange {
            before = List.copyOf(before);
            after = List.copyOf(after);
        }
    }
}
