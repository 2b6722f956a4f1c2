package org.haarbiter.cli;

/** The exit codes of {@code hactl}. The numbers are part of the interface and never change. */
public final class ExitCode {
    /** Success. */
    public static final int OK = 0;
    /** The arbiter rejected the command, or the switch did not end as requested. */
    public static final int REJECTED = 1;
    /** The command line or the settings are invalid. */
    public static final int USAGE = 2;
    /** No master could be reached, or the server to inspect or import from could not. */
    public static final int UNREACHABLE = 3;
    /** Masters respond, but there is no leader. */
    public static final int NO_LEADER = 4;
    /** No such group, member, master, switch or problem code; or the Sentinel has no such group. */
    public static final int NOT_FOUND = 5;
    /** The command was sent, but its completion was not confirmed in time. */
    public static final int INCOMPLETE = 6;
    /** The caller is not authenticated, or lacks the required role. */
    public static final int NOT_ALLOWED = 7;
    /** {@code hactl check} or {@code inspect} found problems, and the worst is a warning. */
    public static final int WARNING = 8;
    /** {@code hactl check} or {@code inspect} found at least one critical problem. */
    public static final int CRITICAL = 9;

    private ExitCode() {}

    /** The field {@code error} that JSON and YAML output has for an error with this exit code. */
    public static String errorName(int exitCode) {
        return switch (exitCode) {
            case USAGE -> "bad-request";
            case UNREACHABLE -> "unreachable";
            case NO_LEADER -> "no-leader";
            case NOT_FOUND -> "not-found";
            case INCOMPLETE -> "timeout";
            case NOT_ALLOWED -> "forbidden";
            default -> "rejected";
        };
    }
}
