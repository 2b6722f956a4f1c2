package org.haarbiter.cli;

/** Ends the command with a message for the operator and an exit code. */
public final class CliException extends Exception {
    private static final long serialVersionUID = 1L;

    private final int exitCode;
    private final String json;

    public CliException(int exitCode, String message) {
        this(exitCode, message, "");
    }

    /** Creates the exception with the raw API response, which {@code -o json} prints. */
    public CliException(int exitCode, String message, String json) {
        super(message);
        this.exitCode = exitCode;
        this.json = json;
    }

    public int exitCode() {
        return exitCode;
    }

    public String json() {
        return json;
    }
}
