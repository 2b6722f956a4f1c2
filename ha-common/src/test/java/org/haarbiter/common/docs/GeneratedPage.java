package org.haarbiter.common.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A documentation page that is generated from the code, fully or in part. {@code -Ddocs.rewrite=true} regenerates it.
 */
public final class GeneratedPage {
    private static final Pattern SECTION = Pattern.compile(
            "(<!-- generated: ([a-z -]+) -->\n).*?(<!-- end of generated section -->\n)", Pattern.DOTALL);

    private final Path file;

    /**
     * @param name the page's path in the documentation directory
     */
    public GeneratedPage(String name) {
        this(Path.of("..", "docs", name));
    }

    /** A page or an image anywhere in the checkout. */
    public GeneratedPage(Path file) {
        this.file = file;
    }

    /** The page's current content. */
    public String text() throws IOException {
        return Files.readString(file);
    }

    /** Fails if the page differs from the expected text. */
    public void check(String expected) throws IOException {
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.writeString(file, expected);
        }
        assertThat(text()).isEqualTo(expected);
    }

    /**
     * Fails if the first table under the heading (given as a full line) differs. The rest of the page is handwritten.
     */
    public void checkTable(String heading, String expected) throws IOException {
        String text = text();
        check(text.substring(0, tableStart(text, heading)) + expected + text.substring(tableEnd(text, heading)));
    }

    /** The names of the page's marked sections, in their order. */
    public List<String> sectionNames() throws IOException {
        return SECTION.matcher(text())
                .results()
                .map(section -> section.group(2))
                .toList();
    }

    /** Fails unless the page's marked sections are exactly these, by name. The rest of the page is handwritten. */
    public void checkSections(Map<String, String> expected) throws IOException {
        assertThat(sectionNames())
                .as("the generated sections of %s", file)
                .containsExactlyInAnyOrderElementsOf(expected.keySet());
        check(SECTION.matcher(text())
                .replaceAll(section -> Matcher.quoteReplacement(
                        section.group(1) + expected.get(section.group(2)) + section.group(3))));
    }

    private int tableStart(String text, String heading) {
        int start = text.indexOf("\n| ", text.indexOf("\n" + heading + "\n")) + 1;
        assertThat(start).as("a table under '%s' of %s", heading, file).isPositive();
        return start;
    }

    private int tableEnd(String text, String heading) {
        int end = text.indexOf("\n\n", tableStart(text, heading));
        return end < 0 ? text.length() : end + 1;
    }
}
