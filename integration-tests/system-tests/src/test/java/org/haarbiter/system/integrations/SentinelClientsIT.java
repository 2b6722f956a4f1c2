package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.exceptions.JedisException;

/** Unmodified Redis Sentinel clients find the primary through the masters, and follow a failover and a switchover. */
@Tag("routing")
class SentinelClientsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final long PAUSE_MILLIS = 5;
    private static final int MEMBERS = 3;

    /** An application that writes continuously. */
    private static final class Application implements AutoCloseable {
        private final String name;
        private final SentinelClient client;
        private final Thread thread;
        private volatile boolean stopped;
        private volatile long lastWriteNanos;
        private volatile long maxGapNanos;
        private volatile String lastError = "";

        Application(String name, SentinelClient client) {
            this.name = name;
            this.client = client;
            this.thread = new Thread(this::write, name);
            thread.setDaemon(true);
            thread.start();
        }

        private void write() {
            while (!stopped) {
                try {
                    client.write("by:" + name);
                    long now = System.nanoTime();
                    if (lastWriteNanos != 0) {
                        maxGapNanos = Math.max(maxGapNanos, now - lastWriteNanos);
                    }
                    lastWriteNanos = now;
                    TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
                } catch (InterruptedException e) {
                    return;
                } catch (Exception e) {
                    lastError = e.toString();
                }
            }
        }

        void awaitWriteAfter(long nanos) throws InterruptedException {
            Polling.await(name + " writes again", TIMEOUT)
                    .pollInterval(Duration.ofMillis(2))
                    .untilAsserted(() -> assertThat(lastWriteNanos - nanos)
                            .as("last error: %s", lastError)
                            .isPositive());
        }

        /** The longest gap between writes since the previous call, in milliseconds. */
        double takeMaxGapMillis() {
            double maxGapMillis = maxGapNanos / 1e6;
            maxGapNanos = 0;
            return maxGapMillis;
        }

        @Override
        public void close() throws IOException {
            stopped = true;
            thread.interrupt();
            client.close();
        }
    }

    /** Subscribes to every master and records its switch notifications with their times. */
    private static final class SwitchSubscribers implements AutoCloseable {
        private record Notification(HostPort master, String message, long timestampMillis) {}

        private final Queue<Notification> notifications = new ConcurrentLinkedQueue<>();
        private final List<Jedis> connections = new ArrayList<>();
        private final CountDownLatch subscribed;

        SwitchSubscribers(List<HostPort> masters) {
            subscribed = new CountDownLatch(masters.size());
            for (HostPort master : masters) {
                Jedis connection = new Jedis(
                        new HostAndPort(master.host(), master.port()),
                        DefaultJedisClientConfig.builder()
                                .socketTimeoutMillis(0)
                                .build());
                connections.add(connection);
                Thread thread = new Thread(() -> listen(master, connection), "listener-" + master);
                thread.setDaemon(true);
                thread.start();
            }
        }

        private void listen(HostPort master, Jedis connection) {
            try {
                connection.subscribe(
                        new JedisPubSub() {
                            @Override
                            public void onSubscribe(String channel, int subscriptions) {
                                subscribed.countDown();
                            }

                            @Override
                            public void onMessage(String channel, String message) {
                                notifications.add(new Notification(master, message, System.currentTimeMillis()));
                            }
                        },
                        "+switch-master");
            } catch (JedisException e) {
                // Subscriptions normally end this way. One that ends early shows up as a missing notification.
                subscribed.countDown();
            }
        }

        void awaitSubscribed() throws InterruptedException {
            assertThat(subscribed.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
        }

        /**
         * Waits until every master has announced this switch, and prints the delay since the leader proposed its
         * completion.
         */
        void awaitNotified(TestCluster cluster, SwitchView switchView) throws InterruptedException {
            DatabaseServer from = cluster.database(switchView.from());
            DatabaseServer to = cluster.database(switchView.to());
            long completedMillis = switchView.events().stream()
                    .filter(event -> event.kind().equals("switch-completed"))
                    .mapToLong(EventView::timestampMillis)
                    .findFirst()
                    .orElseThrow();
            String message = TestCluster.GROUP + " " + from.address().host() + " "
                    + from.address().port() + " " + to.address().host() + " "
                    + to.address().port();
            Polling.await("every master publishes '" + message + "'", TIMEOUT)
                    .pollInterval(Duration.ofMillis(2))
                    .untilAsserted(() -> assertThat(notificationsWith(message))
                            .as("among %s", notifications)
                            .hasSizeGreaterThanOrEqualTo(connections.size()));
            System.out.printf(
                    Locale.ROOT,
                    "'%s' arrived %s ms after the leader proposed switch-completed%n",
                    message,
                    notificationsWith(message).stream()
                            .map(n -> Long.toString(n.timestampMillis() - completedMillis))
                            .collect(Collectors.joining(", ")));
        }

        private List<Notification> notificationsWith(String message) {
            return notifications.stream()
                    .filter(n -> n.message().equals(message))
                    .toList();
        }

        @Override
        public void close() {
            connections.forEach(Jedis::close);
        }
    }

    /** The latest switch away from this server. A busy machine can cause another one after it. */
    private static SwitchView switchFrom(TestCluster cluster, DatabaseServer oldPrimary) {
        return cluster.api().switches(TestCluster.GROUP).stream()
                .filter(view ->
                        view.from().equals(oldPrimary.name()) && view.outcome().equals("completed"))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void clientsFollowFailoverAndSwitchover() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-sentinel-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        Map<String, SentinelClient.Factory> factories = new LinkedHashMap<>();
        factories.put("jedis", SentinelClient::jedis);
        factories.put("lettuce", SentinelClient::lettuce);
        factories.put("redisson", SentinelClient::redisson);
        factories.put("ioredis", ScriptedSentinelClient::ioredis);
        factories.put("redis-py", ScriptedSentinelClient::redisPy);
        Map<String, Application> applications = new LinkedHashMap<>();
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.REDIS, workDir, false)
                .withMembers(MEMBERS)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE))) {
            cluster.recover(TIMEOUT);
            try (SwitchSubscribers subscribers =
                    new SwitchSubscribers(cluster.masters().sentinelAddresses())) {
                subscribers.awaitSubscribed();
                for (Map.Entry<String, SentinelClient.Factory> entry : factories.entrySet()) {
                    // These libraries start slowly, and some require every server to be up.
                    cluster.recover(TIMEOUT);
                    applications.put(
                            entry.getKey(),
                            new Application(
                                    entry.getKey(),
                                    entry.getValue()
                                            .openWithRetries(
                                                    cluster.masters().sentinelAddresses(), TestCluster.GROUP)));
                }
                awaitAll(applications, System.nanoTime());
                applications.values().forEach(Application::takeMaxGapMillis);

                // Read the primary only now, because starting all the clients can cause a failover.
                DatabaseServer first = cluster.awaitPrimary(TIMEOUT);
                long epochBefore = cluster.api()
                        .await(TestCluster.GROUP, "exists", TIMEOUT, group -> true)
                        .epoch();
                first.kill9();
                cluster.api()
                        .await(
                                TestCluster.GROUP,
                                "has failed over",
                                TIMEOUT,
                                group -> group.phase().equals("steady") && group.epoch() > epochBefore);
                subscribers.awaitNotified(cluster, switchFrom(cluster, first));
                awaitAll(applications, System.nanoTime());
                printGaps("failover", applications);

                first.restart();
                cluster.recover(TIMEOUT);
                applications.values().forEach(Application::takeMaxGapMillis);
                DatabaseServer second = cluster.awaitPrimary(TIMEOUT);
                cluster.switchOver(first.name(), "the switchover");
                cluster.recover(TIMEOUT);
                SwitchView switchover = switchFrom(cluster, second);
                assertThat(switchover.to()).isEqualTo(first.name());
                subscribers.awaitNotified(cluster, switchover);
                awaitAll(applications, System.nanoTime());
                printGaps("switchover", applications);
            } finally {
                for (Application application : applications.values()) {
                    application.close();
                }
            }
        }
        WorkDirectories.delete(workDir);
    }

    private static void awaitAll(Map<String, Application> applications, long nanos) throws InterruptedException {
        for (Application application : applications.values()) {
            application.awaitWriteAfter(nanos);
        }
    }

    private static void printGaps(String description, Map<String, Application> applications) {
        applications.forEach((name, application) -> System.out.printf(
                Locale.ROOT,
                "%s: %s had a write outage of %.0f ms%n",
                description,
                name,
                application.takeMaxGapMillis()));
    }
}
