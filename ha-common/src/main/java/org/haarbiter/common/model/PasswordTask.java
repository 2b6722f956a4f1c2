package org.haarbiter.common.model;

/**
 * What an agent has to do about its group's replication password. Each password belongs to an account of its own, so
 * that the old and the new one work side by side, and the sessions of the old one can be told apart. Holds no secret.
 *
 * @param generation identifies the password; the epoch second of its creation, and greater than that of any earlier one
 * @param step the last step that the agent may take
 * @param confirmed true if the masters know that the agent has taken that step
 */
public record PasswordTask(long generation, Step step, boolean confirmed) {
    /** The task in a group that has no password. */
    public static final PasswordTask NONE = new PasswordTask(0, Step.CREATE, false);

    /** The steps of a rotation. Each includes those before it. */
    public enum Step {
        /** The server has the new account. */
        CREATE,
        /** The agent and its server log in to other members with the new account. */
        SWITCH,
        /** The server accepts no older account, and has no session of one. */
        DROP
    }

    /** The form for messages. */
    public String toText() {
        return generation + "," + step + "," + confirmed;
    }

    /**
     * The inverse of {@link #toText}.
     *
     * @throws IllegalArgumentException if the text is invalid
     */
    public static PasswordTask parse(String text) {
        if (!text.matches("\\d{1,10},(CREATE|SWITCH|DROP),(true|false)")) {
            throw new IllegalArgumentException("invalid password task (must be a generation, a step and a flag)");
        }
        String[] values = text.split(",", 3);
        return new PasswordTask(Long.parseLong(values[0]), Step.valueOf(values[1]), Boolean.parseBoolean(values[2]));
    }
}
