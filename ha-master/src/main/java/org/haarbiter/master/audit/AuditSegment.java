package org.haarbiter.master.audit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;

/**
 * One file of an audit log: the current one, or a rotated one such as {@code FILE.1}. An operator may have compressed
 * it.
 *
 * @param current the file that is being written
 * @param number 0 for that file; higher for older ones
 */
record AuditSegment(Path current, int number, boolean gzipped) {
    /** The files of this log, the oldest first. The last is the current one, which may be missing. */
    static List<AuditSegment> list(Path file) throws IOException {
        Path current = file.toAbsolutePath();
        Pattern rotated = Pattern.compile(Pattern.quote(current.getFileName() + ".") + "([1-9][0-9]{0,5})(\\.gz)?");
        List<AuditSegment> segments = new ArrayList<>(List.of(new AuditSegment(current, 0, false)));
        try (Stream<Path> siblings = Files.list(current.resolveSibling("."))) {
            siblings.forEach(path -> {
                Matcher matcher = rotated.matcher(path.getFileName().toString());
                if (matcher.matches()) {
                    segments.add(
                            new AuditSegment(current, Integer.parseInt(matcher.group(1)), matcher.group(2) != null));
                }
            });
        }
        segments.sort(Comparator.comparingInt(AuditSegment::number).reversed());
        return segments;
    }

    Path path() {
        return number == 0
                ? current
                : current.resolveSibling(current.getFileName() + "." + number + (gzipped ? ".gz" : ""));
    }

    /** Opens the file's uncompressed content. */
    InputStream open() throws IOException {
        InputStream in = Files.newInputStream(path());
        try {
            return gzipped ? new GZIPInputStream(in) : in;
        } catch (IOException e) {
            in.close();
            throw e;
        }
    }

    /** This file after a rotation. */
    AuditSegment rotated() {
        return new AuditSegment(current, number + 1, gzipped);
    }
}
