package org.haarbiter.dns;

import java.util.List;
import java.util.stream.Collectors;

/**
 * The answers of one authoritative server, compared with the wanted names.
 *
 * @param server the server's address and port
 * @param state the comparison with what is wanted
 * @param detail a sentence: what differs, or why the server couldn't be asked; empty if it matches
 * @param differences the differences, name by name
 */
public record VerificationResult(String server, State state, String detail, List<Difference> differences) {
    /** Copies the list. */
    public VerificationResult {
        differences = List.copyOf(differences);
    }

    /** Creates the reading of a server that doesn't differ, or couldn't be asked. */
    public VerificationResult(String server, State state, String detail) {
        this(server, state, detail, List.of());
    }

    /** The reading of a server that shows the wanted names, except for these differences. */
    public static VerificationResult of(String server, List<Difference> differences) {
        return new VerificationResult(
                server, differences.isEmpty() ? State.MATCHES : State.DIFFERS, describe(differences), differences);
    }

    /** All differences in one sentence; empty if there are none. */
    public static String describe(List<Difference> differences) {
        return differences.stream().map(Difference::message).collect(Collectors.joining("; "));
    }

    /**
     * A difference between the served and the wanted records.
     *
     * @param name the name, and the record type if the difference concerns one type
     * @param desired the wanted value, for people; {@code none} if there must be nothing
     * @param served the served value, in the same form
     * @param remedy the remedy, if an update isn't enough; mostly empty
     */
    public record Difference(String name, String desired, String served, String remedy) {
        /** Creates a difference that the next update repairs. */
        public Difference(String name, String desired, String served) {
            this(name, desired, served, "");
        }

        /** The difference as a sentence for people. */
        public String message() {
            return name + ": " + served + " (must be " + desired + ")" + (remedy.isEmpty() ? "" : ". " + remedy);
        }
    }

    /** The comparison. */
    public enum State {
        /** Epoch and all names are as wanted. */
        MATCHES,
        /** The server answered with something else. */
        DIFFERS,
        /** The server gave no answer, or no usable one. */
        UNREACHABLE
    }
}
