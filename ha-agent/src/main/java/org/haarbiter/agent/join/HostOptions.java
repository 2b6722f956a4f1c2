package org.haarbiter.agent.join;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * A parsed command line: operands, and options by their names, such as {@code --site}. Only {@code --set} may be
 * repeated.
 */
record HostOptions(List<String> operands, Map<String, String> values, List<String> assignments) {
    private static final Set<String> FLAGS = Set.of("--dry-run", "--force", "--no-wait", "--prune");

    /** Throws IllegalArgumentException for an unknown, repeated or incomplete option. */
    static HostOptions parse(List<String> arguments, List<String> known) {
        List<String> operands = new ArrayList<>();
        Map<String, String> values = new TreeMap<>();
        List<String> assignments = new ArrayList<>();
        for (Iterator<String> remaining = arguments.iterator(); remaining.hasNext(); ) {
            String argument = remaining.next();
            if (!argument.startsWith("-")) {
                operands.add(argument);
                continue;
            }
            String[] parts = argument.split("=", 2);
            String name = parts[0];
            if (!known.contains(name)) {
                throw new IllegalArgumentException(
                        "unknown option '" + name + "' (must be one of " + String.join(", ", known) + ")");
            }
            boolean flag = FLAGS.contains(name);
            String value = parts.length == 2 ? parts[1] : flag || !remaining.hasNext() ? "" : remaining.next();
            if (flag != value.isEmpty() || value.startsWith("--")) {
                throw new IllegalArgumentException(name + (flag ? " takes no value" : " requires a value"));
            }
            if (name.equals("--set")) {
                assignments.add(value);
            } else if (values.put(name, value) != null) {
                throw new IllegalArgumentException(name + " is given more than once");
            }
        }
        return new HostOptions(operands, values, assignments);
    }

    boolean has(String name) {
        return values.containsKey(name);
    }

    @Nullable
    String text(String name) {
        return values.get(name);
    }

    @Nullable
    Path path(String name) {
        String value = text(name);
        return value == null ? null : Path.of(value).toAbsolutePath().normalize();
    }

    String name(String option, String defaultValue) {
        String value = values.getOrDefault(option, defaultValue);
        if (!NameSyntax.NAME.matcher(value).matches()) {
            throw new IllegalArgumentException(
                    option + " must be " + NameSyntax.NAME_EXPECTED + ", got '" + value + "'");
        }
        return value;
    }

    /** 0 if the option is absent. */
    int number(String name, int max) {
        String value = values.getOrDefault(name, "0");
        if (!value.matches("[0-9]{1,9}") || Integer.parseInt(value) > max) {
            throw new IllegalArgumentException(name + " must be a number from 0 to " + max + ", got '" + value + "'");
        }
        return Integer.parseInt(value);
    }

    /** The database administrator's account; null for the engine's default. */
    @Nullable
    Credentials admin() {
        Path file = path("--admin-credentials-file");
        return file == null ? null : Credentials.read(file);
    }

    @Override
    public String toString() {
        // Do not expose the token.
        return values.keySet().toString();
    }
}
