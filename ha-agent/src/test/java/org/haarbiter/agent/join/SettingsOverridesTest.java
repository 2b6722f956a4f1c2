package org.haarbiter.agent.join;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import org.junit.jupiter.api.Test;

class SettingsOverridesTest {
    /** As before a first join, none of the files exists. */
    private final SettingsOverrides joined = SettingsOverrides.of("""
            group: orders
            member: db-1
            site: north
            address: 127.0.0.1:3306
            agent-address: 127.0.0.1:7401
            health: 127.0.0.1:9201
            metrics: 127.0.0.1:9101
            masters: [127.0.0.1:7201]
            state-directory: /nonexistent/agent
            engine: mariadb
            server:
              socket: /nonexistent/mysqld.sock
              backup-port: 7404
              manage-events: true
              replication-tls: automatic
              data-directory: /nonexistent/mysql
              credentials-file: /nonexistent/credentials.yaml
              managed-replication-user: ha_repl
            timing: {}
            tls: {directory: /nonexistent/tls}
            """);

    private SettingsOverrides set(String... assignments) {
        return joined.withAssignments(List.of(assignments));
    }

    @Test
    void repeatedOptionsChangeNothingAndPruningRestoresTheOriginals() {
        List<String> assignments =
                List.of("electable=false", "metrics=", "server.manage-events=false", "log={level: debug}");
        SettingsOverrides changed = joined.withAssignments(assignments);

        assertThat(joined.settings().changesTo(changed.settings()))
                .containsOnlyKeys("electable", "metrics", "server.manage-events", "log.level");
        assertThat(changed.withAssignments(assignments)).isEqualTo(changed);
        assertThat(changed.pruned().withAssignments(assignments)).isEqualTo(changed);
        assertThat(changed.withAssignments(List.of("metrics=127.0.0.1:1")).pruned())
                .isEqualTo(joined);
    }

    @Test
    void relocationMovesOnlyWhatFollowedTheHostAndTheOffset() {
        SettingsOverrides moved = set("metrics=0.0.0.0:9500").relocated("127.0.0.2", 10);

        assertThat(moved.get("address")).isEqualTo("127.0.0.2:3306");
        assertThat(moved.listeners())
                .map(Object::toString)
                .containsExactly("127.0.0.2:7411", "127.0.0.2:9211", "0.0.0.0:9500", "127.0.0.2:7414");
        assertThat(moved.pruned().get("metrics")).isEqualTo("127.0.0.2:9111");
    }

    @Test
    void rejectsWhatAnAgentCouldNotStartWith() throws Exception {
        AgentJoin.requireValid(joined, set("electable=false"), true);
        assertThatThrownBy(() -> set("member=other")).hasMessageContaining("--set: member");
        assertThatThrownBy(() -> set("tls=")).hasMessageContaining("--set: tls.directory");
        assertThatThrownBy(() -> set("electable")).hasMessageContaining("must be KEY=VALUE");
        for (String assignment :
                List.of("electible=false", "electable=maybe", "server.socket=", "virtual-ips=[203.0.113.7]")) {
            assertThatThrownBy(() -> AgentJoin.requireValid(joined, set(assignment), true))
                    .hasMessageStartingWith(assignment.substring(0, assignment.indexOf('=')));
        }
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            assertThatThrownBy(() ->
                            AgentJoin.requireValid(joined, set("metrics=127.0.0.1:" + taken.getLocalPort()), true))
                    .hasMessageContaining("cannot listen");
        }
    }
}
