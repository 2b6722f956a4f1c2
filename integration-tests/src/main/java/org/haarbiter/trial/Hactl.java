package org.haarbiter.trial;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Runs {@code hactl} as a user would. */
final class Hactl {
    private Hactl() {}

    /** Runs hactl and lets its output through; returns its exit code. */
    static int run(Arena arena, String... arguments) throws IOException, InterruptedException {
        return prepared(arena, arguments).inheritIO().start().waitFor();
    }

    /** Runs hactl and keeps its output. */
    static Ended ended(Arena arena, String... arguments) throws IOException, InterruptedException {
        return Ended.of(prepared(arena, arguments));
    }

    /** Runs hactl like {@link #ended}, as an operator whom hactl finds behind a sudo. */
    static Ended endedAs(String person, Arena arena, String... arguments) throws IOException, InterruptedException {
        ProcessBuilder command = prepared(arena, arguments);
        command.environment().put("SUDO_USER", person);
        return Ended.of(command);
    }

    private static ProcessBuilder prepared(Arena arena, String... arguments) {
        List<String> command = new ArrayList<>(arena.clients().enter());
        command.add(Arena.launcher("hactl"));
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().put("HA_MASTERS", arena.api().addresses());
        return builder;
    }
}
