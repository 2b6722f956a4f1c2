package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.agent.engine.Patience;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Connection;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

/** One connection to the server. Commands are sent together and answered in their order. One thread at a time. */
final class Link implements AutoCloseable {
    /** The command that aborts a switch that somebody has begun by Redis' own means. */
    static final String[] END_FAILOVER = {"FAILOVER", "ABORT"};

    /** The command that lists, one on each line, the clients that aren't replicas and listen to no channel. */
    static final String[] CLIENTS = {"CLIENT", "LIST", "TYPE", "normal"};

    /** How often a wait beyond its deadline checks the remaining time, which may be withdrawn. */
    private static final long RECHECK_NANOS = 50_000_000;

    private final Links links;
    private final AnswerSocket socket;
    private final Wire wire;
    private final List<Object> answers = new ArrayList<>();

    /** The commands that were sent and are not answered yet, oldest first. */
    private final ArrayDeque<String[]> outstanding = new ArrayDeque<>();

    private boolean ready;
    private long id = -1;

    /** A Jedis connection that is opened only once. Jedis would reopen a lost connection by itself, without logging in. */
    private static final class Wire extends Connection {
        Wire(AnswerSocket socket) {
            super(once(socket));
        }

        private static redis.clients.jedis.JedisSocketFactory once(AnswerSocket socket) {
            AtomicBoolean given = new AtomicBoolean();
            return () -> {
                if (given.compareAndSet(false, true)) {
                    return socket;
                }
                throw new JedisConnectionException("the connection has ended");
            };
        }

        void push() {
            flush();
        }
    }

    Link(Links links, AnswerSocket socket) {
        this.links = links;
        this.socket = socket;
        this.wire = new Wire(socket);
    }

    /** {@link #login} has succeeded. */
    boolean ready() {
        return ready;
    }

    /** When the server's certificate ends; null without TLS. */
    @Nullable
    Instant certificateEnd() throws RedisProblem {
        try {
            return socket.certificateEnd();
        } catch (IOException e) {
            throw RedisProblem.lost(e.toString());
        }
    }

    /** The connection's number on the server. */
    long id() {
        return id;
    }

    boolean outstanding() {
        return !outstanding.isEmpty();
    }

    /**
     * Logs in, or resumes a login that was given up earlier.
     *
     * @throws RedisProblem REFUSED if the server rejects the account: the connection would go on as the default user, so it is of no use
     */
    void login(long deadlineNanos) throws RedisProblem {
        if (!outstanding()) {
            send(List.of(new String[] {"AUTH", links.user(), links.password()}, new String[] {"CLIENT", "ID"}));
        }
        List<Object> said;
        try {
            said = await(deadlineNanos);
        } catch (RedisProblem e) {
            // A server at maxclients sends one error and closes the connection. That error is the cause.
            if (e.kind() == RedisProblem.Kind.LOST && !answers.isEmpty()) {
                check(answers.get(0));
            }
            throw e;
        }
        check(said.get(0));
        // A server that is busy with a script doesn't say it.
        if (said.get(1) instanceof Long number) {
            id = number;
            links.opened(id);
        }
        ready = true;
    }

    /** Sends commands behind what is outstanding. */
    void send(List<String[]> commands) throws RedisProblem {
        try {
            for (String[] command : commands) {
                byte[][] arguments = new byte[command.length - 1][];
                for (int i = 1; i < command.length; i++) {
                    arguments[i - 1] = command[i].getBytes(StandardCharsets.UTF_8);
                }
                byte[] name = links.nameOf(command[0]).getBytes(StandardCharsets.UTF_8);
                wire.sendCommand(() -> name, arguments);
            }
            wire.push();
        } catch (JedisDataException e) {
            // What a server that turns a connection away says before it closes it.
            throw RedisProblem.refused(e);
        } catch (JedisConnectionException e) {
            throw lost(e);
        }

        outstanding.addAll(commands);
    }

    /**
     * Waits for all that is outstanding; may be given up and tried again.
     *
     * @return the answers in order; an error among them is a {@link JedisDataException}
     */
    List<Object> await(long deadlineNanos) throws RedisProblem {
        return await(deadlineNanos, Patience.NONE);
    }

    private List<Object> await(long deadlineNanos, Patience patience) throws RedisProblem {
        while (outstanding()) {
            long extraNanos = Math.min(RECHECK_NANOS, patience.leftNanos());
            socket.until(extraNanos > 0 ? Math.max(deadlineNanos, System.nanoTime() + extraNanos) : deadlineNanos);
            try {
                if (!socket.awaitInput()) {
                    if (patience.leftNanos() > 0) {
                        continue;
                    }
                    throw RedisProblem.noAnswer("no answer in time");
                }
                answers.add(one());
            } catch (JedisConnectionException e) {
                throw lost(e);
            } catch (IOException e) {
                throw RedisProblem.lost(String.valueOf(e.getMessage()));
            } catch (IllegalArgumentException | IndexOutOfBoundsException | ClassCastException e) {
                // Jedis believes that a Redis server is there.
                throw RedisProblem.lost("the server's answer can't be read: " + e);
            }
            String[] command = outstanding.removeFirst();
            if (!(answers.get(answers.size() - 1) instanceof JedisDataException)) {
                links.changes().executed(command);
            }
        }
        List<Object> all = new ArrayList<>(answers);
        answers.clear();
        return all;
    }

    private Object one() {
        try {
            Object said = wire.getOne();
            return said == null ? "" : said;
        } catch (JedisDataException e) {
            return e;
        }
    }

    /**
     * Waits for outstanding answers, then sends commands and waits for their answers, errors among them. Aborts somebody's
     * {@code FAILOVER} that keeps the server from obeying: it goes on for ever if its target can't be reached.
     */
    List<Object> all(long deadlineNanos, List<String[]> commands) throws RedisProblem {
        return all(deadlineNanos, Patience.NONE, commands);
    }

    /**
     * The same, but waits beyond the deadline while patience is left. A caller that retried instead would discard each late response, and
     * never see a slow server comply.
     */
    List<Object> all(long deadlineNanos, Patience patience, List<String[]> commands) throws RedisProblem {
        if (outstanding()) {
            await(deadlineNanos, patience);
        }
        send(commands);
        List<Object> said = await(deadlineNanos, patience);
        if (said.stream()
                .noneMatch(one -> one instanceof JedisDataException && text(one).contains("while failing over"))) {
            return said;
        }
        send(List.<String[]>of(END_FAILOVER));
        Object ended = await(deadlineNanos, patience).get(0);
        if (ended instanceof JedisDataException) {
            return said;
        }
        send(commands);
        return await(deadlineNanos, patience);
    }

    /** Sends commands and returns their answers, errors among them. Unlike {@link #all}, it never aborts a {@code FAILOVER}. */
    List<Object> query(long deadlineNanos, List<String[]> commands) throws RedisProblem {
        if (outstanding()) {
            await(deadlineNanos);
        }
        send(commands);
        return await(deadlineNanos);
    }

    /** As {@link #all}; the first error is thrown. */
    List<Object> run(long deadlineNanos, List<String[]> commands) throws RedisProblem {
        List<Object> said = all(deadlineNanos, commands);
        for (Object one : said) {
            check(one);
        }
        return said;
    }

    static void check(@Nullable Object answer) throws RedisProblem {
        if (answer instanceof JedisDataException error) {
            throw RedisProblem.refused(error);
        }
    }

    /** The text of an answer, or the message of an error. */
    static String text(Object answer) {
        if (answer instanceof byte[] bytes) {
            return new String(bytes, StandardCharsets.UTF_8);
        }
        return answer instanceof JedisDataException error ? String.valueOf(error.getMessage()) : answer.toString();
    }

    private static RedisProblem lost(JedisConnectionException e) {
        Throwable cause = e.getCause();
        return RedisProblem.lost(String.valueOf(cause == null ? e.getMessage() : cause.getMessage()));
    }

    @Override
    public void close() {
        links.closed(id);
        wire.setBroken();
        try {
            wire.forceDisconnect();
        } catch (IOException e) {
            links.closingFailed(e);
        }
        try {
            socket.close();
        } catch (IOException e) {
            links.closingFailed(e);
        }
    }
}
