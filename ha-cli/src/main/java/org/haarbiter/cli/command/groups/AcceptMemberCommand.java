package org.haarbiter.cli.command.groups;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.api.EnrollmentsView.CertificateInfo;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "accept",
        description =
                "Accepts a new server of an adopted group, or one that has joined with a fleet token. Until then the masters ignore"
                        + " its agent. A member can read all data, and can become the primary.")
final class AcceptMemberCommand extends MutatingCommand {
    @Parameters(index = "0", arity = "0..1", paramLabel = "GROUP", description = "The group's name.")
    private @Nullable String group;

    @Parameters(index = "1", arity = "0..1", paramLabel = "MEMBER", description = "The new member's name.")
    private @Nullable String member;

    @Option(
            names = "--all",
            description = "Every new agent that has joined. Shows their hosts, and prompts for confirmation.")
    private boolean all;

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description =
                    "The agents in this file, one on each line as GROUP MEMBER HOST. One that has joined from another host is rejected.")
    private @Nullable Path file;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    /** An agent, and the host that it must have joined from. */
    private record Agent(String group, String member, String host) {
        String name() {
            return group + "/" + member;
        }
    }

    /**
     * The machine-readable output. Agents are named GROUP/MEMBER.
     *
     * @param unchanged the agents of the file that were not waiting
     * @param rejected the reasons
     */
    record Report(List<String> accepted, List<String> unchanged, List<String> rejected) {}

    @Override
    protected int run(AdminClient client) throws CliException {
        checkReason();
        if ((group == null ? 0 : 1) + (file == null ? 0 : 1) + (all ? 1 : 0) != 1
                || (group != null && member == null)) {
            throw new CliException(ExitCode.USAGE, "give exactly one of GROUP MEMBER, --all and --file");
        }
        if (group != null && member != null) {
            send(client, new AdminCommand.AcceptMember(group, member, null, user(), reason()));
            return ExitCode.OK;
        }
        List<Agent> listed = file == null ? null : read(file);
        List<CertificateInfo> certificates =
                client.read(client.get(ENROLLMENTS_PATH), EnrollmentsView.class).certificates();
        Report report = new Report(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        int sent = 0;
        for (Agent agent : listed == null ? confirmAll(certificates) : selectWaiting(listed, certificates, report)) {
            pace(++sent, "run the command again for the other agents");
            CommandResult result = submit(
                            client,
                            new AdminCommand.AcceptMember(
                                    agent.group(), agent.member(), agent.host(), user(), reason()))
                    .result();
            if (result.accepted()) {
                report.accepted().add(agent.name());
            } else {
                report.rejected().add(agent.name() + ": " + result.message());
            }
        }
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(report));
        } else {
            report.rejected().forEach(reason -> out().println("rejected: " + reason));
            out().println(report.accepted().size() + " agent(s) accepted, "
                    + report.unchanged().size() + " unchanged, "
                    + report.rejected().size() + " rejected");
        }
        return report.rejected().isEmpty() ? ExitCode.OK : ExitCode.REJECTED;
    }

    private List<Agent> confirmAll(List<CertificateInfo> certificates) throws CliException {
        List<Agent> waiting = certificates.stream()
                .filter(CertificateInfo::waiting)
                .map(each -> new Agent(each.group(), each.name(), String.join(",", each.hosts())))
                .toList();
        if (!waiting.isEmpty()) {
            PrintWriter writer = hactl().isMachineOutput() ? hactl().context().err() : out();
            writer.print(hactl().printer()
                    .table(
                            List.of("GROUP", "MEMBER", "HOST"),
                            waiting.stream()
                                    .map(agent -> List.of(agent.group(), agent.member(), agent.host()))
                                    .toList()));
            writer.flush();
            confirmation.require(hactl(), "These servers will get their groups' data.", "yes");
        }
        return waiting;
    }

    /** Returns the listed agents that wait at their listed hosts, and reports the others. */
    private static List<Agent> selectWaiting(List<Agent> listed, List<CertificateInfo> certificates, Report report) {
        Map<String, CertificateInfo> byName = new HashMap<>();
        certificates.forEach(each -> byName.put(each.group() + "/" + each.name(), each));
        List<Agent> waiting = new ArrayList<>();
        for (Agent agent : listed.stream().distinct().toList()) {
            CertificateInfo certificate = byName.get(agent.name());
            if (certificate == null || certificate.revoked()) {
                report.rejected()
                        .add(agent.name() + (certificate == null ? ": it has not joined" : ": its key is revoked"));
            } else if (!certificate.hosts().equals(List.of(agent.host()))) {
                report.rejected()
                        .add(agent.name() + ": it has joined from " + String.join(", ", certificate.hosts()) + ", not "
                                + agent.host());
            } else if (certificate.waiting()) {
                waiting.add(agent);
            } else {
                report.unchanged().add(agent.name());
            }
        }
        return waiting;
    }

    private static List<Agent> read(Path path) throws CliException {
        List<String> lines;
        try {
            lines = Files.readAllLines(path);
        } catch (IOException e) {
            throw new CliException(ExitCode.USAGE, path + ": cannot be read: " + ErrorText.of(e));
        }
        List<Agent> agents = new ArrayList<>();
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i).replaceFirst("#.*", "").strip();
            String[] words = line.split("\\s+", -1);
            if (words.length == 3) {
                agents.add(new Agent(words[0], words[1], words[2]));
            } else if (!line.isEmpty()) {
                throw new CliException(
                        ExitCode.USAGE,
                        path + ":" + (i + 1) + ": " + words.length + " word(s) (must be GROUP MEMBER HOST)");
            }
        }
        return agents;
    }
}
