package org.haarbiter.system.containers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.testkit.cluster.ComposeStack.TIMEOUT;
import static org.haarbiter.testkit.cluster.ComposeStack.docker;

import java.io.IOException;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ContainerFailover.ContainerFault;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Redis with sidecar agents. A Redis primary needs no replica to acknowledge a write, so these tests also cover the
 * watchdog.
 */
@Tag("containers")
class RedisContainersIT extends SidecarContract {
    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("redis-containers");

    RedisContainersIT() {
        super(Engine.REDIS, RESOURCES);
    }

    @Order(1)
    @Test
    void imagesRunWithoutRootAndAreHealthy() throws IOException {
        for (String image : List.of("master", "agent", "cli")) {
            assertThat(docker("inspect", "--format", "{{.Config.User}}", System.getenv("HA_IMAGE_PREFIX") + image))
                    .isEqualTo("999:999");
        }
        for (String service : List.of("master-3", "redis-3-agent")) {
            awaitHealth(service, "healthy");
        }
        // The runtime has only some of the JDK's modules. This command needs those for TLS and certificates.
        assertThat(docker(
                        "run",
                        "--rm",
                        "--network",
                        stack().network(),
                        "--entrypoint",
                        "bash",
                        System.getenv("HA_IMAGE_PREFIX") + "master",
                        "-c",
                        """
                        set -e
                        if ha-healthcheck; then exit 1; fi
                        ha-master init --directory /tmp/master --address "$(hostname -i)"
                        ha-master --config /tmp/master/ha-master.yaml &
                        until ha-healthcheck; do [ $SECONDS -lt 120 ]; sleep 1; done
                        """))
                .contains("\"healthy\":true");
    }

    private void awaitHealth(String service, String status) {
        Polling.await(service + " is " + status, TIMEOUT)
                .until(() -> docker("inspect", "--format", "{{.State.Health.Status}}", stack().container(service))
                        .equals(status));
    }

    @Order(2)
    @Test
    void checkReportsAnAgentWhoseWatchdogIsPaused() throws IOException {
        String watchdog = stack().container(stack().awaitRecovered() + "-watchdog");
        awaitUnguarded(false);
        docker("pause", watchdog);
        try {
            awaitUnguarded(true);
        } finally {
            docker("unpause", watchdog);
        }
        awaitUnguarded(false);
    }

    private void awaitUnguarded(boolean expected) {
        Polling.await("hactl check reports an unguarded agent: " + expected, TIMEOUT)
                .until(() -> {
                    String output =
                            stack().tryCompose("run", "--rm", "hactl", "check").combined();
                    return output.contains("CANDIDATES") && output.contains("AGENT_NOT_GUARDED") == expected;
                });
    }

    @Order(20)
    @ParameterizedTest
    @EnumSource(names = {"KILL_AGENT", "PAUSE_AGENT", "KILL_WATCHDOG"})
    void hasOneWriterWhenASidecarFails(ContainerFault fault) throws IOException {
        failOver(fault);
    }

    @Order(30)
    @Test
    void membersComeBackAtEachOthersAddresses() throws IOException {
        String primary = stack().awaitRecovered();
        stack().compose("run", "--rm", "redis-cli", "set", "greeting", "hello");
        NavigableMap<HostPort, String> replicas = new TreeMap<>();
        for (String member : stack().members()) {
            if (!member.equals(primary)) {
                replicas.put(stack().address(member, stack().network()), member);
            }
        }
        for (String member : replicas.values()) {
            stack().compose("rm", "--stop", "--force", member, member + "-agent", member + "-watchdog");
            stack().compose("create", member + "-agent");
        }
        // Docker assigns the lowest free address.
        for (String member : replicas.descendingMap().values()) {
            for (String service : List.of(member + "-watchdog", member, member + "-agent")) {
                docker("start", stack().container(service));
            }
        }
        String moved = replicas.lastEntry().getValue();
        assertThat(stack().address(moved, stack().network())).isNotEqualTo(replicas.lastKey());

        stack().awaitRecovered();
        Polling.await("the switchover is accepted", TIMEOUT)
                .until(() -> stack().tryCompose("run", "--rm", "hactl", "promote", "redis", moved, "--reason", "test")
                                        .exitCode()
                                == 0
                        || stack().awaitRecovered().equals(moved));

        Polling.await("a client finds the primary by its DNS name", TIMEOUT)
                .until(() -> stack().tryCompose("run", "--rm", "redis-cli", "set", "greeting", "again", "get")
                        .out()
                        .contains("hello"));
    }

    @Order(40)
    @Test
    void checkReportsAnAgentThatNeverHadAWatchdog() throws IOException {
        awaitUnguarded(false);
        docker("exec", stack().container("redis-3-agent"), "rm", "/var/lib/ha-arbiter/agent/watchdog.sock");
        stack().compose("restart", "redis-3-agent");

        awaitUnguarded(true);
    }
}
