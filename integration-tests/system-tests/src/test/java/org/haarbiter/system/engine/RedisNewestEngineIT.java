package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.RedisServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The Redis contract on the latest Redis release. */
@Tag("engines")
@Tag("full-only")
class RedisNewestEngineIT extends RedisContract {
    @Override
    ServerBinaries.Program program() {
        return ServerBinaries.newestRedis();
    }

    @Override
    String addressPrefix() {
        return "127.0.216.";
    }

    /**
     * By default, a child process of the donor sends the snapshot over its own connection, independently of the donor.
     */
    @Test
    void rebuildSucceedsIfDonorChildFinishesAfterDonorDies() throws Exception {
        startDivergedGroup();
        EngineNode<RedisServer> oldPrimary = nodes.get(0);
        EngineNode<RedisServer> donor = nodes.get(1);
        donor.server.configSet("repl-rdb-channel", "yes");
        fill(donor.server);
        slowDownRebuild(oldPrimary, donor);
        // The donor's agent would also reset the child's connection if the donor took more than 15 ms to exit.
        donor.engine.close();
        AtomicBoolean killed = new AtomicBoolean();
        oldPrimary.engine.rebuild(
                donor.server.address(),
                (stage, done, total) -> {
                    if (done > 20_000_000 && killed.compareAndSet(false, true)) {
                        donor.server.kill9();
                    }
                },
                REBUILD_TIMEOUT);
        assertThat(killed).isTrue();
        Observation rebuilt = oldPrimary.probe();
        assertThat(rebuilt.hasValidData()).isTrue();
        assertThat(rebuilt.received()).isNotEmpty();
        assertThat(rows(oldPrimary)).contains(5L, 200L).doesNotContain(101L);
    }
}
