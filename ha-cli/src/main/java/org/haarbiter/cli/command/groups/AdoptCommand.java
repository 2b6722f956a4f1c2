package org.haarbiter.cli.command.groups;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "adopt",
        description =
                "Prepares the servers of observed groups and starts protecting them. Shows the plan and prompts for confirmation."
                        + " Then applies online changes, restarts replicas one at a time where needed, and switches over if the primary needs a restart."
                        + " Repeat the command to resume it.")
public final class AdoptCommand extends TransitionCommand {

    @Option(
            names = "--ignore-unmanaged-replicas",
            description =
                    "Proceed although replicas or binlog consumers without an agent are connected to the primary.")
    private boolean ignoreUnmanagedReplicas;

    @Override
    String planParameters() {
        return "&ignoreUnmanagedReplicas=" + ignoreUnmanagedReplicas;
    }

    @Override
    void printAdvice(AdminClient client, String group) throws CliException {
        if (hactl().isMachineOutput()) {
            return;
        }
        String url = client.read(client.get("/v1/groups/" + AdminClient.urlEncode(group)), GroupView.class)
                .jdbcUrl();
        if (!url.isEmpty()) {
            out().println("Java applications follow the primary of " + group + " with ha-client and this URL:");
            out().println("  " + url);
            out().println();
            out().flush();
        }
    }

    @Override
    AdminCommand command(String group, boolean noSwitchover, String actor, String reason) {
        return new AdminCommand.Adopt(group, noSwitchover, ignoreUnmanagedReplicas, actor, reason);
    }
}
