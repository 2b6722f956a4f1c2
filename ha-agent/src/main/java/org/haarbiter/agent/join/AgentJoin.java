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
import org.haarbiter.agent.daemon.AgentSettings;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.common.join.AgentEnrollment;
import org.haarbiter.common.join.JoinClient;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.TlsDirectory;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Dump;
import org.snakeyaml.engine.v2.api.DumpSettings;
import org.snakeyaml.engine.v2.common.FlowStyle;

/**
 * A server's first {@code ha-agent join}. It checks the server, the token and the options before its first change, and
 * can be repeated after a failure.
 */
final class AgentJoin {
    static final String HEADER = "# Written by 'ha-agent join', and removed by 'ha-agent leave'.\n";
    static final List<String> OPTIONS = List.of(
            "--token",
            "--token-file",
            "--group",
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
            "--set",
            "--prune",
            "--no-wait",
            "--dry-run");

    /** As conf/agent/ha-agent-virtual-ip.conf, which gives the reasons. */
    static final String VIRTUAL_IP_DROP_IN = """
            [Unit]
            Wants=network-online.target
            After=network-online.target

            [Service]
            AmbientCapabilities=CAP_NET_RAW
            CapabilityBoundingSet=CAP_NET_RAW
            RestrictAddressFamilies=AF_PACKET
            """;

    static final int AGENT_PORT = 7401;
    static final int BACKUP_PORT = 7404;
    static final int METRICS_PORT = 9101;
    static final int HEALTH_PORT = 9201;

    static final int MAX_PORT_OFFSET = 50_000;

    private final HostOptions options;
    private final HostChanges changes;
    private final HostPort master;
    private final String member;
    private final String site;
    private final int portOffset;

    /** Throws IllegalArgumentException for invalid options. */
    AgentJoin(HostOptions options, HostChanges changes) throws IOException {
        if (options.operands().size() != 1) {
            throw new IllegalArgumentException(
                    "this server has not joined yet, so expected one operand, a master's join address as HOST:PORT");
        }
        this.options = options;
        this.changes = changes;
        this.master = HostPort.parse(options.operands().get(0));
        this.member = options.name(
                "--member",
                Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0).split("\\.", 2)[0]);
        this.site = options.name("--site", "default");
        this.portOffset = options.number("--port-offset", MAX_PORT_OFFSET);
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
            JoinClient client =
                    JoinClient.connect(master, token, Objects.requireNonNullElse(options.text("--group"), ""));
            AgentLayout layout = new AgentLayout(client.group());
            rejectConflicts(layout, server);
            changes.note("Found " + setup.description() + " on port " + server.port() + ": " + server.unit() + ", user "
                    + server.user() + ", data in " + setup.dataDirectory() + ".");
            install(client, layout, process, setup, server);
        }
    }

    /** Writes the units that do not depend on the server's state, and starts the agent unless it runs. */
    static void installUnits(AgentLayout layout, JoinedServer server, HostChanges changes)
            throws IOException, JoinException {
        int before = changes.count();
        RootHelper.install(layout, server.user(), changes);
        changes.write(
                AgentLayout.UNITS.resolve(layout.beforeStopUnit()),
                HEADER + beforeStopUnit(layout, server.unit(), server.user()));
        if (changes.count() > before
                || HostChanges.unitProperty(layout.unit(), "NeedDaemonReload").equals("yes")) {
            changes.execute("systemctl", "daemon-reload");
        }
        if (!isEnabled(layout.unit())
                || !isEnabled(layout.beforeStopUnit())
                || !isActive(layout.unit())
                || (isActive(server.unit()) && !isActive(layout.beforeStopUnit()))) {
            changes.execute("systemctl", "enable", "--now", layout.unit(), layout.beforeStopUnit());
        }
    }

    private static boolean isEnabled(String unit) throws IOException, JoinException {
        return HostChanges.unitProperty(unit, "UnitFileState").equals("enabled");
    }

    static boolean isActive(String unit) throws IOException, JoinException {
        return HostChanges.unitProperty(unit, "ActiveState").equals("active");
    }

    private String host(JoinClient client) {
        return Objects.requireNonNullElse(options.text("--address"), client.localAddress());
    }

    private void conclude(String group, @Nullable String metrics, boolean adopted, boolean accepted)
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
            changes.note("The group " + group
                    + " is adopted. An empty server gets its settings, with a restart if necessary, and a copy of its data."
                    + " A server with data is not erased.");
            if (!accepted) {
                changes.note(acceptance);
            }
            if (metrics != null && !options.has("--no-wait")) {
                changes.note("You can interrupt this command; the agent continues.");
                JoinWatcher.watch(group, HostPort.parse(metrics), changes::note);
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

    private void install(
            JoinClient client, AgentLayout layout, ListeningProcess process, ServerSetup setup, JoinedServer server)
            throws IOException, JoinException {
        String host = host(client);
        requireListener(process, new HostPort(host, server.port()));
        AgentEnrollment placeholder = new AgentEnrollment(
                layout.group(), List.of(master), "{}", "{directory: " + layout.tlsDirectory() + "}", "", 0);
        SettingsOverrides planned =
                SettingsOverrides.of(settings(layout, setup, host, placeholder, server.replicationUser()));
        requireValid(planned, planned.withAssignments(options.assignments()), false);
        String dropIn = dropIn(layout, process, setup);

        AgentEnrollment enrollment =
                options.has("--dry-run") ? placeholder : enroll(client, layout, server, member, host);
        changes.report(describeEnrollment(layout, member, host));
        Credentials agent = new Credentials(server.agentUser(), newPassword());
        setup.install(agent, changes);
        // Only now, so that a leave never drops accounts that were rejected as another's.
        changes.write(layout.serverFile(), HEADER + yaml(server.toSettings()));
        changes.write(layout.agentCredentials(), yaml(agent), server.user());
        changes.apply(
                "let the agent create the replication account " + server.replicationUser() + "_*",
                () -> ReplicationAccount.managed(server.replicationUser(), new TlsDirectory(layout.tlsDirectory()))
                        .store(enrollment.secretGeneration(), enrollment.groupSecret()));
        changes.write(layout.dropIn(), dropIn);
        String text = settings(layout, setup, host, enrollment, server.replicationUser());
        SettingsOverrides settings = SettingsOverrides.of(text).withAssignments(options.assignments());
        writeOverrides(layout, settings, changes);
        // Last, because this file marks the join as complete.
        changes.writeForGroup(
                layout.settings(),
                settingsHeader(layout)
                        + (settings.replaced().isEmpty()
                                ? text
                                : settings.settings().toYaml()),
                process.group());
        installUnits(layout, server, changes);
        conclude(
                layout.group(),
                settings.get("metrics"),
                client.isGroupAdopted(),
                !enrollment.groupSecret().isEmpty());
    }

    static void requireListener(ListeningProcess process, HostPort address) throws IOException, JoinException {
        if (!process.listensOn(InetAddress.getByName(address.host()), address.port())) {
            throw new JoinException("The server does not listen on " + address + ", only on " + process.addresses()
                    + ". The other members must reach it: use --address, or change the server's bind address.");
        }
    }

    /**
     * Throws unless an agent could start with the changed settings. Errors that the earlier ones have too do not count,
     * because root may lack the unit's variables, and the files of a first join do not exist yet.
     *
     * @param installed whether the earlier settings belong to an agent, which may hold their ports
     */
    static void requireValid(SettingsOverrides earlier, SettingsOverrides changed, boolean installed)
            throws JoinException {
        if (!changed.settings().equals(earlier.settings())) {
            List<String> errors =
                    new ArrayList<>(AgentSettings.errors(changed.settings().toYaml()));
            errors.removeAll(AgentSettings.errors(earlier.settings().toYaml()));
            if (!errors.isEmpty()) {
                throw new SettingsException(errors, null);
            }
        }
        List<HostPort> held = installed ? earlier.listeners() : List.of();
        for (HostPort listener : changed.listeners()) {
            try {
                boolean own = held.stream().anyMatch(each -> each.port() == listener.port());
                new ServerSocket(own ? 0 : listener.port(), 1, InetAddress.getByName(listener.host())).close();
            } catch (IOException e) {
                throw new JoinException(
                        "The agent cannot listen on " + listener + ": " + ErrorText.of(e)
                                + ". Check --address, or join all members of the group with a --port-offset such as 10.",
                        e);
            }
        }
    }

    /** Writes what the settings need besides their own file. */
    static void writeOverrides(AgentLayout layout, SettingsOverrides settings, HostChanges changes)
            throws IOException, JoinException {
        if (settings.replaced().isEmpty()) {
            changes.delete(layout.replacedSettings());
        } else {
            changes.write(layout.replacedSettings(), HEADER + yaml(new TreeMap<>(settings.replaced())), "root");
        }
        if (settings.get("virtual-ips") == null) {
            changes.delete(layout.virtualIpDropIn());
        } else {
            changes.write(layout.virtualIpDropIn(), HEADER + VIRTUAL_IP_DROP_IN);
        }
    }

    static String settingsHeader(AgentLayout layout) {
        return HEADER + "# After a change, run: systemctl reload " + layout.unit() + "\n";
    }

    static AgentEnrollment enroll(JoinClient client, AgentLayout layout, JoinedServer server, String name, String host)
            throws IOException, JoinException {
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
                server.user(), "mkdir", "-p", "-m", "700", layout.tlsDirectory().toString());
        return client.enrollAgent(name, List.of(host), layout.tlsDirectory());
    }

    static String describeEnrollment(AgentLayout layout, String name, String host) {
        return "obtain a certificate for " + layout.group() + "/" + name + " at " + host + "; the key stays in "
                + layout.tlsDirectory();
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
     * A unit that stops with the server. systemd stops units in the reverse order of their start, so the server, the
     * agent, a local master and the network still run meanwhile, also at a shutdown. An ExecStop in the server's own
     * unit would have neither that order nor the first place among the unit's commands, and Redis's sandbox would not
     * let it start Java.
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
        return yaml(root) + "timing: " + enrollment.timingSection() + "\ntls: " + enrollment.tlsSection() + "\n";
    }

    static String yaml(Credentials credentials) {
        return yaml(new TreeMap<>(Map.of("user", credentials.user(), "password", credentials.password())));
    }

    static String yaml(Map<String, Object> values) {
        return new Dump(DumpSettings.builder()
                        .setDefaultFlowStyle(FlowStyle.BLOCK)
                        .setSplitLines(false)
                        .build())
                .dumpToString(values);
    }
}
