package org.haarbiter.common.model;

import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * The masters, the revoked keys and the write names of an arbiter cluster that issues its own certificates. The masters
 * derive it from their log and send it to the agents, and every process stores it beside its certificate. Immutable.
 *
 * @param version increases with every change, so that a lagging master cannot undo one; 0 for an empty roster
 * @param masters the voters, by name
 * @param removed the address for agents of each former voter, by the key ID of its intermediate CA
 * @param revokedKeys the IDs of the keys whose certificates are rejected
 * @param writeName the name that database certificates must contain, such as {@code {group}-rw.db.example}; empty for
 *     none
 */
public record Roster(
        long version,
        SortedMap<String, MasterAddresses> masters,
        SortedMap<String, HostPort> removed,
        SortedSet<String> revokedKeys,
        String writeName) {

    /** The roster of a process that has received none. */
    public static final Roster EMPTY = new Roster(0, new TreeMap<>(), new TreeMap<>(), new TreeSet<>(), "");

    public Roster {
        masters = Collections.unmodifiableSortedMap(new TreeMap<>(masters));
        removed = Collections.unmodifiableSortedMap(new TreeMap<>(removed));
        revokedKeys = Collections.unmodifiableSortedSet(new TreeSet<>(revokedKeys));
    }

    /** The addresses to which an agent reports: the voters', and those in its settings that were not removed. */
    public List<HostPort> agentAddresses(List<HostPort> configured) {
        return Stream.concat(
                        configured.stream().filter(address -> !removed.containsValue(address)),
                        masters.values().stream().map(MasterAddresses::agents))
                .distinct()
                .toList();
    }

    /** The voters' join ports. */
    public List<HostPort> joinAddresses() {
        return masters.values().stream()
                .flatMap(master -> Stream.ofNullable(master.join()))
                .toList();
    }

    /** The form for files and messages: a line of comma-separated values for each fact. */
    public String toText() {
        StringBuilder text = new StringBuilder("version," + version + "\n");
        masters.forEach((name, master) -> text.append(String.join(
                        ",",
                        "master",
                        name,
                        master.raft().toString(),
                        master.agents().toString(),
                        master.admin().toString(),
                        master.site(),
                        Objects.toString(master.sentinel(), ""),
                        Objects.toString(master.join(), "")))
                .append('\n'));
        removed.forEach((key, address) -> text.append("removed," + key + "," + address + "\n"));
        revokedKeys.forEach(key -> text.append("revoked," + key + "\n"));
        return text + (writeName.isEmpty() ? "" : "write-name," + writeName + "\n");
    }

    /**
     * The inverse of {@link #toText}. It ignores lines that begin with {@code +}, which are for the additions of later
     * releases: one of them may have stored the roster before a rollback.
     *
     * @throws IllegalArgumentException if a line is invalid
     */
    public static Roster parse(String text) {
        long version = 0;
        String writeName = "";
        TreeMap<String, MasterAddresses> masters = new TreeMap<>();
        TreeMap<String, HostPort> removed = new TreeMap<>();
        TreeSet<String> revoked = new TreeSet<>();
        for (Iterator<String> lines =
                        text.lines().filter(line -> !line.startsWith("+")).iterator();
                lines.hasNext(); ) {
            String[] values = lines.next().split(",", 9);
            if (values[0].equals("version") && values.length == 2) {
                version = Long.parseLong(values[1]);
            } else if (values[0].equals("master") && values.length == 8) {
                masters.put(
                        values[1],
                        MasterAddresses.parse(values[2], values[3], values[4], values[5], values[6], values[7]));
            } else if (values[0].equals("removed") && values.length == 3) {
                removed.put(values[1], HostPort.parse(values[2]));
            } else if (values[0].equals("revoked") && values.length == 2) {
                revoked.add(values[1]);
            } else if (values[0].equals("write-name") && values.length == 2) {
                writeName = values[1];
            } else {
                throw new IllegalArgumentException(
                        "invalid line (must be a version, a master, a revoked key or the write name)");
            }
        }
        return new Roster(version, masters, removed, revoked, writeName);
    }
}
