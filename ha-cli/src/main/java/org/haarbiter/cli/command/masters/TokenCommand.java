package org.haarbiter.cli.command.masters;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.time.Instant;
import java.util.List;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.join.JoinToken;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "token",
        description = "Creates, lists and revokes join tokens.",
        subcommands = {TokenCommand.Create.class, TokenCommand.ListAll.class, TokenCommand.Revoke.class})
public final class TokenCommand extends ParentCommand {

    @Command(
            name = "create",
            description = "Creates a join token, and prints the command that uses it. It is shown only once.")
    static final class Create extends ArbiterCommand {
        @Parameters(
                arity = "0..1",
                paramLabel = "GROUP",
                description =
                        "The group that agents may join; it may be new. With a prefix such as 'shard-*', a fleet token: each host names its"
                                + " group, and is ignored until hactl member accept.")
        private @Nullable String group;

        @Option(names = "--master", description = "Join masters instead. Such a token gives control of all groups.")
        private boolean master;

        @Option(
                names = "--member",
                paramLabel = "MEMBER",
                description = "Admit only this member, and accept it. Needed to replace a member's key.")
        private @Nullable String member;

        @Option(
                names = "--uses",
                paramLabel = "N",
                description =
                        "How many hosts can join with it, at most 64, or 10000 for a fleet token. Default: 5, 100 for a fleet token, and 1 with --member.")
        private @Nullable Long uses;

        @Option(names = "--ttl", paramLabel = "DURATION", description = "The lifetime, at most 24h. Default: 1h.")
        private @Nullable String ttl;

        @Option(
                names = "--host",
                paramLabel = "HOST",
                description = "Lets an agent claim this host although it connects from another address. Repeatable.")
        private @Nullable List<String> hosts;

        @Option(names = "--reason", paramLabel = "TEXT", description = "The reason, recorded in the audit log.")
        private String reason = "hactl token create";

        @Override
        protected int run(AdminClient client) throws CliException {
            if (master == (group != null) || (master && (hosts != null || member != null))) {
                throw new CliException(
                        ExitCode.USAGE, "give either GROUP, optionally with --member and --host, or --master");
            }
            long millis = ttl == null ? JoinToken.DEFAULT_TTL.toMillis() : DurationParser.parseMillis("--ttl", ttl);
            EnrollmentsView view = client.read(client.get(ENROLLMENTS_PATH), EnrollmentsView.class);
            JoinToken token = JoinToken.generate(view.pin());
            CommandResponse response = submit(
                    client,
                    new AdminCommand.CreateToken(
                            group,
                            member,
                            master,
                            token.id(),
                            token.hash(),
                            hosts,
                            uses,
                            millis,
                            hactl().context().user(),
                            requireReason(reason)));
            if (!response.result().accepted()) {
                throw new CliException(
                        ExitCode.REJECTED, "rejected: " + response.result().message(), response.body());
            }
            if (hactl().isMachineOutput()) {
                hactl().print(JsonNodeFactory.instance
                        .objectNode()
                        .put("id", token.id())
                        .put("token", token.text())
                        .put("joinAddress", view.joinAddress())
                        .toString());
            } else {
                out().println((master ? "ha-master" : "ha-agent") + " join " + view.joinAddress() + " --token "
                        + token.text() + (member == null ? "" : " --member " + member)
                        + (group != null && group.endsWith("*") ? " --group GROUP" : ""));
            }
            return ExitCode.OK;
        }
    }

    @Command(name = "list", description = "Lists the valid join tokens, without their secrets.")
    static final class ListAll extends ArbiterCommand {
        @Override
        protected int run(AdminClient client) throws CliException {
            return show(client, ENROLLMENTS_PATH, EnrollmentsView.class, this::print);
        }

        private void print(EnrollmentsView view) {
            List<List<String>> rows = view.tokens().stream()
                    .map(token -> List.of(
                            token.id(),
                            token.group().isEmpty()
                                    ? "masters"
                                    : (token.member().isEmpty() ? "agents" : token.member()) + " of " + token.group(),
                            Integer.toString(token.usesLeft()),
                            TablePrinter.orDash(String.join(",", token.hosts())),
                            Instant.ofEpochSecond(token.expiresAtMillis() / 1_000)
                                    .toString(),
                            token.actor()))
                    .toList();
            out().print(hactl().printer()
                    .table(List.of("ID", "JOINS", "USES LEFT", "HOSTS", "EXPIRES", "CREATED BY"), rows));
        }
    }

    @Command(name = "revoke", description = "Revokes a join token. Hosts that have joined with it are not affected.")
    static final class Revoke extends MutatingCommand {
        @Parameters(paramLabel = "ID", description = "The token, or its part before the first dot.")
        private String id = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            send(client, new AdminCommand.RevokeToken(id.replaceFirst("\\..*", ""), user(), reason()));
            return ExitCode.OK;
        }
    }
}
