package org.haarbiter.common.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A page of {@code docs} that is printed from the code, or tables of one; {@code -Ddocs.rewrite=true} writes it anew. */
public final class GeneratedPage {
    private final Path file;

    /** The page of this name, beside the module that is tested. */
    public GeneratedPage(String name) {
        file = Path.of("..", "docs", name);
    }

    /** The whole page as it is. */
    public String text() throws IOException {
        return Files.readString(file);
    }

    /** Fails where the page is another. */
    public void check(String expected) throws IOException {
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.writeString(file, expected);
        }
        assertThat(file).content().isEqualTo(expected);
    }

    /** The first table under this heading, a whole line, with the line break after its last row. */
    public String table(String heading) throws IOException {
        String text = text();
        return text.substring(tableStart(text, heading), tableEnd(text, heading));
    }

    /** Fails where the first table under this heading is another; the rest of the page is written by hand. */
    public void checkTable(String heading, String expected) throws IOException {
        String text = text();
        check(text.substring(0, tableStart(text, heading)) + expected + text.substring(tableEnd(text, heading)));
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
