package org.haarbiter.common.settings;

import java.nio.file.Path;
import java.util.regex.Pattern;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;

/**
 * Database credentials. {@code toString} omits the password.
 *
 * @param user not empty
 * @param password not empty
 */
public record Credentials(String user, String password) {
    /**
     * Matches an unquoted value that YAML cuts off at a word beginning with #. A real comment has a blank after the #.
     */
    private static final Pattern TRUNCATED_BY_COMMENT =
            Pattern.compile("^\\s*(?:user|password):\\s+(?:[^'\"#\\s].*\\s)?#\\S");

    /**
     * Reads {@code user: NAME} and {@code password: TEXT} from a dedicated YAML file.
     *
     * @throws SettingsException if the file is unreadable, accessible to anyone but its owner, or invalid
     */
    public static Credentials read(Path file) {
        OwnerOnlyFile.check(file);
        String quoteHint = " (put it in single quotes, and write each single quote in it twice)";
        int lineNumber = 0;
        for (String line : SettingsReader.readContent(file).split("\n", -1)) {
            lineNumber++;
            if (TRUNCATED_BY_COMMENT.matcher(line).find()) {
                throw new SettingsException(
                        file + ":" + lineNumber
                                + ": YAML treats the text after ' #' as a comment, not as part of the value"
                                + quoteHint,
                        null);
            }
        }
        SettingsReader reader;
        try {
            reader = SettingsReader.literalFile(file);
        } catch (SettingsException e) {
            if (!(e.getCause() instanceof MarkedYamlEngineException marked)) {
                throw e;
            }
            int line = marked.getProblemMark().map(mark -> mark.getLine() + 1).orElse(1);
            throw new SettingsException(
                    file + ":" + line + ": the value contains a YAML special character" + quoteHint, e);
        }
        return reader.read(root -> new Credentials(root.string("user"), root.secret("password")));
    }

    /** Reads the file that a setting refers to. An unusable file is reported as an error of that setting. */
    public static Credentials read(SettingsSection section, String key, Path file) {
        try {
            return read(file);
        } catch (SettingsException e) {
            section.check(false, key, file, "must contain 'user' and 'password': " + e.getMessage());
            return new Credentials("?", "?");
        }
    }

    @Override
    public String toString() {
        return "Credentials[user=" + user + "]";
    }
}
