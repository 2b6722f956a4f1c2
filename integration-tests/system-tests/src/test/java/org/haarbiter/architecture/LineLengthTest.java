package org.haarbiter.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.Test;

/** Comments and Markdown prose end by column 120. The formatter checks only code. */
class LineLengthTest {
    private static final int COLUMNS = 120;
    private static final Set<String> IGNORED = Set.of(".git", "target", "node_modules", "third_party");

    /** A table, a heading, an indented block, or a line whose only word is a link or a code span. */
    private static final Pattern UNWRAPPABLE =
            Pattern.compile("(?: {4}| *[|#<]).*| *(?:- |\\d+\\. )?(?:`[^`]*`|\\[[^]]*]\\([^)]*\\)|\\S)++");

    @Test
    void commentsAreWrapped() throws IOException {
        assertThat(longLines(".java", Pattern.compile(" *(?:/\\*\\*|\\*|//) \\S+ .*")))
                .isEmpty();
        assertThat(longLines(".js", Pattern.compile(" *(?:/\\*\\*|\\*|//) \\S+ .*")))
                .isEmpty();
        assertThat(longLines(".sh", Pattern.compile(" *# \\S+ .*"))).isEmpty();
    }

    @Test
    void proseIsWrapped() throws IOException {
        assertThat(longLines(".md", Pattern.compile("(?!(?:" + UNWRAPPABLE + ")$).*")))
                .isEmpty();
    }

    /** The long lines that match, as {@code FILE:LINE}, without generated sections and fenced blocks. */
    private static List<String> longLines(String suffix, Pattern checked) throws IOException {
        List<String> found = new ArrayList<>();
        for (Path file : filesEndingIn(suffix)) {
            List<String> lines = Files.readAllLines(file);
            boolean generated = false;
            boolean fenced = false;
            for (int i = 0; i < lines.size(); i++) {
                String line = lines.get(i);
                if (line.startsWith("<!-- ") && line.contains("generated")) {
                    generated = !line.startsWith("<!-- end");
                }
                fenced ^= line.strip().startsWith("```");
                if (!generated
                        && !fenced
                        && line.length() > COLUMNS
                        && checked.matcher(line).matches()) {
                    found.add(Checkout.root().relativize(file) + ":" + (i + 1));
                }
            }
        }
        return found;
    }

    private static List<Path> filesEndingIn(String suffix) throws IOException {
        List<Path> files = new ArrayList<>();
        Files.walkFileTree(Checkout.root(), new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
                return IGNORED.contains(String.valueOf(directory.getFileName()))
                        ? FileVisitResult.SKIP_SUBTREE
                        : FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                if (file.toString().endsWith(suffix)) {
                    files.add(file);
                }
                return FileVisitResult.CONTINUE;
            }
        });
        assertThat(files).as("the files *" + suffix).isNotEmpty();
        return files;
    }
}
