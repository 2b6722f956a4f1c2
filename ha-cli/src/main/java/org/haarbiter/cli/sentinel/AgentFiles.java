package org.haarbiter.cli.sentinel;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;

/** Generates one settings file per agent of the imported groups: {@code DIR/GROUP/HOST-PORT/ha-agent.yaml}. */
public final class AgentFiles {
    private static final int FIRST_AGENT_PORT = 7401;
    private static final String FILE_NAME = "ha-agent.yaml";

    /** One agent's file. */
    private record AgentFile(String group, Path path, String text) {}

    private final List<AgentFile> files = new ArrayList<>();

    /**
     * Plans the files without writing them.
     *
     * @param masters the addresses where the masters listen for agents; empty if unknown
     * @throws CliException if a file already exists, or an address cannot be used in a file name
     */
    public AgentFiles(Path directory, List<ImportedGroup> groups, List<String> masters, String profile, String site)
            throws CliException {
        Map<String, Integer> agentsPerHost = new TreeMap<>();
        for (ImportedGroup group : groups) {
            for (String address : group.registration().members()) {
                HostPort server = HostPort.parse(address);
                int agentNumber = agentsPerHost.merge(server.host(), 1, Integer::sum);
                String member = memberName(server);
                Path path = directory.resolve(group.name()).resolve(member).resolve(FILE_NAME);
                if (Files.exists(path)) {
                    throw new CliException(
                            ExitCode.USAGE,
                            "--agents: " + path + " already exists (choose another directory; nothing was written)");
                }
                files.add(new AgentFile(
                        group.name(), path, render(group, server, member, agentNumber, masters, profile, site)));
            }
        }
    }

    /** Converts the server's address to a valid member name and directory name. */
    private static String memberName(HostPort server) throws CliException {
        String name = (server.host() + "-" + server.port()).replace(':', '-').replaceFirst("^-+", "");
        if (!NameSyntax.NAME.matcher(name).matches()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--agents: " + server
                            + " is not a valid member name (write this agent's settings manually, based on"
                            + " conf/ha-agent-redis.yaml)");
        }
        return name;
    }

    private static String render(
            ImportedGroup group,
            HostPort server,
            String member,
            int agentNumber,
            List<String> masters,
            String profile,
            String site) {
        HostPort agent = new HostPort(server.host(), FIRST_AGENT_PORT - 1 + agentNumber);
        // Agents that share a host must not share a state directory.
        String stateDirectory =
                "/var/lib/ha-arbiter/agent" + (agentNumber == 1 ? "" : "/" + group.name() + "-" + member);
        return """
                # Written by hactl import sentinel. For all settings, see docs/reference/configuration.md.

                group: %s
                member: %s
                site: %s                     # the data centre: change it if there is more than one
                address: %s
                agent-address: %s   # where the group's other agents connect to this one

                masters: %s
                state-directory: %s

                timing: {profile: %s}      # must be the same as the masters'

                engine: redis
                server:
                  credentials-file: /etc/ha-arbiter/agent-credentials.yaml   # 'user:' and 'password:', readable by its owner only
                  # socket: /run/redis/redis-server.sock   # Redis 'unixsocket', used to find the server process
                """.formatted(
                        ImportedGroup.quoted(group.name()),
                        ImportedGroup.quoted(member),
                        site,
                        ImportedGroup.quoted(server.toString()),
                        ImportedGroup.quoted(agent.toString()),
                        masters.isEmpty()
                                ? "[]   # fill in: every master's 'agents' address"
                                : "["
                                        + String.join(
                                                ", ",
                                                masters.stream()
                                                        .map(ImportedGroup::quoted)
                                                        .toList()) + "]",
                        stateDirectory,
                        profile);
    }

    /**
     * Writes the planned files.
     *
     * @param excludedGroups the groups whose agents need no file
     * @return the paths of the written files
     * @throws CliException if a file cannot be written; files already written remain
     */
    public List<String> write(List<String> excludedGroups) throws CliException {
        List<String> written = new ArrayList<>();
        for (AgentFile file : files) {
            if (excludedGroups.contains(file.group())) {
                continue;
            }
            try {
                Files.createDirectories(file.path().getParent());
                Files.writeString(
                        file.path(),
                        file.text(),
                        StandardCharsets.UTF_8,
                        StandardOpenOption.CREATE_NEW,
                        StandardOpenOption.WRITE);
            } catch (IOException e) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--agents: " + file.path() + " cannot be written: " + e
                                + (written.isEmpty() ? "" : "; already written: " + String.join(", ", written)));
            }
            written.add(file.path().toString());
        }
        return written;
    }
}
