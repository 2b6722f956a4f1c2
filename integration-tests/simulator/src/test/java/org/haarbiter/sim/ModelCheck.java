package org.haarbiter.sim;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One line of {@code checks.txt}.
 *
 * @param holds false if the model must violate an invariant
 * @param constants assignments such as {@code N=4}
 */
record ModelCheck(boolean holds, String model, List<String> constants) {
    static final Path MODELS = Path.of("..", "models");

    static List<ModelCheck> all() throws IOException {
        return Files.readAllLines(MODELS.resolve("checks.txt")).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .map(line -> List.of(line.split(" ")))
                .map(words ->
                        new ModelCheck(words.get(0).equals("holds"), words.get(1), words.subList(2, words.size())))
                .toList();
    }

    /** The model's text with these constants. */
    String source() throws IOException {
        String source = Files.readString(MODELS.resolve(model + ".m"));
        for (String constant : constants) {
            String[] parts = constant.split("=", 2);
            Matcher declaration =
                    Pattern.compile("(?m)^  " + parts[0] + ": [^;]*;").matcher(source);
            if (!declaration.find()) {
                throw new IllegalArgumentException(model + ".m has no constant " + parts[0]);
            }
            source = declaration.replaceFirst("  " + parts[0] + ": " + parts[1] + ";");
        }
        return source;
    }
}
