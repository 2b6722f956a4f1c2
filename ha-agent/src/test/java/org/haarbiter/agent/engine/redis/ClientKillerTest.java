package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ClientKillerTest {

    @Test
    void evictionSkipsAgentReplicasAndUnixSocket() {
        String clients = """
                id=3 addr=10.0.0.1:5 flags=N user=default
                id=4 addr=10.0.0.1:6 flags=N user=default
                id=5 addr=10.0.0.2:7 flags=N user=repl
                id=6 addr=/run/redis.sock:0 flags=U user=default
                id=7 addr=10.0.0.3:6 flags=b user=default""";

        assertThat(ClientKiller.killApplications(clients, "repl", List.of(3L), 4))
                .containsExactly(new String[] {"CLIENT", "KILL", "ID", "7"});
        assertThat(ClientKiller.killApplications(clients, "default", List.of(3L), 4))
                .extracting(args -> args[3])
                .containsExactly("5", "7");
    }

    @Test
    void killsByAccountAndKeepsAgentConnections() {
        String clients = """
                id=3 addr=10.0.0.1:5 name= user=ha_agent lib-name=
                id=4 addr=10.0.0.1:6 name= user=ha_agent lib-name=
                id=5 addr=10.0.0.1:7 name= user=ha_agent lib-name=
                id=6 addr=10.0.0.2:5 name= user=app lib-name=
                id=7 addr=10.0.0.2:6 name= user=app lib-name=
                id=8 addr=10.0.0.3:6 name= user=default""";

        List<String> kills = ClientKiller.killAll(clients, "ha_agent", List.of(3L), 4).stream()
                .map(args -> String.join(" ", args))
                .toList();

        assertThat(kills)
                .containsExactly(
                        "CLIENT KILL ID 5", "CLIENT KILL TYPE normal USER app", "CLIENT KILL TYPE normal USER default");
    }
}
