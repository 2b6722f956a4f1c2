package org.haarbiter.common.model;

import java.util.Comparator;
import java.util.Objects;

/**
 * A condition that an operator should know about. Agents and masters report problems in this form, and the API,
 * {@code hactl}, the console and the metrics pass them on. Code may depend on {@code code}, {@code severity} and
 * {@code subject}; the texts are only displayed. Instances are immutable.
 *
 * @param code the kind of problem
 * @param severity how much this occurrence matters; one code may occur with different severities
 * @param subject the name of the affected member, group, master, site, zone or endpoint. An engine leaves it empty, and
 *     the member's name is filled in by {@link #withSubject}
 * @param message the fact and its cause, without the subject as a prefix
 * @param remedy what the operator should do; empty if the problem clears without intervention
 * @param command the arguments of the {@code hactl} command that applies the remedy, without {@code --reason}, such as
 *     {@code clear-cooldown orders}; empty if there is none. The console offers it as a button
 */
public record Problem(
        ProblemCode code, Severity severity, String subject, String message, String remedy, String command) {

    /** Orders problems by descending severity, and {@linkplain ProblemCode#isFailure failures} first within each. */
    public static final Comparator<Problem> WORST_FIRST = Comparator.comparing(Problem::severity)
            .thenComparing(problem -> problem.code().isFailure())
            .reversed();

    /** Rejects null components with a {@link NullPointerException}. */
    public Problem {
        Objects.requireNonNull(code, "code");
        Objects.requireNonNull(severity, "severity");
        Objects.requireNonNull(subject, "subject");
        Objects.requireNonNull(message, "message");
        Objects.requireNonNull(remedy, "remedy");
        Objects.requireNonNull(command, "command");
    }

    /** A problem of severity {@link Severity#INFO}, without a subject. */
    public static Problem info(ProblemCode code, String message, String remedy) {
        return new Problem(code, Severity.INFO, "", message, remedy, "");
    }

    /** A problem of severity {@link Severity#WARNING}, without a subject. */
    public static Problem warning(ProblemCode code, String message, String remedy) {
        return new Problem(code, Severity.WARNING, "", message, remedy, "");
    }

    /** A problem of severity {@link Severity#CRITICAL}, without a subject. */
    public static Problem critical(ProblemCode code, String message, String remedy) {
        return new Problem(code, Severity.CRITICAL, "", message, remedy, "");
    }

    /** A copy with this subject. */
    public Problem withSubject(String name) {
        return new Problem(code, severity, name, message, remedy, command);
    }

    /** A copy with this severity. */
    public Problem withSeverity(Severity other) {
        return new Problem(code, other, subject, message, remedy, command);
    }

    /** A copy with these {@code hactl} arguments; see {@link #command}. */
    public Problem withCommand(String arguments) {
        return new Problem(code, severity, subject, message, remedy, arguments);
    }

    /** The message and the remedy, for quoting in another text. */
    public String text() {
        return remedy.isEmpty() ? message : message + " " + remedy;
    }

    /** The text with a final full stop, for a message that ends in quoted text which may have one already. */
    public static String withPeriod(String text) {
        return text.endsWith(".") ? text : text + ".";
    }

    /** The problem as one line for a log or a terminal: subject, message, remedy and code. Not for parsing. */
    @Override
    public String toString() {
        return (subject.isEmpty() ? "" : subject + ": ") + message + (remedy.isEmpty() ? "" : " " + remedy) + " ["
                + code + "]";
    }
}
