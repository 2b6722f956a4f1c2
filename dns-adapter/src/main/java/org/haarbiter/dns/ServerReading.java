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
public record ServerReading(String server, State state, String detail, List<Difference> differences) {
    /** Copies the list. */
    public ServerReading {
        differences = List.copyOf(differences);
    }

    /** Creates the reading of a server that doesn't differ, or couldn't be asked. */
    public ServerReading(String server, State state, String detail) {
        this(server, state, detail, List.of());
    }

    /** The reading of a server that shows the wanted names, except for these differences. */
    public static ServerReading of(String server, List<Difference> differences) {
        return new ServerReading(
                server, differences.isEmpty() ? State.MATCHES : State.DIFFERS, words(differences), differences);
    }

    /** All differences in one sentence; empty if there are none. */
    public static String words(List<Difference> differences) {
        return differences.stream().map(Difference::sentence).collect(Collectors.joining("; "));
    }

    /**
     * A difference between the served and the wanted records.
     *
     * @param name the name, and the record type if the difference concerns one type
     * @param wanted the wanted value, for people; {@code none} if there must be nothing
     * @param served the served value, in the same form
     * @param advice the remedy, if an update isn't enough; mostly empty
     */
    public record Difference(String name, String wanted, String served, String advice) {
        /** Creates a difference that the next update repairs. */
        public Difference(String name, String wanted, String served) {
            this(name, wanted, served, "");
        }

        /** The difference as a sentence for people. */
        public String sentence() {
            return name + ": " + served + " (must be " + wanted + ")" + (advice.isEmpty() ? "" : ". " + advice);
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
