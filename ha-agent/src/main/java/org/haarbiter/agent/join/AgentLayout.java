package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.common.model.NameSyntax;

/** The files and units of a joined agent, which are named after its group. */
record AgentLayout(String group) {
    static final Path SETTINGS = Path.of("/etc/ha-arbiter");
    static final Path UNITS = Path.of("/etc/systemd/system");
    static final String PROGRAM = "/usr/lib/ha-arbiter/agent/bin/ha-agent";

    AgentLayout {
        if (!NameSyntax.NAME.matcher(group).matches()) {
            throw new IllegalArgumentException(
                    "the group must be " + NameSyntax.NAME_EXPECTED + ", got '" + group + "'");
        }
    }

    /** The agents whose join has at least begun. */
    static List<AgentLayout> joined() throws IOException {
        if (!Files.isDirectory(SETTINGS.resolve("joined"))) {
            return List.of();
        }
        try (Stream<Path> directories = Files.list(SETTINGS.resolve("joined"))) {
            return directories
                    .sorted()
                    .filter(directory -> Files.exists(directory.resolve("server.yaml")))
                    .map(directory -> new AgentLayout(String.valueOf(directory.getFileName())))
                    .toList();
        }
    }

    Path settings() {
        return SETTINGS.resolve("agent-" + group + ".yaml");
    }

    /** Only root can create or replace files here. */
    Path directory() {
        return SETTINGS.resolve("joined").resolve(group);
    }

    Path serverFile() {
        return directory().resolve("server.yaml");
    }

    /** See {@link SettingsOverrides#replaced}. */
    Path replacedSettings() {
        return directory().resolve("replaced-settings.yaml");
    }

    /** Holds {@code reload} or {@code restart} while the agent has yet to apply a join's changes. */
    Path pendingAction() {
        return directory().resolve("pending-action");
    }

    Path agentCredentials() {
        return directory().resolve("agent-credentials.yaml");
    }

    Path stateDirectory() {
        return Path.of("/var/lib/ha-arbiter/agent-" + group);
    }

    Path tlsDirectory() {
        return stateDirectory().resolve("tls");
    }

    String unit() {
        return "ha-agent@" + group + ".service";
    }

    Path dropIn() {
        return UNITS.resolve(unit() + ".d/10-join.conf");
    }

    Path virtualIpDropIn() {
        return dropIn().resolveSibling("20-virtual-ip.conf");
    }

    String beforeStopUnit() {
        return "ha-before-stop-" + group + ".service";
    }

    String helperSocketUnit() {
        return "ha-helper-" + group + ".socket";
    }

    Path helperServiceFile() {
        return UNITS.resolve("ha-helper-" + group + "@.service");
    }

    Path helperSocket() {
        return Path.of("/run/ha-helper-" + group + ".sock");
    }

    /** The command line of {@link RootHelper#request}. */
    String helperCommand(String verb) {
        return PROGRAM + " helper " + group + " " + verb;
    }
}
