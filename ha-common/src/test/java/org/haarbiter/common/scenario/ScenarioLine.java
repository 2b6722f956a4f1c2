package org.haarbiter.common.scenario;

import java.util.List;
import java.util.Locale;

/** One tokenized input line of a scenario file. Every error names the file and the line. */
public record ScenarioLine(String file, int number, List<String> tokens) {

    static ScenarioLine of(String file, int number, String text) {
        return new ScenarioLine(file, number, List.of(text.strip().split(" +")));
    }

    public String verb() {
        return tokens.get(0);
    }

    /** The tokens after the verb. */
    public List<String> arguments() {
        return tokens.subList(1, tokens.size());
    }

    public String argument(int position, String label) {
        if (position >= arguments().size()) {
            throw error("the " + label + " is missing");
        }
        return arguments().get(position);
    }

    public void requireAtMost(int count) {
        if (arguments().size() > count) {
            throw error("'" + arguments().get(count) + "' isn't expected");
        }
    }

    public int millis(String text, String label) {
        return number(text, label + " in ms");
    }

    public int number(String text, String label) {
        try {
            int number = Integer.parseInt(text);
            if (number >= 0) {
                return number;
            }
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(
                    errorMessage("'" + text + "' isn't " + label + " (an integer, 0 or more)"), e);
        }
        throw error("'" + text + "' isn't " + label + " (an integer, 0 or more)");
    }

    public boolean yesOrNo(String text, String label) {
        return switch (text) {
            case "yes" -> true;
            case "no" -> false;
            default -> throw error(label + " is '" + text + "' (must be yes or no)");
        };
    }

    /** Parses an enum constant, which scenario files write in lower case. */
    public <E extends Enum<E>> E oneOf(Class<E> type, String text, String label) {
        List<E> constants = List.of(type.getEnumConstants());
        for (E value : constants) {
            if (value.name().toLowerCase(Locale.ROOT).equals(text)) {
                return value;
            }
        }
        throw error(label + " is '" + text + "' (must be one of " + constants + ", in lower case)");
    }

    /** Splits a SETTING=VALUE token into the setting and the value. */
    public String[] pair(String token) {
        String[] parts = token.split("=", 2);
        if (parts.length != 2) {
            throw error("'" + token + "' must be SETTING=VALUE");
        }
        return parts;
    }

    public IllegalArgumentException error(String problem) {
        return new IllegalArgumentException(errorMessage(problem));
    }

    private String errorMessage(String problem) {
        return file + ":" + number + ": " + String.join(" ", tokens) + ": " + problem;
    }
}
