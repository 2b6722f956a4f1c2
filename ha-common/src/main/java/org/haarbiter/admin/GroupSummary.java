package org.haarbiter.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A group in one line.
 *
 * @param name the group
 * @param engine {@code mysql}, {@code mariadb} ...; empty while nothing is known
 * @param state the word of a {@link GroupState}
 * @param writer the member that takes writes, or is to
 * @param epoch the fencing number; 0 while the group isn't adopted
 * @param health the members in figures
 * @param names {@code served}, {@code pending} or {@code none}: whether DNS shows the primary
 * @param awaited while the group isn't adopted: addresses of servers that an operator announced and that no agent speaks for yet
 * @param problems sentences, the worst first, each with what to do
 * @param scheduled the planned switch that is to come; null for none
 */
public record GroupSummary(
        String name,
        String engine,
        String state,
        @JsonUnwrapped Writer writer,
        long epoch,
        @JsonUnwrapped Health health,
        String names,
        List<String> awaited,
        List<String> problems,
        @Nullable ScheduledView scheduled) {
    /** Copies the lists. */
    public GroupSummary {
        awaited = List.copyOf(awaited);
        problems = List.copyOf(problems);
    }

    /**
     * The member that takes writes, or is to.
     *
     * @param primary the member that takes writes, or is to; empty while the group isn't adopted
     * @param primaryAddress where clients reach the primary; empty while the group isn't adopted
     * @param site the primary's data centre; empty while the group isn't adopted
     */
    public record Writer(String primary, String primaryAddress, String site) implements Inline {}

    /**
     * The members in figures.
     *
     * @param members the number of members that are known, or were announced
     * @param healthyMembers the number of members that are heard, run, and do what their role asks
     * @param maxLagMillis the largest lag among the replicas; -1 where unknown
     */
    public record Health(int members, int healthyMembers, long maxLagMillis) implements Inline {}

    /** See {@link Writer#primary}. */
    public String primary() {
        return writer.primary();
    }
}
