package org.haarbiter.cli.command.base;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.common.api.GroupView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.ArgSpec;

/** The base class of commands that contact the masters. */
public abstract class ArbiterCommand extends HactlCommand {

    /** The group that selects the cluster; null if the command has none. */
    private @Nullable String targetGroup;

    @Override
    public final int run() throws CliException {
        targetGroup = groupArgument();
        return run(hactl().clusters());
    }

    /** The value of the parameter or option labelled GROUP; null if none was given. */
    @Nullable
    protected String groupArgument() throws CliException {
        for (ArgSpec argument : spec().args()) {
            if (argument.paramLabel().equals("GROUP")
                    && !argument.originalStringValues().isEmpty()) {
                return argument.originalStringValues().get(0);
            }
        }
        return null;
    }

    /** Runs the command against its target cluster. Multi-cluster commands override this. */
    protected int run(Clusters clusters) throws CliException {
        return run(clusters.client(targetGroup));
    }

    /** Runs the command, and returns the exit code. */
    protected abstract int run(AdminClient client) throws CliException;

    /**
     * Fetches a view and prints it: the raw API response for machine output, otherwise through the printer. Without a
     * leader, it prints one master's local view, and the exit code indicates that.
     */
    protected final <T> int show(AdminClient client, String path, Class<T> type, Printer<T> printer)
            throws CliException {
        FetchResult view = fetch(client, path);
        if (hactl().isMachineOutput() && !hactl().isHtml()) {
            hactl().print(view.body());
        } else {
            printer.print(client.read(view.body(), type));
        }
        return view.exitCode();
    }

    /** The JSON of a view. The exit code is {@link ExitCode#NO_LEADER} for one master's local view, otherwise 0. */
    public record FetchResult(String body, int exitCode) {}

    /** Fetches the leader's view. Without a leader, it warns on standard error and fetches one master's local view. */
    protected final FetchResult fetch(AdminClient client, String path) throws CliException {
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
    public interface Printer<T> {
        /** Writes the view. */
        void print(T view) throws CliException;
    }

    protected static GroupView fetchGroup(AdminClient client, String group) throws CliException {
        return client.read(client.get("/v1/groups/" + AdminClient.urlEncode(group)), GroupView.class);
    }
}
