package org.haarbiter.cli.command.diagnosis;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** The entries of {@code docs/reference/problem-codes.md}, which the build copies into this jar. Stateless. */
public final class TroubleshootingGuide {
    private static final String RESOURCE = "/problem-codes.md";
    private static final int COLUMNS = 80;
    private static final Pattern HEADING = Pattern.compile("(?m)^(##|###) (.+)$");
    private static final Pattern CODE = Pattern.compile("[A-Z][A-Z0-9_]+");
    private static final Pattern LIST_MARKER = Pattern.compile(" {0,3}(?:- |\\d+\\. )");

    /** A code span counts as one word, so that a statement is never split and can be copied. */
    private static final Pattern WORD = Pattern.compile("(?:`[^`]*`|\\S)+");

    private TroubleshootingGuide() {}

    /**
     * The entry of one code.
     *
     * @param section the heading of the enclosing section
     * @param description the entry in Markdown, without its heading
     */
    public record Entry(String code, String section, String description) {}

    /**
     * The bundled entries, in the order of the page.
     *
     * @throws UncheckedIOException if the jar was built without the page
     */
    static List<Entry> entries() {
        try (InputStream in = TroubleshootingGuide.class.getResourceAsStream(RESOURCE)) {
            if (in == null) {
                throw new IOException("This build of hactl does not contain " + RESOURCE + ".");
            }
            return parse(new String(in.readAllBytes(), StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Finds the entries of a page. An entry begins with {@code ### CODE} and ends at the next heading. */
    static List<Entry> parse(String page) {
        List<MatchResult> headings = HEADING.matcher(page).results().toList();
        List<Entry> entries = new ArrayList<>();
        String section = "";
        for (int i = 0; i < headings.size(); i++) {
            MatchResult heading = headings.get(i);
            String title = heading.group(2).strip();
            if (heading.group(1).equals("##")) {
                section = title;
            } else if (CODE.matcher(title).matches()) {
                int end = i + 1 < headings.size() ? headings.get(i + 1).start() : page.length();
                entries.add(new Entry(
                        title, section, page.substring(heading.end(), end).strip()));
            }
        }
        return entries;
    }

    /**
     * Converts an entry's Markdown to lines for a terminal. Prose is wrapped, and indented code blocks are kept as they
     * are.
     */
    static List<String> plainText(String markdown) {
        List<String> lines = new ArrayList<>();
        StringBuilder prose = new StringBuilder();
        for (String line : markdown.lines().toList()) {
            boolean verbatim = line.isBlank() || line.startsWith("    ");
            if (verbatim || LIST_MARKER.matcher(line).lookingAt()) {
                wrap(prose.toString(), lines);
                prose.setLength(0);
            }
            if (verbatim) {
                lines.add(line);
            } else {
                prose.append(line.strip()).append(' ');
            }
        }
        wrap(prose.toString(), lines);
        return lines;
    }

    private static void wrap(String paragraph, List<String> lines) {
        String plain = paragraph
                .replaceAll("\\*\\*([^*`]+)\\*\\*", "$1")
                .replaceAll("\\[([^]\\[]+)]\\(#[^)]*\\)", "$1")
                .replaceAll("\\[([^]\\[]+)]\\(([^)]*)\\)", "$1 ($2)");
        String indent = LIST_MARKER.matcher(plain).lookingAt() ? " ".repeat(plain.indexOf(' ') + 1) : "";
        String line = "";
        for (String word : WORD.matcher(plain).results().map(MatchResult::group).toList()) {
            if (line.isEmpty()) {
                line = word;
            } else if (line.length() + 1 + word.length() <= COLUMNS) {
                line += " " + word;
            } else {
                lines.add(line);
                line = indent + word;
            }
        }
        if (!line.isEmpty()) {
            lines.add(line);
        }
    }
}
