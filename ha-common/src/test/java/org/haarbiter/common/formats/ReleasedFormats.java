package org.haarbiter.common.formats;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.common.protocol.FormatVersion;

/** The files that a module keeps of each release, in {@code src/test/resources/formats/VERSION}. */
public final class ReleasedFormats {
    /** The end of each failure's message. */
    public static final String ADVICE =
            "Keep the released format working. -Dformats.rewrite=true rewrites the generated files of format version "
                    + FormatVersion.CURRENT
                    + ", which is allowed only while that version is unreleased. See docs/contributing/development.md#changing-a-format";

    private static final Path ROOT = Path.of("src", "test", "resources", "formats");

    /** The {@code @MethodSource} of a test that runs for each version that this build supports. */
    public static final String VERSIONS = "org.haarbiter.common.formats.ReleasedFormats#versions";

    /** Produces a file's content with this build. */
    @FunctionalInterface
    public interface Content {
        /** The bytes of the file. */
        byte[] produce() throws Exception;
    }

    private ReleasedFormats() {}

    /** The versions that this build supports. */
    public static IntStream versions() {
        return IntStream.rangeClosed(FormatVersion.OLDEST, FormatVersion.CURRENT);
    }

    /**
     * Reads one version's generated file. With {@code -Dformats.rewrite=true}, that of this build's version is first
     * produced.
     */
    public static byte[] read(int version, String name, Content content) throws Exception {
        Path file = ROOT.resolve(Integer.toString(version)).resolve(name);
        if (version == FormatVersion.CURRENT && Boolean.getBoolean("formats.rewrite")) {
            Files.createDirectories(file.resolveSibling(""));
            Files.write(file, content.produce());
        }
        assertThat(file).as(ADVICE).exists();
        return Files.readAllBytes(file);
    }

    /** As {@link #read}, for a file of lines. */
    public static List<String> readLines(int version, String name, Collection<String> current) throws Exception {
        byte[] file = read(version, name, () -> (String.join("\n", current) + "\n").getBytes(StandardCharsets.UTF_8));
        return new String(file, StandardCharsets.UTF_8).lines().toList();
    }

    /** The file or directory of this name in the directory of this build's version. It need not exist. */
    public static Path current(String name) {
        return ROOT.resolve(Integer.toString(FormatVersion.CURRENT)).resolve(name);
    }

    /** The file or directory of this name in each version that has it. Fails unless this build's version does. */
    public static List<Path> all(String name) throws IOException {
        assertThat(current(name)).as(ADVICE).exists();
        return list(ROOT).stream()
                .map(version -> version.resolve(name))
                .filter(Files::exists)
                .toList();
    }

    /** The entries of a directory, sorted by name. */
    public static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.sorted().toList();
        }
    }

    /**
     * As {@link #all}, for a generated file. With {@code -Dformats.rewrite=true}, that of this build's version first
     * gets this text.
     */
    public static List<Path> generated(String name, String text) throws IOException {
        if (Boolean.getBoolean("formats.rewrite")) {
            Files.createDirectories(current(name).resolveSibling(""));
            Files.writeString(current(name), text);
        }
        return all(name);
    }

    /** The description of an assertion about a released file. */
    public static String describe(Path released) {
        return "The code is incompatible with " + released + ". " + ADVICE;
    }
}
