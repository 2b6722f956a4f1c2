package org.haarbiter.agent.join;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.settings.SettingsReader;

/**
 * What a join has found. Only root can write its file, so the root helper can trust it.
 *
 * @param unit the server's systemd service
 * @param user the server's operating system user
 * @param dataDirectory the server's data directory, checked to be safe within a unit file
 * @param configTarget see {@link ServerSetup#configTarget}
 */
record JoinedServer(
        String engine,
        int port,
        String unit,
        String user,
        String accountPrefix,
        String dataDirectory,
        List<String> configTarget) {

    static JoinedServer read(AgentLayout layout) {
        return read(layout.serverFile());
    }

    static JoinedServer read(Path file) {
        return SettingsReader.file(file)
                .read(root -> new JoinedServer(
                        root.string("engine"),
                        root.intAt("port", 1, 65_535),
                        root.string("unit"),
                        root.string("user"),
                        root.string("account-prefix"),
                        root.string("data-directory"),
                        root.string("config-target").lines().toList()));
    }

    Map<String, Object> toSettings() {
        return new TreeMap<>(Map.of(
                "engine",
                engine,
                "port",
                port,
                "unit",
                unit,
                "user",
                user,
                "account-prefix",
                accountPrefix,
                "data-directory",
                dataDirectory,
                "config-target",
                String.join("\n", configTarget)));
    }

    String agentUser() {
        return accountPrefix + "_agent";
    }

    String replicationUser() {
        return accountPrefix + "_repl";
    }
}
