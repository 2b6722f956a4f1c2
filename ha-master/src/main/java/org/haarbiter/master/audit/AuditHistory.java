package org.haarbiter.master.audit;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the part of the switch log that the state no longer holds. The sources are this master's file and the files that logrotate
 * has moved away ({@code FILE.1}, {@code FILE.2.gz} ...). Reads the disk for one query at a time, so that many queries don't fill
 * the memory.
 */
public final class AuditHistory {
    private static final Logger LOG = LoggerFactory.getLogger(AuditHistory.class);

    private final Path file;
    private final StateCodec codec;

    /** A group's entries up to a log index. */
    private record OfGroup(List<AuditEvent> events, long index) {}

    /** The groups that were asked for last, the newest last. An open page asks for its group every few seconds. */
    private final LinkedHashMap<String, OfGroup> asked = new LinkedHashMap<>();

    /**
     * Creates a reader of the switch log's files.
     *
     * @param file the file that {@link AuditFile} writes
     */
    public AuditHistory(Path file, StateCodec codec) {
        this.file = file;
        this.codec = codec;
    }

    /**
     * A part of the switch log.
     *
     * @param events the events, oldest first
     * @param fromWallMillis the time since which no event is missing
     */
    public record Past(List<AuditEvent> events, long fromWallMillis) {
        /** Copies the list. */
        public Past {
            events = List.copyOf(events);
        }
    }

    /**
     * The wanted entries since the given time.
     *
     * @param kept gives the part of an entry to keep, or null to drop the entry
     * @param most the maximum number of entries to keep that are older than the state's; the newest are kept
     * @throws IOException if a file can't be read
     */
    public synchronized Past since(
            long wallMillis, ClusterState state, Function<AuditEvent, @Nullable AuditEvent> kept, int most)
            throws IOException {
        List<AuditEvent> recent = state.recent();
        long oldest = recent.isEmpty() ? Long.MAX_VALUE : recent.get(0).wallMillis();
        ArrayDeque<AuditEvent> older = new ArrayDeque<>();
        // While it isn't full it has everything that ever happened.
        if (recent.size() >= ClusterState.RECENT_LIMIT && oldest > wallMillis) {
            long last = recent.get(0).index();
            boolean dropped = false;
            for (Path part : files()) {
                if (!Files.exists(part) || Files.getLastModifiedTime(part).toMillis() < wallMillis) {
                    continue;
                }
                try (BufferedReader lines = open(part)) {
                    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                        AuditEvent event = event(part, line);
                        if (event == null || event.index() >= last) {
                            continue;
                        }
                        if (!dropped) {
                            oldest = Math.min(oldest, event.wallMillis());
                        }
                        AuditEvent wanted = event.wallMillis() < wallMillis ? null : kept.apply(event);
                        if (wanted != null) {
                            older.add(wanted);
                            if (older.size() > most) {
                                older.remove();
                                dropped = true;
                                oldest = older.getFirst().wallMillis();
                            }
                        }
                    }
                } catch (NoSuchFileException e) {
                    LOG.debug("{} was rotated while it was to be read", part);
                }
            }
        }
        List<AuditEvent> events = new ArrayList<>(older);
        for (AuditEvent event : recent) {
            AuditEvent wanted = event.wallMillis() < wallMillis ? null : kept.apply(event);
            if (wanted != null) {
                events.add(wanted);
            }
        }
        return new Past(events, Math.max(wallMillis, oldest == Long.MAX_VALUE ? 0 : oldest));
    }

    /**
     * All entries of one group, oldest first. The files are read only if the state doesn't reach back to the last call for this group.
     *
     * @param most the maximum number of entries that are older than the state's, and of entries that are kept for the next calls
     * @throws IOException if a file can't be read
     */
    public synchronized List<AuditEvent> of(String group, ClusterState state, int most) throws IOException {
        List<AuditEvent> recent = state.recent();
        if (recent.isEmpty()) {
            return List.of();
        }
        long newest = recent.get(recent.size() - 1).index();
        OfGroup before = asked.remove(group);
        List<AuditEvent> events;
        if (before != null && before.index() >= recent.get(0).index()) {
            events = Stream.concat(
                            before.events().stream(),
                            recent.stream()
                                    .filter(event -> event.index() > before.index()
                                            && event.group().equals(group)))
                    .toList();
            newest = Math.max(newest, before.index());
        } else {
            events = since(0, state, event -> event.group().equals(group) ? event : null, most)
                    .events();
        }
        asked.put(group, new OfGroup(events, newest));
        int kept =
                asked.values().stream().mapToInt(one -> one.events().size() + 1).sum();
        for (Iterator<OfGroup> oldest = asked.values().iterator(); kept > most; oldest.remove()) {
            kept -= oldest.next().events().size() + 1;
        }
        return events;
    }

    private @Nullable AuditEvent event(Path part, String line) {
        if (line.isBlank()) {
            return null;
        }
        try {
            return codec.line(line);
        } catch (IOException e) {
            LOG.debug("{}: a line that can't be read is passed over: {}", part, e.getMessage());
            return null;
        }
    }

    private static BufferedReader open(Path part) throws IOException {
        InputStream in = Files.newInputStream(part);
        boolean packed = part.toString().endsWith(".gz");
        return new BufferedReader(new InputStreamReader(packed ? new GZIPInputStream(in) : in, StandardCharsets.UTF_8));
    }

    /** The log's files, the oldest first. */
    private List<Path> files() throws IOException {
        Path name = file.toAbsolutePath();
        Pattern rotated = Pattern.compile(Pattern.quote(name.getFileName() + ".") + "([0-9]{1,6})(\\.gz)?");
        record Numbered(Path path, int number) {}
        List<Numbered> parts = new ArrayList<>(List.of(new Numbered(name, 0)));
        try (Stream<Path> beside = Files.list(name.resolveSibling("."))) {
            beside.forEach(path -> {
                Matcher matcher = rotated.matcher(path.getFileName().toString());
                if (matcher.matches()) {
                    parts.add(new Numbered(path, Integer.parseInt(matcher.group(1))));
                }
            });
        }
        parts.sort(Comparator.comparingInt(Numbered::number).reversed());
        return parts.stream().map(Numbered::path).toList();
    }
}
