package org.haarbiter.system.packaging;

import org.haarbiter.system.SharedResources;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Planned stops under Debian's unit and package, with its default persistence: snapshots, and no append-only file. */
@Tag("maintenance")
class RedisPlannedStopIT extends PlannedStopContract {
    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("planned-stop");

    private static final String ADMIN = "REDISCLI_AUTH=" + TutorialRedisClientMain.PASSWORD + " redis-cli ";

    RedisPlannedStopIT() {
        super(SHARED, "redis-server", "cache", "protect-redis.md", TutorialRedisClientMain.class);
    }

    @Override
    void startServers() throws Exception {
        hosts().onAll(n -> run(
                n, """
                set -e
                chown redis: %1$s
                mkdir /etc/systemd/system/redis-server.service.d
                printf '[Service]\\nReadWritePaths=%1$s\\n' >/etc/systemd/system/redis-server.service.d/disk.conf
                printf '%%s\\n' 'dir %1$s' 'bind 0.0.0.0' 'requirepass %2$s' 'masterauth %2$s' '%3$s' >>/etc/redis/redis.conf
                systemctl daemon-reload
                systemctl start redis-server
                """.formatted(disk(n), TutorialRedisClientMain.PASSWORD, n == 1 ? "" : "replicaof 10.0.1.21 6379")));
        hosts().await(1, "[ $(" + ADMIN + "INFO | grep -c state=online) = 2 ]");
    }

    @Override
    String listWrites() {
        return ADMIN + "SMEMBERS writes";
    }

    /** The server rejects writes from its next snapshot on. */
    @Override
    void onDiskFailed(int host) throws Exception {
        run(host, ADMIN + "BGSAVE");
    }

    @Test
    @Order(4)
    void packageUpgradeSwitchesOverFirst() throws Exception {
        reinstall("redis-server");
    }
}
