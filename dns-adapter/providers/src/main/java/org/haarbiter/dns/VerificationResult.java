package org.haarbiter.dns;

import java.util.List;
import java.util.stream.Collectors;

/**
 * The records served by one authoritative server, compared with the desired records.
 *
 * @param server the server's address and port
 * @param state the result of the comparison
 * @param detail describes the differences, or why the query failed; empty if the records match
 * @param differences the differences, per name
 */
public record VerificationResult(String server, State state, String detail, List<Difference> differences) {
    public VerificationResult {
        differences = List.copyOf(differences);
    }

    /** Creates a result without differences, for a matching or unreachable server. */
    public VerificationResult(String server, State state, String detail) {
        this(server, state, detail, List.of());
    }

    /** Joins all differences into one message; empty if there are none. */
    public static String describe(List<Difference> differences) {
        return differences.stream().map(Difference::message).collect(Collectors.joining("; "));
    }

    /**
     * A difference between the served and the desired records.
     *
     * @param name the name, and the record type if the difference concerns one type
     * @param desired the desired value, for display; {@code none} if no record must exist
     * @param served the served value, in the same form
     * @param remedy the remedy if an update is not enough; usually empty
     */
    public record Difference(String name, String desired, String served, String remedy) {
        /** Creates a difference that the next update repairs. */
        public Difference(String name, String desired, String served) {
            this(name, desired, served, "");
        }

        /** The difference as a human-readable message. */
        public String message() {
            return name + ": " + served + " (must be " + desired + ")" + (remedy.isEmpty() ? "" : ". " + remedy);
        }
    }

    /** The result of the comparison. */
    public enum State {
        /** The epoch and all records match. */
        MATCHES,
        /** The server returned different records. */
        DIFFERS,
        /** The server returned no usable response. */
        UNREACHABLE
    }
}
