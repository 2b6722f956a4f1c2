package org.haarbiter.agent.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.agent.formats.StateSample;
import org.haarbiter.agent.formats.StateSample.Growth;
import org.haarbiter.common.settings.Credentials;

/** The files that {@code ha-agent join} keeps for a later join, the root helper and {@code ha-agent leave}. */
public final class JoinStateSamples {

    private static final AgentLayout LAYOUT = new AgentLayout("shop");
    private static final JoinedServer SERVER = new JoinedServer(
            "mysql", 3306, "mysql.service", "mysql", "ha", "/var/lib/mysql", List.of("/etc/mysql/my.cnf", "mysqld"));
    private static final Credentials AGENT = new Credentials("ha_agent", "example");
    private static final Map<String, String> REPLACED = Map.of("log.level", "", "server.backup-port", "7404");

    private interface FileParser {
        Object parse(Path file) throws IOException;
    }

    private JoinStateSamples() {}

    public static List<StateSample> all() {
        return List.of(
                sample(
                        LAYOUT.serverFile(),
                        "",
                        AgentJoin.HEADER + AgentJoin.yaml(SERVER.toSettings()),
                        JoinedServer::read,
                        SERVER),
                sample(LAYOUT.agentCredentials(), "", AgentJoin.yaml(AGENT), Credentials::read, AGENT),
                sample(
                        LAYOUT.replacedSettings(),
                        "",
                        AgentJoin.HEADER + AgentJoin.yaml(new TreeMap<>(REPLACED)),
                        AgentUpdate::readReplaced,
                        REPLACED),
                sample(LAYOUT.pendingAction(), "@reload", AgentUpdate.RELOAD, Files::readString, AgentUpdate.RELOAD),
                sample(
                        LAYOUT.pendingAction(),
                        "@restart",
                        AgentUpdate.RESTART,
                        Files::readString,
                        AgentUpdate.RESTART));
    }

    private static StateSample sample(Path file, String variant, String text, FileParser parser, Object expected) {
        String name = String.valueOf(file.getFileName());
        return new StateSample(
                name + variant,
                Growth.NONE,
                directory -> Files.writeString(directory.resolve(name), text),
                directory -> assertThat(parser.parse(directory.resolve(name))).isEqualTo(expected));
    }
}
