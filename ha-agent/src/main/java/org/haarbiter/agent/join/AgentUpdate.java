package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.join.JoinClient;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsDirectory;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/**
 * {@code ha-agent join} for a server that has joined. It applies the options that differ, and otherwise changes
 * nothing. It does not log in to the server, and needs the masters only for a new certificate. It can be repeated after
 * a failure.
 */
final class AgentUpdate {
    static final String RELOAD = "reload";
    static final String RESTART = "restart";

    private final AgentLayout layout;
    private final HostOptions options;
    private final HostChanges changes;
    private final JoinedServer server;
    private final TlsDirectory files;

    AgentUpdate(AgentLayout layout, HostOptions options, HostChanges changes) {
        if (options.operands().size() > 1) {
            throw new IllegalArgumentException("expected at most one operand, a master's join address as HOST:PORT");
        }
        this.layout = layout;
        this.options = options;
        this.changes = changes;
        this.server = JoinedServer.read(layout);
        this.files = new TlsDirectory(layout.tlsDirectory());
    }

    /** The agent of the server that the options select; null if that server has not completed a join. */
    static @Nullable AgentLayout findJoined(HostOptions options) throws IOException, JoinException {
        List<AgentLayout> joined = AgentLayout.joined().stream()
                .filter(each -> Files.exists(each.settings()))
                .toList();
        String group = options.text("--group");
        int port = options.number("--port", 65_535);
        List<AgentLayout> named = joined.stream()
                .filter(each -> group == null || each.group().equals(group))
                .toList();
        if (named.isEmpty()) {
            return null;
        }
        if (group != null
                && (port == 0 || port == JoinedServer.read(named.get(0)).port())) {
            // The server need not run.
            return named.get(0);
        }
        List<Integer> ports = ServerSetups.find(port).ports();
        return named.stream()
                .filter(each -> ports.contains(JoinedServer.read(each).port()))
                .findFirst()
                .orElse(null);
    }

    void run() throws IOException, JoinException {
        SettingsOverrides current = readSettings();
        requireUnchanged("--member", current.require("member"));
        requireUnchanged("--account-prefix", server.accountPrefix());
        requireUnchanged("--unit", server.unit());
        requireUnchanged("--server-config", server.configTarget().get(0));
        SettingsOverrides desired = desired(current);
        Set<String> changedKeys =
                current.settings().changesTo(desired.settings()).keySet();
        if (!changedKeys.isEmpty()) {
            AgentJoin.requireValid(current, desired, true);
            requireReadable(desired);
        }
        boolean moves = !desired.host().equals(current.host());
        if (moves) {
            AgentJoin.requireListener(ServerSetups.find(server.port()), new HostPort(desired.host(), server.port()));
        }
        enrollIfNeeded(desired, moves);
        applySettings(desired, changedKeys);

        if (moves) {
            changes.note("If the group is adopted, run on a master: hactl member confirm-address " + layout.group()
                    + " --reason ...");
        }
        if (changedKeys.contains("site")) {
            changes.note(
                    "An adopted group keeps the site that it has recorded. See 'hactl explain MEMBER_SITE_CHANGED'.");
        }
        if (changes.count() == 0) {
            changes.note(
                    "Unchanged: this server has already joined the group " + layout.group() + " with these options.");
        } else {
            changes.note(
                    options.has("--dry-run")
                            ? "This was a dry run. Nothing was changed."
                            : "Updated the agent of the group " + layout.group() + ". 'hactl check " + layout.group()
                                    + "' shows its state.");
        }
    }

    private SettingsOverrides readSettings() throws IOException {
        return new SettingsOverrides(
                SettingsReader.literalFile(layout.settings()).document(), readReplaced(layout.replacedSettings()));
    }

    /** Reads {@link SettingsOverrides#replaced}; empty if the file does not exist. */
    static SortedMap<String, String> readReplaced(Path file) throws IOException {
        TreeMap<String, String> replaced = new TreeMap<>();
        if (Files.exists(file)
                && new Load(LoadSettings.builder().build()).loadFromString(Files.readString(file))
                        instanceof Map<?, ?> stored) {
            stored.forEach((key, value) -> replaced.put(String.valueOf(key), String.valueOf(value)));
        }
        return replaced;
    }

    private void requireUnchanged(String option, String current) throws JoinException {
        String given = options.text(option);
        if (given != null
                && !given.equals(current)
                && !(option.equals("--unit") && current.equals(given + ".service"))) {
            throw new JoinException(
                    "This server has joined with " + option + " " + current + ". Run 'ha-agent leave' first.");
        }
    }

    private SettingsOverrides desired(SettingsOverrides current) {
        return (options.has("--prune") ? current.pruned() : current)
                .with("site", options.has("--site") ? options.name("--site", "") : null)
                .with("server.socket", Objects.toString(options.path("--socket"), null))
                .relocated(
                        Objects.requireNonNullElse(options.text("--address"), current.host()),
                        options.has("--port-offset")
                                ? options.number("--port-offset", AgentJoin.MAX_PORT_OFFSET)
                                : current.portOffset())
                .withAssignments(options.assignments());
    }

    /**
     * Reads the settings as the agent would, with its user and variables. One that rejects them at a start stays down.
     */
    private void requireReadable(SettingsOverrides desired) throws IOException, JoinException {
        Path staged = layout.settings().resolveSibling("agent-" + layout.group() + ".yaml.new");
        // A file, because the options --wait and --pipe need D-Bus, which a minimal host lacks.
        Path output = Files.createTempFile(layout.directory(), "check-", ".txt");
        try {
            HostChanges.replace(staged, desired.settings().toYaml(), null, settingsGroup());
            HostChanges.run(
                    "systemd-run",
                    "--quiet",
                    "--collect",
                    "--service-type=oneshot",
                    "--uid=" + server.user(),
                    "--gid=" + settingsGroup(),
                    "--property=TimeoutStartSec=120",
                    "--property=StandardOutput=append:" + output,
                    "--property=EnvironmentFile=-/etc/default/ha-arbiter-agent",
                    "--property=Environment=" + HostChanges.unitProperty(layout.unit(), "Environment"),
                    AgentLayout.PROGRAM,
                    "check",
                    "--settings-only",
                    "--config",
                    staged.toString());
        } catch (JoinException e) {
            // Without the command line, which has the unit's variables.
            String errors = Files.size(output) > 0
                    ? HostChanges.run("head", "--bytes=8K", output.toString())
                    : ErrorText.of(e).replaceFirst("(?s).*?\\.new' failed: ", "");
            throw new JoinException(
                    "The agent would reject the new settings, so nothing was changed: "
                            + TextSanitizer.sanitize(errors),
                    e);
        } finally {
            Files.deleteIfExists(staged);
            Files.delete(output);
        }
    }

    private String settingsGroup() throws IOException {
        return Files.readAttributes(layout.settings(), PosixFileAttributes.class)
                .group()
                .getName();
    }

    /**
     * A token that has expired since the first join is no error while the certificate works, so a script can repeat its
     * command.
     */
    private void enrollIfNeeded(SettingsOverrides desired, boolean moves) throws IOException, JoinException {
        X509Certificate certificate = validCertificate();
        boolean needed = certificate == null || moves;
        if (!JoinToken.isGiven(options.text("--token"), options.path("--token-file"), System.getenv())) {
            if (needed) {
                throw new JoinException(
                        (moves ? "Another address needs a new certificate." : "The agent has no valid certificate.")
                                + " Add a master's HOST:PORT and the token that 'hactl token create " + layout.group()
                                + "' prints.");
            }
            return;
        }
        JoinToken token = JoinToken.resolve(options.text("--token"), options.path("--token-file"), System.getenv());
        if (options.operands().isEmpty()) {
            throw new IllegalArgumentException("a token needs one operand, a master's join address as HOST:PORT");
        }
        HostPort master = HostPort.parse(options.operands().get(0));
        String member = desired.require("member");
        JoinClient client;
        try {
            client = JoinClient.reconnect(
                    master,
                    token,
                    Objects.requireNonNullElse(options.text("--group"), ""),
                    member,
                    certificate == null ? "" : KeyIds.of(certificate.getPublicKey()),
                    rosterVersion());
        } catch (JoinException e) {
            if (needed) {
                throw e;
            }
            changes.note("  kept: the certificate, which is valid. The token was not used: " + e.getMessage());
            return;
        }
        if (!client.group().equals(layout.group())) {
            throw new JoinException("The server on port " + server.port() + " has already joined the group "
                    + layout.group() + ". Run 'ha-agent leave " + layout.group() + "' first.");
        }
        if (Files.exists(files.ca()) && !client.hasCa(read(files.ca()))) {
            throw new JoinException("This server has joined another arbiter cluster. Run 'ha-agent leave' first.");
        }
        if (needed || !client.isEnrolled()) {
            changes.apply(
                    AgentJoin.describeEnrollment(layout, member, desired.host()),
                    () -> AgentJoin.enroll(client, layout, server, member, desired.host()));
        }
    }

    /** Null if it is missing, damaged or expired. */
    private @Nullable X509Certificate validCertificate() throws IOException, JoinException {
        if (!Files.exists(files.certificate()) || !Files.exists(files.key())) {
            return null;
        }
        try {
            X509Certificate certificate =
                    Pem.parseCertificates(read(files.certificate())).get(0);
            return certificate.getNotAfter().toInstant().isAfter(Instant.now()) ? certificate : null;
        } catch (SettingsException e) {
            changes.note("  warning: " + files.certificate() + " is damaged: " + ErrorText.of(e));
            return null;
        }
    }

    /** 0 if the roster is missing or damaged. An enrollment replaces it then. */
    private long rosterVersion() throws IOException, JoinException {
        try {
            return Files.exists(files.rosterFile())
                    ? Roster.parse(read(files.rosterFile())).version()
                    : 0;
        } catch (IllegalArgumentException e) {
            changes.note("  warning: " + files.rosterFile() + " is damaged.");
            return 0;
        }
    }

    /** Reads as the server's user, who could have placed a link there. */
    private String read(Path file) throws IOException, JoinException {
        return HostChanges.runAs(server.user(), "head", "--bytes=1M", "--", file.toString());
    }

    /** A reload keeps the lease. Only a new capability needs a restart. */
    private void applySettings(SettingsOverrides desired, Set<String> changedKeys) throws IOException, JoinException {
        Path marker = layout.pendingAction();
        String action = Files.exists(marker) ? Files.readString(marker) : "";
        if (desired.get("virtual-ips") != null
                && changedKeys.contains("virtual-ips")
                && !HostChanges.unitProperty(layout.unit(), "AmbientCapabilities")
                        .contains("cap_net_raw")) {
            action = RESTART;
        } else if (!changedKeys.isEmpty() && action.isEmpty()) {
            action = RELOAD;
        }
        boolean real = !options.has("--dry-run");
        if (real && !action.isEmpty()) {
            HostChanges.replace(marker, action, null);
        }
        if (!changedKeys.isEmpty()) {
            // Without the values, which may be secret.
            changes.note("  settings that differ: " + String.join(", ", changedKeys));
            AgentJoin.writeOverrides(layout, desired, changes);
            changes.writeForGroup(
                    layout.settings(),
                    AgentJoin.settingsHeader(layout) + desired.settings().toYaml(),
                    settingsGroup());
        }
        boolean running = AgentJoin.isActive(layout.unit());
        AgentJoin.installUnits(layout, server, changes);
        if (running && !action.isEmpty()) {
            changes.execute("systemctl", action, layout.unit());
        }
        if (real) {
            Files.deleteIfExists(marker);
        }
    }
}
