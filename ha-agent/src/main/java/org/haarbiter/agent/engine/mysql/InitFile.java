package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.words.Sighting;

/**
 * A file of statements that the server runs at each start. A file that predates the arbiter may open the server, which after a crash
 * would take writes beside the new primary.
 */
final class InitFile {
    static final String SQL = "SELECT @@global.init_file, @@global.datadir";

    private static final Pattern COMMENT = Pattern.compile("(?s)/\\*.*?\\*/|(--\\s|#)[^\n]*");

    private static final Pattern OPENS = Pattern.compile(
            "(?is).*\\b((read_only|offline_mode)\\s*:?=\\s*(0|OFF|FALSE)|START\\s+(SLAVE|REPLICA))\\b.*");

    private InitFile() {}

    /**
     * Reports an init file that opens the server, or that can't be read.
     *
     * @param named the result of {@link #SQL}
     */
    static void judge(Rows named, List<String> problems) {
        String name = named.text(0, 0);
        if (name.isEmpty()) {
            return;
        }
        try {
            String statements = Files.readString(Path.of(named.text(0, 1)).resolve(name));
            if (OPENS.matcher(COMMENT.matcher(statements).replaceAll(" ")).matches()) {
                problems.add(
                        "the server doesn't start fenced: remove what sets read_only or offline_mode, or starts replication, from its init_file, "
                                + name);
            }
        } catch (IOException e) {
            problems.add(Sighting.NOTE
                    + "whether it starts fenced isn't known: let the agent's user read its init_file, " + name);
        }
    }
}
