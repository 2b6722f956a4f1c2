package org.haarbiter.agent.join;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.common.join.AgentEnrollment;
import org.haarbiter.common.join.JoinClient;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.TlsDirectory;
import org.snakeyaml.engine.v2.api.Dump;
import org.snakeyaml.engine.v2.api.DumpSettings;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.common.FlowStyle;

/** {@code ha-agent join}. It checks the server and the token before its first change, and can be repeated. */
final class AgentJoin {
    static final String HEADER = "# Written by 'ha-agent join', and removed by 'ha-agent leave'.\n";
    static final List<String> OPTIONS = List.of(
            "--token",
            "--token-file",
            "--site",
            "--member",
            "--address",
            "--port",
            "--socket",
            "--unit",
            "--server-config",
            "--admin-credentials-file",
            "--account-prefix",
            "--port-offset",
            "--no-wait",
            "--dry-run");

    private static final int AGENT_PORT = 7401;
    private static final int BACKUP_PORT = 7404;
    private static final int METRICS_PORT = 9101;
    private static final int HEALTH_PORT = 9201;

    private final HostOptions options;
    private final HostChanges changes;
    private final HostPort master;
    private final String member;
    private final String site;
    private final int portOffset;

    /** Throws IllegalArgumentException for invalid options. */
    AgentJoin(HostOptions options, HostChanges changes) throws IOException {
        if (options.operands().size() != 1) {
            throw new IllegalArgumentException("expected one operand, a master's join address as HOST:PORT");
        }
        this.options = options;
        this.changes = changes;
        this.master = HostPort.parse(options.operands().get(0));
        this.member = options.name(
                "--member",
                Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0).split("\\.", 2)[0]);
        this.site = options.name("--site", "default");
        this.portOffset = options.number("--port-offset", 50_000);
    }

    void run() throws IOException, JoinException {
        JoinToken token = JoinToken.resolve(options.text("--token"), options.path("--token-file"), System.getenv());
        ListeningProcess process = ServerSetups.find(options.number("--port", 65_535));
        // Before the login, so that a process that only poses as a server is sent no password.
        String unit = unit(process);
        try (ServerSetup setup = ServerSetups.open(process, options)) {
            JoinedServer server = new JoinedServer(
                    setup.engine(),
                    setup.port(),
                    unit,
                    process.user(),
                    options.name("--account-prefix", "ha"),
                    unitPath(setup.dataDirectory()),
                    setup.configTarget());
            JoinClient client = JoinClient.connect(master, token);
            AgentLayout layout = new AgentLayout(client.group());
            rejectConflicts(layout, server);
            changes.note("Found " + setup.description() + " on port " + server.port() + ": " + server.unit() + ", user "
                    + server.user() + ", data in " + setup.dataDirectory() + ".");
            boolean joinedBefore = Files.exists(layout.settings());
            boolean accepted = true;
            if (joinedBefore) {
                rejoin(client, layout, server);
            } else {
                accepted = !install(client, layout, process, setup, server)
                        .groupSecret()
                        .isEmpty();
            }
            changes.write(
                    AgentLayout.UNITS.resolve(layout.beforeStopUnit()),
                    HEADER + beforeStopUnit(layout, server.unit(), server.user()));
            changes.execute("systemctl", "daemon-reload");
            changes.execute("systemctl", "enable", "--now", layout.unit(), layout.beforeStopUnit());
            conclude(layout.group(), host(client), client.isGroupAdopted(), accepted, joinedBefore);
        }
    }

    private String host(JoinClient client) {
        return Objects.requireNonNullElse(options.text("--address"), client.localAddress());
    }

    private void conclude(String group, String host, boolean adopted, boolean accepted, boolean joinedBefore)
            throws JoinException {
        String acceptance = "The agent runs, and is ignored until an admin runs on a master: hactl member accept "
                + group + " " + member + " --reason ...";
        if (options.has("--dry-run")) {
            changes.note("This was a dry run. Nothing was changed.");
        } else if (!adopted) {
            changes.note(
                    accepted
                            ? "Joined the group " + group
                                    + ". A new group is only observed. When all its members have joined, run on a master: hactl adopt "
                                    + group
                            : acceptance + " Then run: hactl adopt " + group);
        } else {
            if (!joinedBefore) {
                changes.note("The group " + group
                        + " is adopted. An empty server gets its settings, with a restart if necessary, and a copy of its data."
                        + " A server with data is not erased.");
            }
            if (!accepted) {
                changes.note(acceptance);
            }
            if (!joinedBefore && !options.has("--no-wait")) {
                changes.note("You can interrupt this command; the agent continues.");
                JoinWatcher.watch(group, new HostPort(host, METRICS_PORT + portOffset), changes::note);
            } else {
                changes.note("'hactl check " + group + "' shows the progress.");
            }
        }
    }

    private String unit(ListeningProcess process) throws IOException, JoinException {
        if (!Files.isDirectory(Path.of("/run/systemd/system")) || !Files.isExecutable(Path.of(AgentLayout.PROGRAM))) {
            throw new JoinException(
                    "This command needs systemd and " + AgentLayout.PROGRAM + " (package ha-arbiter-agent).");
        }
        String unit = process.unit(options.text("--unit"));
        String groups = HostChanges.run("id", "--groups", "--name", "--", process.user()) + " "
                + HostChanges.unitProperty(unit, "Group");
        String user = HostChanges.unitProperty(unit, "User");
        process.requireCredentialsOf(
                unit,
                user.isEmpty() ? "" : HostChanges.run("id", "--user", "--name", "--", user),
                List.of(groups.strip().split("\\s+", -1)));
        return unit;
    }

    private static void rejectConflicts(AgentLayout layout, JoinedServer server) throws IOException, JoinException {
        if (Files.exists(layout.settings()) && !Files.exists(layout.serverFile())) {
            throw new JoinException(layout.settings()
                    + " exists, and was not written by this command. Stop that agent and remove the file first.");
        }
        for (AgentLayout other : AgentLayout.joined()) {
            int port = JoinedServer.read(other).port();
            if (other.equals(layout) != (port == server.port())) {
                throw new JoinException("The server on port " + port + " has already joined the group " + other.group()
                        + ". Run 'ha-agent leave " + other.group() + "' first.");
            }
        }
    }

    /** Replaces the certificate, which may have expired. The settings are kept, because the operator may have edited them. */
    private void rejoin(JoinClient client, AgentLayout layout, JoinedServer server) throws IOException, JoinException {
        Map<?, ?> settings = (Map<?, ?>)
                new Load(LoadSettings.builder().build()).loadFromString(Files.readString(layout.settings()));
        String host = HostPort.parse(String.valueOf(settings.get("address"))).host();
        Map<String, String> current = Map.of(
                "--member",
                String.valueOf(settings.get("member")),
                "--site",
                String.valueOf(settings.get("site")),
                "--address",
                host);
        for (Map.Entry<String, String> option : current.entrySet()) {
            if (options.has(option.getKey()) && !option.getValue().equals(options.text(option.getKey()))) {
                throw new JoinException("This server has joined with " + option.getKey() + " " + option.getValue()
                        + ". Run 'ha-agent leave' first.");
            }
        }
        Path ca = new TlsDirectory(layout.tlsDirectory()).ca();
        if (Files.exists(ca)
                && !client.hasCa(HostChanges.runAs(server.user(), "head", "--bytes=1M", "--", ca.toString()))) {
            throw new JoinException("This server has joined another arbiter cluster. Run 'ha-agent leave' first.");
        }
        enroll(client, layout, server, String.valueOf(settings.get("member")), host);
        changes.note("  kept: " + layout.settings() + " and the accounts, from an earlier join");
    }

    private AgentEnrollment install(
            JoinClient client, AgentLayout layout, ListeningProcess process, ServerSetup setup, JoinedServer server)
            throws IOException, JoinException {
        String host = host(client);
        InetAddress address = InetAddress.getByName(host);
        if (!process.listensOn(address, server.port())) {
            throw new JoinException("The server does not listen on " + new HostPort(host, server.port()) + ", only on "
                    + process.addresses()
                    + ". The other members must reach it: use --address, or change the server's bind address.");
        }
        for (int port : List.of(AGENT_PORT, BACKUP_PORT, METRICS_PORT, HEALTH_PORT)) {
            requireFree(address, port + portOffset);
        }

        String dropIn = dropIn(layout, process, setup);

        AgentEnrollment enrollment = enroll(client, layout, server, member, host);
        Credentials agent = new Credentials(server.agentUser(), newPassword());
        setup.install(agent, changes);
        // Only now, so that a leave never drops accounts that were rejected as another's.
        changes.write(layout.serverFile(), HEADER + yaml(server.toSettings()));
        changes.write(layout.agentCredentials(), yaml(agent), server.user());
        changes.apply(
                "let the agent create the replication account " + server.replicationUser() + "_*",
                () -> ReplicationAccount.managed(server.replicationUser(), new TlsDirectory(layout.tlsDirectory()))
                        .store(enrollment.secretGeneration(), enrollment.groupSecret()));
        RootHelper.install(layout, server.user(), changes);
        changes.write(layout.dropIn(), dropIn);
        // Last, because this file marks the join as complete.
        changes.writeForGroup(
                layout.settings(),
                settings(layout, setup, host, enrollment, server.replicationUser()),
                process.group());
        return enrollment;
    }

    private static void requireFree(InetAddress address, int port) throws JoinException {
        try {
            new ServerSocket(port, 1, address).close();
        } catch (IOException e) {
            throw new JoinException(
                    "The agent cannot listen on " + new HostPort(address.getHostAddress(), port) + ": "
                            + ErrorText.of(e)
                            + ". Check --address, or join all members of the group with a --port-offset such as 10.",
                    e);
        }
    }

    private AgentEnrollment enroll(JoinClient client, AgentLayout layout, JoinedServer server, String name, String host)
            throws IOException, JoinException {
        AgentEnrollment enrollment;
        if (options.has("--dry-run")) {
            enrollment = new AgentEnrollment(layout.group(), List.of(), "", "", "", 0);
        } else {
            HostChanges.run(
                    "install",
                    "-d",
                    "-m",
                    "750",
                    "-o",
                    server.user(),
                    layout.stateDirectory().toString());
            // As that user, who could have placed a link there.
            HostChanges.runAs(
                    server.user(),
                    "mkdir",
                    "-p",
                    "-m",
                    "700",
                    layout.tlsDirectory().toString());
            enrollment = client.enrollAgent(name, List.of(host), layout.tlsDirectory());
        }
        changes.report("obtain a certificate for " + layout.group() + "/" + name + " at " + host + "; the key stays in "
                + layout.tlsDirectory());
        return enrollment;
    }

    /** It never leaves this host. The prefix satisfies policies that require two characters of each class. */
    private static String newPassword() {
        byte[] random = new byte[18];
        new SecureRandom().nextBytes(random);
        return "Ha1-Zq7_" + Base64.getUrlEncoder().encodeToString(random);
    }

    private static String unitPath(Path directory) throws JoinException {
        String path = directory.toString();
        // The server reports this path, and must not be able to add lines to a unit.
        if (!path.matches("/[^\\p{Cntrl}\"\\\\%]*")) {
            throw new JoinException("The server's directory '" + path
                    + "' must be absolute, without quotes, backslashes and percent signs.");
        }
        return path;
    }

    private static String dropIn(AgentLayout layout, ListeningProcess process, ServerSetup setup)
            throws IOException, JoinException {
        List<String> more = new ArrayList<>(setup.unitSettings());
        for (Path directory : setup.logDirectories()) {
            if (!directory.startsWith(setup.dataDirectory())) {
                more.add("ReadWritePaths=\"-" + unitPath(directory) + "\"");
            }
        }
        return HEADER
                + """
                [Unit]
                Wants=%1$s
                After=%1$s

                [Service]
                User=%2$s
                Group=%3$s
                StateDirectory=
                StateDirectory=ha-arbiter/%4$s
                ReadWritePaths="%5$s"
                """.formatted(
                                layout.helperSocketUnit(),
                                process.user(),
                                process.group(),
                                layout.stateDirectory().getFileName(),
                                unitPath(setup.dataDirectory()))
                + more.stream().map(line -> line + "\n").collect(Collectors.joining());
    }

    /**
     * A unit that stops with the server. systemd stops units in the reverse order of their start, so the server, the agent, a local master
     * and the network still run meanwhile, also at a shutdown. An ExecStop in the server's own unit would have neither that order nor the
     * first place among the unit's commands, and Redis's sandbox would not let it start Java.
     */
    static String beforeStopUnit(AgentLayout layout, String serverUnit, String user) {
        return """
                [Unit]
                Description=HA Arbiter switchover before a stop of %1$s
                PartOf=%1$s
                After=%1$s %2$s ha-master.service network.target

                [Service]
                Type=oneshot
                RemainAfterExit=yes
                User=%3$s
                EnvironmentFile=-/etc/default/ha-arbiter-agent
                ExecStop=-%4$s before-stop %5$s
                TimeoutStopSec=75

                [Install]
                WantedBy=%1$s
                """.formatted(serverUnit, layout.unit(), user, AgentLayout.PROGRAM, layout.stateDirectory());
    }

    private String settings(
            AgentLayout layout, ServerSetup setup, String host, AgentEnrollment enrollment, String replicationUser) {
        Map<String, Object> server = new LinkedHashMap<>(setup.serverSettings(layout, BACKUP_PORT + portOffset));
        server.putAll(setup.tlsSettings(host));
        server.put("data-directory", setup.dataDirectory().toString());
        server.put("credentials-file", layout.agentCredentials().toString());
        server.put(ReplicationAccount.MANAGED_KEY, replicationUser);
        for (String verb : List.of("stop", "start", "configure")) {
            server.put(verb + "-command", layout.helperCommand(verb));
        }
        Map<String, Object> root = new LinkedHashMap<>();
        root.put("group", layout.group());
        root.put("member", member);
        root.put("site", site);
        root.put("address", new HostPort(host, setup.port()).toString());
        root.put("agent-address", new HostPort(host, AGENT_PORT + portOffset).toString());
        root.put("health", new HostPort(host, HEALTH_PORT + portOffset).toString());
        root.put("metrics", new HostPort(host, METRICS_PORT + portOffset).toString());
        root.put(
                "masters", enrollment.masters().stream().map(HostPort::toString).toList());
        root.put("state-directory", layout.stateDirectory().toString());
        root.put("engine", setup.engine());
        root.put("server", server);
        return HEADER + "# After a change, run: systemctl reload " + layout.unit() + "\n" + yaml(root) + "timing: "
                + enrollment.timingSection() + "\ntls: " + enrollment.tlsSection() + "\n";
    }

    private static String yaml(Credentials credentials) {
        return yaml(new TreeMap<>(Map.of("user", credentials.user(), "password", credentials.password())));
    }

    private static String yaml(Map<String, Object> values) {
        return new Dump(DumpSettings.builder()
                        .setDefaultFlowStyle(FlowStyle.BLOCK)
                        .setSplitLines(false)
                        .build())
                .dumpToString(values);
    }
}
