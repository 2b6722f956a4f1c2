package org.haarbiter.cli;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * The process environment of a command.
 *
 * @param environment the environment variables
 * @param settingsFiles the candidate settings files; the first that exists is used
 * @param user the operator, {@code user@host}
 * @param terminal true if standard input and output are a terminal, which enables prompts and colours
 * @param in the input for prompts
 * @param out the output for results
 * @param err the output for errors
 */
public record CliEnvironment(
        Map<String, String> environment,
        List<Path> settingsFiles,
        String user,
        boolean terminal,
        BufferedReader in,
        PrintWriter out,
        PrintWriter err) {

    /** The environment of this process. */
    public static CliEnvironment ofProcess() {
        Map<String, String> environment = System.getenv();
        String home = environment.getOrDefault("HOME", System.getProperty("user.home", "/"));
        return new CliEnvironment(
                environment,
                environment.containsKey("HA_CONFIG")
                        ? List.of(Path.of(environment.get("HA_CONFIG")))
                        : List.of(
                                Path.of(home, ".config", "ha-arbiter", "hactl.yaml"),
                                Path.of("/etc/ha-arbiter/hactl.yaml")),
                CurrentUser.of(environment),
                isTerminal(0) && isTerminal(1),
                new BufferedReader(new InputStreamReader(System.in, Charset.defaultCharset())),
                new PrintWriter(System.out, true, StandardCharsets.UTF_8),
                new PrintWriter(System.err, true, StandardCharsets.UTF_8));
    }

    /**
     * Whether the descriptor is a terminal, based on its path in {@code /proc}. The JDK's console detection changed
     * between versions.
     */
    private static boolean isTerminal(int descriptor) {
        try {
            String target = Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor))
                    .toString();
            return target.startsWith("/dev/pts/") || target.startsWith("/dev/tty") || target.equals("/dev/console");
        } catch (IOException e) {
            return false;
        }
    }
}
