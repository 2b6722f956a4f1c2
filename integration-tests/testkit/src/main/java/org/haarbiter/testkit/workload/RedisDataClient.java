package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.HistoryChecker.Writer;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.ClientSetInfoConfig;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.ZRangeParams;

/**
 * A client that adds IDs to the sorted set {@code app:writes}, using each ID as its score.
 *
 * @param replicas the number of replica acknowledgements that a write waits for with WAIT; 0 for none
 * @param waitMillis the WAIT timeout
 */
record RedisDataClient(int replicas, int waitMillis, ClientBehavior behavior) implements DataClient {

    private static final String KEY = REDIS_KEY;

    /**
     * Returns a short retry delay, because rejecting a write is cheap for Redis. The measured time to find a writable
     * server is 28 ms, against 31 ms with a 5 ms delay.
     */
    @Override
    public int retryMillis() {
        return Math.max(2, behavior.minRetryMillis());
    }

    @Override
    public DataClient with(ClientBehavior newBehavior) {
        return new RedisDataClient(replicas, waitMillis, newBehavior);
    }

    @Override
    public Session connect(HostPort server, int connectTimeoutMillis, int socketTimeoutMillis) throws Failure {
        if (replicas > 0 && waitMillis >= socketTimeoutMillis) {
            throw new IllegalArgumentException("WAIT " + replicas + " " + waitMillis
                    + " (must be shorter than the response timeout, " + socketTimeoutMillis + " ms)");
        }
        Socket socket = new Socket();
        try {
            socket.setTcpNoDelay(true);
            socket.connect(new InetSocketAddress(server.host(), server.port()), connectTimeoutMillis);
            socket.setSoTimeout(socketTimeoutMillis);
            // Supply the socket to Jedis, so that another thread can close it to abort a blocked call.
            return new RedisSession(
                    socket,
                    new Jedis(
                            () -> socket,
                            DefaultJedisClientConfig.builder()
                                    .user(TestAccount.APPLICATION.user())
                                    .password(TestAccount.APPLICATION.password())
                                    .autoNegotiateProtocol(false)
                                    .clientSetInfoConfig(ClientSetInfoConfig.DISABLED)
                                    .socketTimeoutMillis(socketTimeoutMillis)
                                    .build()));
        } catch (IOException | JedisException e) {
            close(socket, e);
            throw connectionFailure(e);
        }
    }

    private static void close(Socket socket, Exception reason) {
        try {
            socket.close();
        } catch (IOException e) {
            reason.addSuppressed(e);
        }
    }

    @Override
    public Set<Long> storedIds(DatabaseServer server, long firstId) throws IOException {
        if (!(server instanceof RedisServer redis)) {
            throw new IllegalArgumentException(server.name() + " isn't a Redis server: its keys can't be read");
        }
        Set<Long> ids = new HashSet<>();
        try (Jedis root = redis.connect(TestAccount.ROOT)) {
            for (String number :
                    root.zrange(KEY, ZRangeParams.zrangeByScoreParams((double) firstId, Double.POSITIVE_INFINITY))) {
                ids.add(Long.parseLong(number));
            }
            return ids;
        } catch (JedisException e) {
            throw new IOException("can't read the keys of " + server.name() + ": " + e.getMessage(), e);
        }
    }

    @Override
    public String summary(DatabaseServer server) throws IOException {
        Set<Long> ids = storedIds(server, 0);
        return ids.size() + " numbers, sum " + ids.stream().reduce(0L, (a, b) -> a ^ b);
    }

    private static Failure connectionFailure(Exception e) {
        return new Failure(Kind.BROKEN, firstLine(e), e);
    }

    private static String firstLine(Exception e) {
        String message = e.getMessage();
        return message == null ? e.toString() : message.lines().findFirst().orElse("");
    }

    private final class RedisSession implements Session {
        private final Socket socket;
        private final Jedis jedis;

        private RedisSession(Socket socket, Jedis jedis) {
            this.socket = socket;
            this.jedis = jedis;
        }

        @Override
        public void write(long id) throws Failure {
            try {
                SharedCounter counter = behavior.counter();
                if (counter == null) {
                    jedis.zadd(KEY, (double) id, Long.toString(id));
                } else {
                    writeAndIncrement(id, counter);
                }
            } catch (JedisDataException e) {
                // READONLY, NOREPLICAS, LOADING, MASTERDOWN and similar errors: nothing was written.
                throw new Failure(Kind.REJECTED, firstLine(e), e);
            } catch (JedisException e) {
                throw connectionFailure(e);
            }
            if (replicas > 0) {
                awaitReplicas();
            }
        }

        private void writeAndIncrement(long id, SharedCounter counter) {
            try (AbstractTransaction transaction = jedis.multi()) {
                transaction.zadd(KEY, (double) id, Long.toString(id));
                Response<Long> value = counter.increment(transaction, id);
                transaction.exec();
                counter.recordAcknowledged(id, value.get());
            }
        }

        @Override
        public List<Long> latestIds(List<Writer> writers) throws Failure {
            try (AbstractTransaction transaction = jedis.multi()) {
                for (Writer writer : writers) {
                    transaction.zrange(
                            KEY,
                            ZRangeParams.zrangeByScoreParams(writer.end() - 1.0, (double) writer.first())
                                    .rev()
                                    .limit(0, 1));
                }
                List<Long> latestIds = new ArrayList<>();
                for (Object found : transaction.exec()) {
                    if (found instanceof JedisDataException error) {
                        throw error;
                    }
                    List<?> ids = (List<?>) found;
                    latestIds.add(ids.isEmpty() ? 0 : Long.parseLong(String.valueOf(ids.get(0))));
                }
                return latestIds;
            } catch (JedisDataException e) {
                throw new Failure(Kind.REJECTED, firstLine(e), e);
            } catch (JedisException e) {
                throw connectionFailure(e);
            }
        }

        private void awaitReplicas() throws Failure {
            long acks;
            try {
                acks = jedis.waitReplicas(replicas, waitMillis);
            } catch (JedisDataException e) {
                // For example UNBLOCKED, if the server was fenced during WAIT. The write was applied locally but may
                // not have been replicated.
                throw new Failure(Kind.UNKNOWN, "WAIT: " + firstLine(e), e);
            } catch (JedisException e) {
                throw connectionFailure(e);
            }
            if (acks < replicas) {
                throw new Failure(
                        Kind.UNKNOWN,
                        "WAIT " + replicas + " " + waitMillis + ": only " + acks + " replicas acknowledged");
            }
        }

        @Override
        public String serverHost() throws Failure {
            try {
                return String.join("", jedis.configGet("replica-announce-ip").values());
            } catch (JedisException e) {
                throw connectionFailure(e);
            }
        }

        @Override
        public void sendInvalidRequest() throws Failure {
            try {
                jedis.sendCommand(Protocol.Command.ZADD, KEY);
            } catch (JedisDataException e) {
                throw new Failure(Kind.REJECTED, firstLine(e), e);
            } catch (JedisException e) {
                throw connectionFailure(e);
            }
        }

        @Override
        public boolean ping() throws Failure {
            try {
                return "PONG".equals(jedis.ping());
            } catch (JedisConnectionException e) {
                throw connectionFailure(e);
            } catch (JedisException e) {
                throw new Failure(Kind.REJECTED, firstLine(e), e);
            }
        }

        @Override
        public void abort() throws Failure {
            try {
                socket.close();
            } catch (IOException e) {
                throw connectionFailure(e);
            }
        }
    }
}
