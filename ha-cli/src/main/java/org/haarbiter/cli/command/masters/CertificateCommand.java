package org.haarbiter.cli.command.masters;

import java.time.Instant;
import java.util.List;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.command.base.ParentCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.EnrollmentsView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "certificate",
        description = "Lists and revokes the certificates of joined hosts.",
        subcommands = {CertificateCommand.ListAll.class, CertificateCommand.Revoke.class})
public final class CertificateCommand extends ParentCommand {

    @Command(name = "list", description = "Lists each agent's certificate and each master's intermediate CA.")
    static final class ListAll extends ArbiterCommand {
        @Override
        protected int run(AdminClient client) throws CliException {
            return show(client, ENROLLMENTS_PATH, EnrollmentsView.class, this::print);
        }

        private void print(EnrollmentsView view) {
            List<List<String>> rows = view.certificates().stream()
                    .map(each -> List.of(
                            each.group().isEmpty() ? "(master)" : each.group(),
                            each.name(),
                            String.join(",", each.hosts()),
                            TablePrinter.orDash(each.issuer()),
                            each.revoked()
                                    ? "revoked"
                                    : Instant.ofEpochMilli(each.expiresAtMillis())
                                                    .toString()
                                            + (each.waiting() ? " (not accepted)" : "")))
                    .toList();
            out().print(hactl().printer().table(List.of("GROUP", "NAME", "HOSTS", "ISSUER", "EXPIRES"), rows));
        }
    }

    @Command(
            name = "revoke",
            description =
                    "Revokes the key of an agent or a removed master on all masters and agents, and frees its name"
                            + " for another host. Prompts for confirmation.")
    static final class Revoke extends MutatingCommand {
        @Parameters(index = "0", arity = "0..1", paramLabel = "GROUP", description = "The agent's group.")
        private @Nullable String group;

        @Parameters(index = "1", arity = "0..1", paramLabel = "MEMBER", description = "The agent's member.")
        private @Nullable String member;

        @Option(names = "--master", paramLabel = "NAME", description = "A master, instead of an agent.")
        private @Nullable String master;

        @Option(
                names = "--force",
                description = "Even if that locks out hosts whose certificates the master has issued.")
        private boolean force;

        @Mixin
        private Confirmation confirmation = new Confirmation();

        @Override
        protected int run(AdminClient client) throws CliException {
            String name = master != null ? master : member;
            if (name == null || (master != null && group != null)) {
                throw new CliException(ExitCode.USAGE, "give either GROUP and MEMBER, or --master NAME");
            }
            checkReason();
            confirmation.require(
                    hactl(),
                    name + " is locked out until it joins with a new key."
                            + (master == null ? " If it is the primary, it loses its lease." : ""),
                    name);
            send(client, new AdminCommand.RevokeCertificate(group, name, force, user(), reason()));
            return ExitCode.OK;
        }
    }
}
