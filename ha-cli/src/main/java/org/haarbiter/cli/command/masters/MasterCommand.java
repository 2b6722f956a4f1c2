package org.haarbiter.cli.command.masters;

import java.util.ArrayList;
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
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.model.HostPort;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

@Command(
        name = "master",
        description = "Lists, adds and removes masters; transfers leadership; ends an upgrade.",
        subcommands = {
            MasterCommand.ListAll.class,
            MasterCommand.Add.class,
            MasterCommand.Remove.class,
            MasterCommand.TransferLeader.class,
            MasterCommand.ActivateFormat.class
        })
public final class MasterCommand extends ParentCommand {

    @Command(name = "list", description = "Lists the masters, as the Raft leader sees them.")
    static final class ListAll extends ArbiterCommand {
        @Override
        protected int run(AdminClient client) throws CliException {
            return show(client, "/v1/masters", MastersView.class, this::print);
        }

        private void print(MastersView view) {
            TablePrinter printer = hactl().printer();
            hactl().problemPrinter().print(view.problems());
            List<List<String>> rows = new ArrayList<>();
            for (MasterView master : view.masters()) {
                rows.add(List.of(
                        master.name(),
                        master.state(),
                        TablePrinter.orDash(master.raft()),
                        TablePrinter.orDash(master.agents()),
                        TablePrinter.orDash(master.admin()),
                        TablePrinter.orDash(master.detail())));
            }
            out().print(printer.table(List.of("MASTER", "STATE", "RAFT", "AGENTS", "ADMIN", "DETAIL"), rows));
        }
    }

    /** Finds a voting member by its name or its Raft address; returns the address. */
    private static String resolveRaftAddress(AdminClient client, String master) throws CliException {
        MastersView view = client.read(client.get("/v1/masters"), MastersView.class);
        for (MasterView candidate : view.masters()) {
            if (candidate.name().equals(master) || candidate.raft().equals(master)) {
                return candidate.raft();
            }
        }
        throw new CliException(
                ExitCode.NOT_FOUND,
                "no master '" + master + "' (known: "
                        + String.join(
                                ", ",
                                view.masters().stream()
                                        .map(m -> m.name() + " " + m.raft())
                                        .toList())
                        + ")");
    }

    @Command(
            name = "add",
            description = "Adds a master to the quorum. It must already run with 'join: true' and an empty data"
                    + " directory.")
    static final class Add extends MutatingCommand {
        @Parameters(paramLabel = "HOST:PORT", description = "Its Raft address.")
        private String master = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            try {
                HostPort.parse(master);
            } catch (IllegalArgumentException e) {
                throw new CliException(ExitCode.USAGE, "HOST:PORT: " + e.getMessage());
            }
            send(client, new AdminCommand.AddMaster(master, user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(
            name = "remove",
            description = "Removes a master from the quorum. It may be the leader, or be down. Prompts for"
                    + " confirmation.")
    static final class Remove extends MutatingCommand {
        @Parameters(paramLabel = "MASTER", description = "Its name or its Raft address.")
        private String master = "";

        @Mixin
        private Confirmation confirmation = new Confirmation();

        @Override
        protected int run(AdminClient client) throws CliException {
            checkReason();
            String raftAddress = resolveRaftAddress(client, master);
            confirmation.require(hactl(), "Without " + master + ", the quorum tolerates one failure fewer.", master);
            send(client, new AdminCommand.RemoveMaster(raftAddress, user(), reason()));
            if (client.isEncrypted() && !hactl().isMachineOutput()) {
                out().println("Next: stop " + master
                        + " and revoke its certificate, which still identifies a master. If it was set up"
                        + " with init or join, run 'hactl certificate revoke --master NAME --reason ...'. Otherwise, on the other"
                        + " masters and all agents, run:");
                out().println(
                                "  openssl x509 -noout -serial -in MASTER.crt >>FILE   (FILE: 'tls: {revoked-serials-file: FILE}' in their settings)");
            }
            return ExitCode.OK;
        }
    }

    @Command(name = "transfer-leader", description = "Transfers the Raft leadership to another master.")
    static final class TransferLeader extends MutatingCommand {
        @Parameters(paramLabel = "MASTER", description = "Its name or its Raft address.")
        private String master = "";

        @Override
        protected int run(AdminClient client) throws CliException {
            checkReason();
            send(client, new AdminCommand.TransferLeader(resolveRaftAddress(client, master), user(), reason()));
            return ExitCode.OK;
        }
    }

    @Command(
            name = "activate-format",
            description = "Ends an upgrade by activating its format version. All masters and connected agents must"
                    + " run the new release. Prompts for confirmation, because it rules out a rollback.")
    static final class ActivateFormat extends MutatingCommand {
        @Parameters(paramLabel = "VERSION", description = "The format version, which 'hactl status' names.")
        private int version;

        @Mixin
        private Confirmation confirmation = new Confirmation();

        @Override
        protected int run(AdminClient client) throws CliException {
            checkReason();
            if (version < 1) {
                throw new CliException(ExitCode.USAGE, "VERSION is " + version + " (must be 1 or more)");
            }
            confirmation.require(
                    hactl(), "Afterwards, masters of an earlier format version cannot run.", String.valueOf(version));
            send(client, new AdminCommand.ActivateFormat(version, user(), reason()));
            return ExitCode.OK;
        }
    }
}
