package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.tls.CertificateValidity;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Connection;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

/** One connection to the server. Commands are pipelined, and replies arrive in order. Not thread-safe. */
final class RedisConnection implements AutoCloseable {
    /** Aborts a Redis {@code FAILOVER} started by another client. */
    static final String[] FAILOVER_ABORT = {"FAILOVER", "ABORT"};

    /** Lists the clients that are neither replicas nor subscribers, one per line. */
    static final String[] CLIENT_LIST = {"CLIENT", "LIST", "TYPE", "normal"};

    /** How often a wait past its deadline rechecks the grace period, which may be withdrawn. */
    private static final long RECHECK_NANOS = 50_000_000;

    private final RedisConnections connections;
    private final ResumableSocket socket;
    private final JedisConnection jedis;
    private final List<Object> responses = new ArrayList<>();

    /** The commands that are awaiting a reply, oldest first. */
    private final ArrayDeque<String[]> outstanding = new ArrayDeque<>();

    private boolean ready;
    private long id = -1;

    /**
     * A Jedis connection that is opened only once. Jedis would otherwise reconnect automatically, without logging in.
     */
    private static final class JedisConnection extends Connection {
        JedisConnection(ResumableSocket socket) {
            super(oneShotFactory(socket));
        }

        private static redis.clients.jedis.JedisSocketFactory oneShotFactory(ResumableSocket socket) {
            AtomicBoolean used = new AtomicBoolean();
            return () -> {
                if (used.compareAndSet(false, true)) {
                    return socket;
                }
                throw new JedisConnectionException("the connection is closed");
            };
        }

        void flushOutput() {
            flush();
        }
    }

    RedisConnection(RedisConnections connections, ResumableSocket socket) {
        this.connections = connections;
        this.socket = socket;
        this.jedis = new JedisConnection(socket);
    }

    /** True once {@link #login} has succeeded. */
    boolean isReady() {
        return ready;
    }

    /** When the server's certificate is valid; null without TLS. */
    @Nullable
    CertificateValidity certificateValidity() throws RedisException {
        try {
            return socket.certificateValidity();
        } catch (IOException e) {
            throw RedisException.lost(ErrorText.of(e));
        }
    }

    /** The connection's client ID on the server. */
    long id() {
        return id;
    }

    boolean hasOutstanding() {
        return !outstanding.isEmpty();
    }

    /**
     * Logs in, or resumes a login that timed out earlier.
     *
     * @throws RedisException REJECTED if the server rejects the account; the connection is then unusable, since it
     *     would continue as the default user
     */
    void login(long deadlineNanos) throws RedisException {
        socket.setDeadline(deadlineNanos);
        try {
            socket.handshake();
        } catch (SocketTimeoutException e) {
            throw RedisException.noResponse("timed out waiting for the TLS handshake");
        } catch (IOException e) {
            throw connections.connectFailure(e);
        }
        if (!hasOutstanding()) {
            send(List.of(
                    new String[] {"AUTH", connections.user(), connections.password()}, new String[] {"CLIENT", "ID"}));
        }
        List<Object> replies;
        try {
            replies = await(deadlineNanos);
        } catch (RedisException e) {
            // A server at maxclients sends one error and closes the connection. That error is the cause.
            if (e.kind() == RedisException.Kind.CONNECTION_LOST && !responses.isEmpty()) {
                check(responses.get(0));
            }
            throw e;
        }
        check(replies.get(0));
        // A server that is busy with a script does not return the ID.
        if (replies.get(1) instanceof Long number) {
            id = number;
            connections.onOpened(id);
        }
        ready = true;
    }

    /** Sends commands without waiting for outstanding replies. */
    void send(List<String[]> commands) throws RedisException {
        try {
            for (String[] command : commands) {
                byte[][] arguments = new byte[command.length - 1][];
                for (int i = 1; i < command.length; i++) {
                    arguments[i - 1] = command[i].getBytes(StandardCharsets.UTF_8);
                }
                byte[] name = connections.commandName(command[0]).getBytes(StandardCharsets.UTF_8);
                jedis.sendCommand(() -> name, arguments);
            }
            jedis.flushOutput();
        } catch (JedisDataException e) {
            // The error that a server sends before it closes a rejected connection.
            throw RedisException.rejected(e);
        } catch (JedisConnectionException e) {
            throw connectionLost(e);
        }

        outstanding.addAll(commands);
    }

    /**
     * Waits for all outstanding replies. May be called again after a timeout.
     *
     * @return the replies in order; an error reply is a {@link JedisDataException}
     */
    List<Object> await(long deadlineNanos) throws RedisException {
        return await(deadlineNanos, GracePeriod.NONE);
    }

    private List<Object> await(long deadlineNanos, GracePeriod gracePeriod) throws RedisException {
        awaitReplies(deadlineNanos, gracePeriod);
        List<Object> replies = new ArrayList<>(responses);
        responses.clear();
        return replies;
    }

    /** Waits for the outstanding replies, and keeps them for {@link #await}. */
    void awaitReplies(long deadlineNanos, GracePeriod gracePeriod) throws RedisException {
        while (hasOutstanding()) {
            long extraNanos = Math.min(RECHECK_NANOS, gracePeriod.remainingNanos());
            socket.setDeadline(
                    extraNanos > 0 ? Math.max(deadlineNanos, System.nanoTime() + extraNanos) : deadlineNanos);
            try {
                if (!socket.awaitInput()) {
                    if (gracePeriod.remainingNanos() > 0) {
                        continue;
                    }
                    throw RedisException.noResponse("timed out waiting for a response");
                }
                responses.add(readReply());
            } catch (JedisConnectionException e) {
                throw connectionLost(e);
            } catch (IOException e) {
                throw RedisException.lost(ErrorText.of(e));
            } catch (IllegalArgumentException | IndexOutOfBoundsException | ClassCastException e) {
                // Jedis does not validate replies from a peer that is not Redis.
                throw RedisException.lost("cannot parse the server's response: " + ErrorText.of(e));
            }
            String[] command = outstanding.removeFirst();
            if (!(responses.getLast() instanceof JedisDataException)) {
                connections.changeLog().executed(command);
            }
        }
    }

    private Object readReply() {
        try {
            Object reply = jedis.getOne();
            return reply == null ? "" : reply;
        } catch (JedisDataException e) {
            return e;
        }
    }

    /**
     * Waits for outstanding replies, then sends commands and returns their replies, including errors. Aborts another
     * client's {@code FAILOVER} that blocks the commands, since it never ends if its target is unreachable.
     */
    List<Object> exchange(long deadlineNanos, List<String[]> commands) throws RedisException {
        return exchange(deadlineNanos, GracePeriod.NONE, commands);
    }

    /**
     * Like the two-argument overload, but waits past the deadline while grace time remains. A caller that retried
     * instead would discard each late response, and never see a slow server comply.
     */
    List<Object> exchange(long deadlineNanos, GracePeriod gracePeriod, List<String[]> commands) throws RedisException {
        if (hasOutstanding()) {
            await(deadlineNanos, gracePeriod);
        }
        send(commands);
        List<Object> replies = await(deadlineNanos, gracePeriod);
        if (replies.stream()
                .noneMatch(reply ->
                        reply instanceof JedisDataException && text(reply).contains("while failing over"))) {
            return replies;
        }
        send(List.<String[]>of(FAILOVER_ABORT));
        Object abortReply = await(deadlineNanos, gracePeriod).get(0);
        if (abortReply instanceof JedisDataException) {
            return replies;
        }
        send(commands);
        return await(deadlineNanos, gracePeriod);
    }

    /**
     * Sends commands and returns their replies, including errors. Unlike {@link #exchange}, never aborts a
     * {@code FAILOVER}.
     */
    List<Object> query(long deadlineNanos, List<String[]> commands) throws RedisException {
        if (hasOutstanding()) {
            await(deadlineNanos);
        }
        send(commands);
        return await(deadlineNanos);
    }

    /** Like {@link #exchange}, but throws the first error. */
    List<Object> run(long deadlineNanos, List<String[]> commands) throws RedisException {
        List<Object> replies = exchange(deadlineNanos, commands);
        for (Object reply : replies) {
            check(reply);
        }
        return replies;
    }

    /** Like {@link #query} for one command, but throws its error. */
    Object call(long deadlineNanos, String... command) throws RedisException {
        Object reply = query(deadlineNanos, List.<String[]>of(command)).get(0);
        check(reply);
        return reply;
    }

    /** The next message after a {@code SUBSCRIBE}; empty if none arrives in time. */
    String awaitMessage(long deadlineNanos) throws RedisException {
        if (!hasOutstanding()) {
            outstanding.add(new String[] {"SUBSCRIBE"});
        }
        try {
            return await(deadlineNanos).get(0) instanceof List<?> parts && parts.size() == 3 ? text(parts.get(2)) : "";
        } catch (RedisException e) {
            if (e.kind() == RedisException.Kind.NO_RESPONSE) {
                return "";
            }
            throw e;
        }
    }

    static void check(@Nullable Object response) throws RedisException {
        if (response instanceof JedisDataException error) {
            throw RedisException.rejected(error);
        }
    }

    /** The text of a reply, or the message of an error. */
    static String text(Object response) {
        if (response instanceof byte[] bytes) {
            return new String(bytes, StandardCharsets.UTF_8);
        }
        return response instanceof JedisDataException error ? String.valueOf(error.getMessage()) : response.toString();
    }

    private static RedisException connectionLost(JedisConnectionException e) {
        return RedisException.lost(ErrorText.of(e.getCause() == null ? e : e.getCause()));
    }

    @Override
    public void close() {
        connections.onClosed(id);
        jedis.setBroken();
        try {
            jedis.forceDisconnect();
        } catch (IOException e) {
            connections.onCloseFailed(e);
        }
        try {
            socket.close();
        } catch (IOException e) {
            connections.onCloseFailed(e);
        }
    }
}
