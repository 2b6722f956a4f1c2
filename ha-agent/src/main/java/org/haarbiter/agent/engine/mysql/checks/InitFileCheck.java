package org.haarbiter.agent.engine.mysql.checks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/**
 * Checks the server's {@code init_file}. A file that predates the arbiter may enable writes at startup, which causes a
 * split brain when a crashed primary restarts.
 */
final class InitFileCheck {
    static final String SQL = "SELECT @@global.init_file, @@global.datadir";

    private static final Pattern COMMENT = Pattern.compile("(?s)/\\*.*?\\*/|(--\\s|#)[^\n]*");

    private static final Pattern BREAKS_FENCE = Pattern.compile(
            "(?is).*\\b((read_only|offline_mode)\\s*:?=\\s*(0|OFF|FALSE)|START\\s+(SLAVE|REPLICA))\\b.*");

    private InitFileCheck() {}

    /**
     * Reports an init file that undoes the fence or is unreadable.
     *
     * @param result the result of {@link #SQL}
     */
    static void check(QueryResult result, List<Problem> problems) {
        String name = result.text(0, 0);
        if (name.isEmpty()) {
            return;
        }
        try {
            String statements = Files.readString(Path.of(result.text(0, 1)).resolve(name));
            if (BREAKS_FENCE
                    .matcher(COMMENT.matcher(statements).replaceAll(" "))
                    .matches()) {
                problems.add(
                        Problem.warning(
                                ProblemCode.STARTS_WRITABLE,
                                "The server does not start fenced, because its init_file " + name
                                        + " undoes the fence.",
                                "Remove the statements that set read_only or offline_mode, or that start replication, from the file."));
            }
        } catch (IOException e) {
            problems.add(Problem.info(
                    ProblemCode.SERVER_FILE_UNREADABLE,
                    "It is unknown whether the server starts fenced, because the agent cannot read its init_file "
                            + name + ".",
                    "Give the agent's user read permission on the file."));
        }
    }
}
