package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.admin.GroupView;
import org.haarbiter.lab.DatabaseServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One process, under the unit of conf/systemd, is the agent of several real servers. */
@Tag("servers")
class SharedAgentIT {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final int MEMBERS = Arena.NEIGHBOURS_MEMBERS;

    @Test
    void serversComeHangAndGoWithoutDisturbingEachOther() throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-shared-");
        System.out.println("evidence is kept in " + work + " if this fails");
        Path directory = work.resolve("agent-host.d");
        Path log = work.resolve("systemd").resolve("log");
        try (Arena arena = Arena.open(
                        new ArenaPlan(ArenaPlan.Engine.REDIS, 2, work, false, 1, "normal", "available", ""));
                PlayedSystemd systemd =
                        new PlayedSystemd("host", work.resolve("agent-host.yaml"), work.resolve("systemd"))) {
            List<? extends DatabaseServer> a = share(arena, "a", 1, directory);
            List<? extends DatabaseServer> b = share(arena, "b", 2, directory);
            Files.writeString(directory.resolve("broken.yaml"), "group: [");
            Files.copy(directory.resolve("a-1.yaml"), directory.resolve("twin.yaml"));
            Ended checked = Ended.of(
                    new ProcessBuilder(Arena.launcher("ha-agent"), "--config", directory.toString(), "--check"));
            assertThat(checked.code()).isEqualTo(2);
            assertThat(checked.said())
                    .contains("b-3.yaml: no mistakes", "broken.yaml", "twin.yaml: address: ", "is a-1.yaml's already");

            systemd.start();
            arena.api().awaitWhole("a", MEMBERS, LIMIT);
            arena.api().awaitWhole("b", MEMBERS, LIMIT);
            assertThat(log)
                    .content()
                    .contains("broken.yaml isn't taken, and no agent is started for it", "[a-1] agent of member a-1");

            Files.delete(directory.resolve("broken.yaml"));
            Files.delete(directory.resolve("twin.yaml"));
            share(arena, "c", 3, directory);
            // Its port for peers is another's, so the new settings can't be started.
            String good = Files.readString(directory.resolve("a-2.yaml"));
            Files.writeString(
                    directory.resolve("a-2.yaml"),
                    good.replaceFirst(
                            "agent-address: .*", "agent-address: \"" + a.get(1).address() + "\""));
            systemd.reload();
            arena.api().awaitWhole("c", MEMBERS, LIMIT);
            awaitLogged(log, "[a-2] the agent goes back to the settings that it had before");
            Files.writeString(directory.resolve("a-2.yaml"), good);
            arena.api().awaitWhole("a", MEMBERS, LIMIT);
            assertThat(Files.readString(log).lines().filter(line -> line.contains("agent of member a-1 of")))
                    .as("starts of an unchanged agent")
                    .hasSize(1);

            a.get(0).freeze();
            b.get(0).kill9();
            for (String group : List.of("b", "a")) {
                arena.api()
                        .await(
                                group,
                                "has another primary",
                                LIMIT,
                                g -> g.phase().equals("steady") && !g.primary().equals(group + "-1"));
            }
            assertThat(arena.api().group("c")).extracting(GroupView::epoch).isEqualTo(1L);

            Files.delete(directory.resolve("c-3.yaml"));
            systemd.reload();
            arena.api()
                    .await(
                            "c",
                            "misses c-3",
                            LIMIT,
                            g -> g.members().get(2).state().equals("silent"));

            systemd.freeze();
            // Two of its servers are gone, and of those it can't be sure.
            systemd.await("hook watchdog 1");
            assertThat(Files.readString(log).lines().filter(line -> line.contains("] the server is fenced, after")))
                    .as("primaries that the hook fenced")
                    .hasSizeGreaterThanOrEqualTo(3);
            systemd.await("ready");
            arena.api()
                    .await(
                            "c",
                            "takes writes",
                            LIMIT,
                            g -> g.members().stream()
                                    .anyMatch(m -> m.writes().openEpoch() == g.epoch() && m.healthy()));
            systemd.stop();
        }
        Arena.deleteWorkDirectory(work);
    }

    private static List<? extends DatabaseServer> share(Arena arena, String group, int number, Path directory)
            throws IOException {
        List<? extends DatabaseServer> servers =
                arena.prepareNeighbour(group, number, ArenaPlan.Engine.REDIS).servers();
        for (DatabaseServer server : servers) {
            arena.shareAgent(server.name(), directory);
        }
        return servers;
    }

    private static void awaitLogged(Path log, String words) throws IOException, InterruptedException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!Files.readString(log).contains(words) && System.nanoTime() - end < 0) {
            TimeUnit.MILLISECONDS.sleep(20);
        }
        assertThat(log).content().contains(words);
    }
}
