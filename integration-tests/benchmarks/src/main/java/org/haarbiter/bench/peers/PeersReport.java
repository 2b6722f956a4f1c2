package org.haarbiter.bench.peers;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The results of the comparison, as JSON and as a table. Not thread-safe. */
final class PeersReport {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String HEADER = "| servers | system | settings |";
    private static final Pattern TABLE = Pattern.compile("(?m)^" + Pattern.quote(HEADER) + ".*\n(?:\\|.*\n)*");

    private final List<PeerResult> results = new ArrayList<>();

    /** Reads results that {@link #json} wrote; none if the file does not exist. */
    static PeersReport read(Path file) throws IOException {
        PeersReport report = new PeersReport();
        if (Files.exists(file)) {
            List.of(JSON.readValue(file.toFile(), PeerResult[].class)).forEach(report::put);
        }
        return report;
    }

    /** Adds a result, or replaces that of the same row and fault. A peer that is not installed keeps its earlier measurement. */
    void put(PeerResult result) {
        Optional<PeerResult> earlier = find(result, result.fault());
        if (result.runs().isEmpty()
                && !result.failed()
                && earlier.filter(found -> !found.runs().isEmpty()).isPresent()) {
            return;
        }
        earlier.ifPresent(results::remove);
        results.add(result);
        results.sort(Comparator.comparing(PeerResult::engine)
                .thenComparing(each -> !each.peer().equals(ArbiterPeer.NAME))
                .thenComparing(PeerResult::row)
                .thenComparing(each -> PeersBench.FAULTS.indexOf(each.fault())));
    }

    /** The result for this fault in the row of another result. */
    Optional<PeerResult> find(PeerResult row, String fault) {
        return results.stream()
                .filter(result ->
                        result.row().equals(row.row()) && result.fault().equals(fault))
                .findFirst();
    }

    /** The faults that have a result. */
    List<String> faults() {
        return PeersBench.FAULTS.stream()
                .filter(fault ->
                        results.stream().anyMatch(result -> result.fault().equals(fault)))
                .toList();
    }

    /** One result of each row, in order; a measured one if there is any. */
    List<PeerResult> rows() {
        Map<String, PeerResult> rows = new LinkedHashMap<>();
        results.forEach(result ->
                rows.merge(result.row(), result, (first, next) -> first.runs().isEmpty() ? next : first));
        return List.copyOf(rows.values());
    }

    /** An array with one result on each line. */
    String json() throws IOException {
        List<String> lines = new ArrayList<>();
        for (PeerResult result : results) {
            lines.add(JSON.writeValueAsString(result));
        }
        return "[\n" + String.join(",\n", lines) + "\n]\n";
    }

    /** The table in Markdown. */
    String table() {
        List<String> faults = faults();
        StringBuilder table = new StringBuilder(HEADER);
        faults.forEach(fault -> table.append(' ').append(fault).append(": outage / lost / two writers |"));
        table.append("\n|").append(" --- |".repeat(3 + faults.size())).append('\n');
        for (PeerResult row : rows()) {
            String cells = faults.stream()
                    .map(fault -> find(row, fault).map(PeerResult::text).orElse("not run"))
                    .collect(Collectors.joining(" | "));
            table.append("| %s | %s | %s | %s |\n".formatted(row.servers(), row.version(), row.settings(), cells));
        }
        return table.toString();
    }

    /**
     * Returns a Markdown page with its table of peers replaced by {@link #table}.
     *
     * @throws IOException also if the page has no such table
     */
    String replaceTable(Path page) throws IOException {
        Matcher table = TABLE.matcher(Files.readString(page));
        if (!table.find()) {
            throw new IOException(page + " has no table to replace (a line must begin with '" + HEADER + "')");
        }
        return table.replaceFirst(Matcher.quoteReplacement(table()));
    }
}
