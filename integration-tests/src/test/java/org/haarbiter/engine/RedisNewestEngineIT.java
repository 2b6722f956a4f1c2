package org.haarbiter.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.lab.RedisServer;
import org.haarbiter.lab.Servers;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The Redis contract on the newest Redis there is. */
@Tag("servers")
@Tag("full-only")
class RedisNewestEngineIT extends RedisContract {
    @Override
    Servers.Program program() {
        return Servers.newestRedis();
    }

    @Override
    String addressPrefix() {
        return "127.0.216.";
    }

    /** By default a child of the donor sends the copy over a connection of its own, and doesn't need the donor. */
    @Test
    void aCopyThatTheDonorsChildFinishesAfterTheDonorsDeathCounts() throws Exception {
        partedGroup();
        Seat<RedisServer> old = seats.get(0);
        Seat<RedisServer> donor = seats.get(1);
        donor.server.configure("repl-rdb-channel", "yes");
        fill(donor.server);
        slowCopies(old, donor);
        // Its agent would reset the child's connection as well, where the donor takes more than 15 ms to end.
        donor.engine.close();
        AtomicBoolean killed = new AtomicBoolean();
        old.engine.rebuild(
                donor.server.address(),
                (stage, done, total) -> {
                    if (done > 20_000_000 && killed.compareAndSet(false, true)) {
                        donor.server.kill9();
                    }
                },
                REBUILD_LIMIT);
        assertThat(killed).isTrue();
        Observation copied = old.look();
        assertThat(copied.rebuilding()).isFalse();
        assertThat(copied.received()).isNotEmpty();
        assertThat(rows(old)).contains(5L, 200L).doesNotContain(101L);
    }
}
