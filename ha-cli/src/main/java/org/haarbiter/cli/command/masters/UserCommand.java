package org.haarbiter.cli.command.masters;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.nio.charset.StandardCharsets;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.tls.KeyIds;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "user",
        description = "Adds and removes users of the console and the API. hactl config show lists them.",
        subcommands = {UserCommand.Add.class, UserCommand.Remove.class})
public final class UserCommand extends ParentCommand {

    @Command(
            name = "add",
            description = "Adds a user, and prints a token that works on every master. It is shown only once.")
    static final class Add extends ArbiterCommand {
        @Parameters(paramLabel = "NAME", description = "The name of the person or program, which the audit log shows.")
        private String name = "";

        @Option(names = "--role", required = true, paramLabel = "ROLE", description = "viewer, operator or admin.")
        private String role = "";

        @Option(names = "--reason", paramLabel = "TEXT", description = "The reason, recorded in the audit log.")
        private String reason = "hactl user add";

        @Override
        protected int run(AdminClient client) throws CliException {
            String token = JoinToken.randomHex(32);
            CommandResponse response = submit(
                    client,
                    new AdminCommand.AddUser(
                            name,
                            role,
                            KeyIds.sha256(token.getBytes(StandardCharsets.UTF_8)),
                            hactl().context().user(),
                            requireReason(reason)));
            if (!response.result().accepted()) {
                throw new CliException(
                        ExitCode.REJECTED, "rejected: " + response.result().message(), response.body());
            }
            if (hactl().isMachineOutput()) {
                hactl().print(JsonNodeFactory.instance
                        .objectNode()
                        .put("name", name)
                        .put("role", role)
                        .put("token", token)
                        .toString());
            } else {
                // Only the token is on standard output, so that it can be redirected to a file.
                hactl().context()
                        .err()
                        .println(
                                response.result().message()
                                        + ". This token is for the console of any master, and for --token-file. It is shown only once:");
                hactl().context().err().flush();
                out().println(token);
            }
            return ExitCode.OK;
        }
    }

    @Command(
            name = "remove",
            description = "Removes a user. The masters reject the token from then on, also in an open console.")
    static final class Remove extends ArbiterCommand {
        @Parameters(paramLabel = "NAME", description = "The user.")
        private String name = "";

        @Option(names = "--reason", paramLabel = "TEXT", description = "The reason, recorded in the audit log.")
        private String reason = "hactl user remove";

        @Override
        protected int run(AdminClient client) throws CliException {
            submitAndPrint(
                    client, new AdminCommand.RemoveUser(name, hactl().context().user(), requireReason(reason)));
            return ExitCode.OK;
        }
    }
}
