package org.haarbiter.master.audit;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.zip.ZipException;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads audit events that the state no longer retains, from this master's audit file and its rotated files
 * ({@code FILE.1}, {@code FILE.2.gz} ...). Queries are serialized to bound memory use.
 */
public final class AuditHistory {
    private static final Logger LOG = LoggerFactory.getLogger(AuditHistory.class);

    private final Path file;
    private final StateCodec codec;

    /** A group's entries up to a log index. */
    private record GroupEvents(List<AuditEvent> events, long index) {}

    /** The most recently queried groups, newest last. An open console page polls its group every few seconds. */
    private final LinkedHashMap<String, GroupEvents> cache = new LinkedHashMap<>();

    /**
     * Creates a reader of the audit log files.
     *
     * @param file the file that {@link AuditFile} writes
     */
    public AuditHistory(Path file, StateCodec codec) {
        this.file = file;
        this.codec = codec;
    }

    /**
     * A range of the audit log.
     *
     * @param events the events, oldest first
     * @param fromMillis the time from which the range is complete
     */
    public record Range(List<AuditEvent> events, long fromMillis) {
        public Range {
            events = List.copyOf(events);
        }
    }

    /**
     * Returns the matching events since the given time.
     *
     * @param filter returns the part of an event to keep, or null to drop the event
     * @param maxEvents the maximum number of events to keep that are older than the state's; the newest are kept
     * @throws IOException if a file cannot be read
     */
    public synchronized Range readSince(
            long sinceMillis, ClusterState state, Function<AuditEvent, @Nullable AuditEvent> filter, int maxEvents)
            throws IOException {
        Object current = currentFileKey();
        Range range = readFiles(sinceMillis, state, filter, maxEvents);
        // A rotation renames every file, so the read may have missed one.
        return Objects.equals(current, currentFileKey()) ? range : readFiles(sinceMillis, state, filter, maxEvents);
    }

    private Range readFiles(
            long sinceMillis, ClusterState state, Function<AuditEvent, @Nullable AuditEvent> filter, int maxEvents)
            throws IOException {
        List<AuditEvent> recent = state.recentEvents();
        long oldestMillis = recent.isEmpty() ? Long.MAX_VALUE : recent.get(0).timestampMillis();
        ArrayDeque<AuditEvent> older = new ArrayDeque<>();
        // Until its event list is full, the state has the complete history.
        if (recent.size() >= ClusterState.MAX_RECENT_EVENTS && oldestMillis > sinceMillis) {
            long firstRecentIndex = recent.get(0).index();
            boolean dropped = false;
            for (AuditSegment listed : AuditSegment.list(file)) {
                Path segment = listed.path();
                if (!Files.exists(segment) || Files.getLastModifiedTime(segment).toMillis() < sinceMillis) {
                    continue;
                }
                try (BufferedReader lines =
                        new BufferedReader(new InputStreamReader(listed.open(), StandardCharsets.UTF_8))) {
                    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                        AuditEvent event = parseLine(segment, line);
                        if (event == null || event.index() >= firstRecentIndex) {
                            continue;
                        }
                        if (!dropped) {
                            oldestMillis = Math.min(oldestMillis, event.timestampMillis());
                        }
                        AuditEvent retained = event.timestampMillis() < sinceMillis ? null : filter.apply(event);
                        if (retained != null) {
                            older.add(retained);
                            if (older.size() > maxEvents) {
                                older.remove();
                                dropped = true;
                                oldestMillis = older.getFirst().timestampMillis();
                            }
                        }
                    }
                } catch (NoSuchFileException e) {
                    LOG.debug("{} was rotated before it could be read", segment);
                } catch (ZipException | EOFException e) {
                    LOG.warn("skipping the rest of {}, which is damaged: {}", segment, ErrorText.of(e));
                }
            }
        }
        List<AuditEvent> events = new ArrayList<>(older);
        for (AuditEvent event : recent) {
            AuditEvent retained = event.timestampMillis() < sinceMillis ? null : filter.apply(event);
            if (retained != null) {
                events.add(retained);
            }
        }
        return new Range(events, Math.max(sinceMillis, oldestMillis == Long.MAX_VALUE ? 0 : oldestMillis));
    }

    /**
     * Returns all events of one group, oldest first. Reads the files only if the state's events do not reach back to
     * the last call for this group.
     *
     * @param maxEvents the maximum number of events older than the state's, and also of cached events of several groups
     * @throws IOException if a file cannot be read
     */
    public synchronized List<AuditEvent> readGroup(String group, ClusterState state, int maxEvents) throws IOException {
        List<AuditEvent> recent = state.recentEvents();
        if (recent.isEmpty()) {
            return List.of();
        }
        long newestIndex = recent.getLast().index();
        GroupEvents cached = cache.remove(group);
        List<AuditEvent> events;
        if (cached != null && cached.index() >= recent.get(0).index()) {
            events = Stream.concat(
                            cached.events().stream(),
                            recent.stream()
                                    .filter(event -> event.index() > cached.index()
                                            && event.group().equals(group)))
                    .toList();
            events = List.copyOf(events.subList(Math.max(0, events.size() - maxEvents - recent.size()), events.size()));
            newestIndex = Math.max(newestIndex, cached.index());
        } else {
            events = readSince(0, state, event -> event.group().equals(group) ? event : null, maxEvents)
                    .events();
        }
        cache.put(group, new GroupEvents(events, newestIndex));
        int cachedCount = cache.values().stream()
                .mapToInt(entry -> entry.events().size() + 1)
                .sum();
        // This group stays even if it alone is too large. Otherwise each poll would read all files.
        for (Iterator<GroupEvents> oldest = cache.values().iterator();
                cachedCount > maxEvents && cache.size() > 1;
                oldest.remove()) {
            cachedCount -= oldest.next().events().size() + 1;
        }
        return events;
    }

    private @Nullable AuditEvent parseLine(Path segment, String line) {
        if (line.isBlank()) {
            return null;
        }
        try {
            return codec.line(line);
        } catch (IOException e) {
            LOG.debug("{}: skipping an unreadable line: {}", segment, ErrorText.of(e));
            return null;
        }
    }

    /** Identifies the current file, which each rotation replaces; null during one. */
    private @Nullable Object currentFileKey() throws IOException {
        try {
            return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
        } catch (NoSuchFileException e) {
            return null;
        }
    }
}
