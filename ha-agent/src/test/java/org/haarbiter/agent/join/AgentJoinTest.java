package org.haarbiter.agent.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class AgentJoinTest {
    @Test
    void virtualIpDropInIsTheSample() throws Exception {
        assertThat(Files.readString(Path.of("../conf/agent/ha-agent-virtual-ip.conf"))
                        .replaceAll("(?m)^#.*\n", ""))
                .isEqualTo(AgentJoin.VIRTUAL_IP_DROP_IN);
    }

    @Test
    void documentationShowsTheUnitThatJoinWrites() {
        assertThat(Path.of("../docs/how-to/patch-hosts.md"))
                .content()
                .contains(AgentJoin.beforeStopUnit(new AgentLayout("orders"), "mariadb.service", "mysql"));
    }
}
