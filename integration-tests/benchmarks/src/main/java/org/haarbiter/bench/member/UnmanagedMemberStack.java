package org.haarbiter.bench.member;

import java.io.Closeable;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SentinelProcess;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;

/** MySQL, Redis and a Sentinel for the member service, without an arbiter. Not thread-safe. */
public final class UnmanagedMemberStack implements AutoCloseable {
    public static final HostPort PRIMARY = new HostPort("127.0.214.1", 21_900);
    public static final HostPort REPLICA = new HostPort("127.0.214.2", 21_900);
    public static final HostPort REDIS = new HostPort("127.0.214.1", 21_910);
    public static final HostPort SERVICE = new HostPort("127.0.214.1", 21_980);

    /** The settings that enable the cache. */
    public static final String CACHE = """
            site: north
            caches: {north: {sentinels: ["127.0.214.1:21920"], group: cache, credentials-file: login.yaml}}
            """;

    private static final Duration TIMEOUT = Duration.ofMinutes(4);

    private final Path workDir;
    private final Deque<Closeable> resources = new ArrayDeque<>();

    /** Starts nothing yet. */
    public UnmanagedMemberStack(Path workDir) throws IOException {
        this.workDir = workDir;
        WorkDirectories.writeSecret(workDir.resolve("login.yaml"), "user: member\npassword: member-test\n");
    }

    /** Starts a primary at the first address, and its replicas at the others. */
    public List<SqlServer> startMysql(HostPort... addresses) throws IOException, SQLException {
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.mysql(workDir, List.of(addresses));
        resources.push(group::close);
        group.enableWritesManually();
        group.primary()
                .executeAsRoot(
                        "CREATE USER 'member'@'%' IDENTIFIED BY 'member-test'",
                        "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
        return group.servers();
    }

    /** Starts Redis, and a Sentinel that announces it at this address: {@link #REDIS} or a proxy for it. */
    public RedisServer startRedis(HostPort announced) throws IOException {
        RedisServer redis = new RedisServer(ServerSpec.of("redis", REDIS, 1, workDir)
                .withSettings(List.of("user member on >member-test ~* +@all -@dangerous")));
        resources.push(redis::close);
        redis.start();
        redis.awaitReady(TIMEOUT);
        redis.enableWritesManually();
        SentinelProcess sentinel = new SentinelProcess(
                "sentinel",
                new HostPort(REDIS.host(), 21_920),
                Host.local(),
                workDir,
                List.of(SentinelProcess.MonitoredGroup.of("cache", announced, 60_000)),
                List.of());
        resources.push(sentinel::close);
        sentinel.start();
        sentinel.awaitReady(TIMEOUT);
        return redis;
    }

    /** Writes these settings, with the listen address and the login, and returns the file. */
    public Path configure(String yaml) throws IOException {
        return Files.writeString(
                workDir.resolve("member.yaml"), "listen: \"" + SERVICE + "\"\ncredentials-file: login.yaml\n" + yaml);
    }

    /** Runs a command of a {@code member} launcher with the current settings, and returns the exited process. */
    public ChildProcess run(String launcher, String command) throws IOException {
        ChildProcess process = start(launcher, command);
        process.awaitExit(TIMEOUT);
        return process;
    }

    /** Starts the service with the current settings, and waits until it listens at {@link #SERVICE}. */
    public ChildProcess serve(String launcher) throws IOException {
        ChildProcess service = start(launcher, "serve");
        Polling.await("the service listens", TIMEOUT)
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(() -> {
                    if (!service.isAlive()) {
                        throw new IllegalStateException("the service exited: " + service.logTail());
                    }
                    new Socket(SERVICE.host(), SERVICE.port()).close();
                    return true;
                });
        return service;
    }

    private ChildProcess start(String launcher, String command) throws IOException {
        ChildProcess process = new ChildProcess(
                "member-" + command,
                Host.local(),
                List.of(launcher, "--config", workDir.resolve("member.yaml").toString(), command),
                workDir.resolve("member-" + command + ".log"));
        resources.push(process::close);
        process.start();
        return process;
    }

    @Override
    public void close() throws IOException {
        while (!resources.isEmpty()) {
            resources.pop().close();
        }
    }
}
