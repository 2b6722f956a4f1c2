package org.haarbiter.cli.command;

import java.io.IOException;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;

/** The base class of commands that contact the masters. */
abstract class ArbiterCommand extends HactlCommand {

    @Override
    public final Integer call() throws CliException {
        if (hactl().isHtml() && !supportsHtml()) {
            throw htmlNotSupported();
        }
        return needsMasters() ? run(hactl().clusters()) : runWithoutMasters();
    }

    /** Whether the command contacts the masters, given its options. */
    boolean needsMasters() {
        return true;
    }

    /** Runs the command if it needs no masters. */
    int runWithoutMasters() throws CliException {
        throw new IllegalStateException("this command needs masters");
    }

    /** Whether the command supports {@code -o html}. */
    boolean supportsHtml() {
        return false;
    }

    /** Runs the command against its target cluster. Multi-cluster commands override this. */
    int run(Clusters clusters) throws CliException {
        return run(clusters.client(groupArgument()));
    }

    /** Runs the command, and returns the exit code. */
    abstract int run(AdminClient client) throws CliException;

    /**
     * Fetches a view and prints it: the raw API response for machine output, otherwise through the printer. Without a
     * leader, it prints one master's local view, and the exit code indicates that.
     */
    final <T> int show(AdminClient client, String path, Class<T> type, Printer<T> printer) throws CliException {
        FetchResult view = fetch(client, path);
        if (hactl().isMachineOutput() && !hactl().isHtml()) {
            hactl().print(view.body());
        } else {
            printer.print(client.read(view.body(), type));
        }
        return view.exitCode();
    }

    /** The JSON of a view. The exit code is {@link ExitCode#NO_LEADER} for one master's local view, otherwise 0. */
    record FetchResult(String body, int exitCode) {}

    /** Fetches the leader's view. Without a leader, it warns on standard error and fetches one master's local view. */
    final FetchResult fetch(AdminClient client, String path) throws CliException {
        try {
            return new FetchResult(client.get(path), ExitCode.OK);
        } catch (CliException e) {
            if (e.exitCode() != ExitCode.NO_LEADER) {
                throw e;
            }
            String body = client.get(path + (path.indexOf('?') < 0 ? "?" : "&") + "local=true");
            hactl().context().err().println("hactl: " + e.getMessage() + "; showing one master's local view");
            return new FetchResult(body, e.exitCode());
        }
    }

    /** Prints a view in human-readable form. */
    @FunctionalInterface
    interface Printer<T> {
        /** Writes the view. */
        void print(T view) throws CliException;
    }

    /** Asks for confirmation on a terminal. Without a terminal, the confirmation must be given on the command line. */
    final void confirm(String question, String expected) throws CliException {
        CliEnvironment context = hactl().context();
        if (!context.terminal()) {
            throw new CliException(
                    ExitCode.USAGE, question + " Cannot prompt without a terminal: add --yes to confirm.");
        }
        context.err().print(question + " Type " + expected + " to continue: ");
        context.err().flush();
        String line;
        try {
            line = context.in().readLine();
        } catch (IOException e) {
            throw new CliException(ExitCode.USAGE, "cannot read the confirmation: " + e.getMessage());
        }
        if (line == null || !line.strip().equals(expected)) {
            throw new CliException(ExitCode.USAGE, "not confirmed; nothing was done");
        }
    }
}
