package org.haarbiter.agent.engine.mysql.replication;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.haarbiter.agent.engine.mysql.client.ExternalChannelSettings;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replication channels that an operator has configured to external sources, in addition to the group's channel.
 * They are preserved regardless of the server's role in its group, except for the one that {@link ExternalChannel}
 * moves.
 *
 * <p>However, MySQL and MariaDB have a single semi-sync setting for all channels. If one channel's receiver is stopped
 * or the setting is toggled, the others misparse the next event and stop with an error (seen in MySQL 9.7 and MariaDB
 * 10.11). Their receivers are therefore restarted afterwards, and resume where they stopped.
 *
 * <p>Not thread-safe, except for {@link #requestRestart}, {@link #current} and {@link #problems}.
 */
public final class UnmanagedChannels implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(UnmanagedChannels.class);

    /**
     * The errors of a receiver that has misparsed an event: its magic number, checksum or length is wrong, or it could
     * not be written. The receiver stops before it stores any part of the event.
     */
    private static final Set<Integer> CORRUPT_EVENT_ERRORS = Set.of(13115, 13117, 13122, 1593, 1595);

    /**
     * One unmanaged channel.
     *
     * @param receiverRunning true if the channel's receiver thread is running or connecting
     * @param errno the error that stopped that thread; 0 for none
     */
    public record Channel(String name, String source, boolean receiverRunning, int errno, boolean applierRunning) {
        public boolean isStopped() {
            return !receiverRunning || !applierRunning;
        }
    }

    /** The statements and result parsing that differ between MySQL and MariaDB. */
    public interface Dialect {
        /** The query that lists the channels; its result goes to {@link #parseChannels}. */
        String listSql();

        List<Channel> parseChannels(QueryResult rows);

        String stopReceiverSql(String channel);

        String startReceiverSql(String channel);

        /** The statement by which an operator starts the channel. */
        String startSql(String channel);

        /** Stops the channel's applier. After a timeout the server may still complete the stop. */
        void stopApplier(MysqlConnection session, String channel, Deadline deadline) throws MysqlException;

        /** The statement that deletes a stopped channel. */
        String resetSql(String channel);

        /** The statement that creates a channel with GTID positioning, or reconfigures a stopped one. */
        String configureSql(ExternalChannelSettings channel);
    }

    private final Dialect dialect;

    /** The name of the channel that moves with the primary; empty for none. */
    private final String movingChannel;

    private final ReconnectingMysqlConnection connection;
    private volatile List<Channel> current = List.of();
    private volatile boolean restartPending;

    /** The channels that were lost with the server's data in a rebuild. */
    private volatile List<Channel> lostInRebuild = List.of();

    private volatile List<Problem> problems = List.of();

    public UnmanagedChannels(Dialect dialect, MysqlSettings settings) {
        this.dialect = dialect;
        ExternalChannelSettings moving = settings.externalChannel();
        this.movingChannel = moving == null ? "" : moving.name();
        this.connection = new ReconnectingMysqlConnection(settings);
    }

    /**
     * Records that the group's receiver was stopped, or that semi-sync was toggled.
     *
     * @return true if there are unmanaged channels, in which case {@link #probe} must run soon
     */
    public boolean requestRestart() {
        restartPending = true;
        return !current.isEmpty();
    }

    /** The channels that the last probe found, without the one that moves with the primary. */
    public List<Channel> current() {
        return current.stream()
                .filter(channel -> !channel.name().equals(movingChannel))
                .toList();
    }

    /** Records the channels whose settings were lost when a rebuild replaced this server's data. */
    public void onLostInRebuild(List<Channel> channels) {
        lostInRebuild = channels;
        for (Channel channel : channels) {
            LOG.warn("{}", lostChannelProblem(channel));
        }
    }

    private static Problem lostChannelProblem(Channel channel) {
        return Problem.warning(
                ProblemCode.EXTERNAL_CHANNEL_STOPPED,
                "Channel " + channel.name() + " from " + channel.source()
                        + " was removed by the rebuild, which replaced the server's data.",
                "Set up the channel again.");
    }

    /** The warning about a stopped channel. */
    public static Problem stoppedProblem(Channel channel, Dialect dialect) {
        return Problem.warning(
                ProblemCode.EXTERNAL_CHANNEL_STOPPED,
                "Channel " + channel.name() + " from " + channel.source() + " is stopped"
                        + (channel.errno() == 0 ? "" : " by error " + channel.errno()) + ".",
                "Run: " + dialect.startSql(channel.name()));
    }

    /** The warning about a primary's channel that a switch would leave behind. */
    public static Problem leftBehindProblem(Channel channel) {
        return Problem.warning(
                ProblemCode.EXTERNAL_CHANNEL_ON_PRIMARY,
                "Channel " + channel.name() + " from " + channel.source()
                        + " does not move with the primary. After a switch the group would miss its changes.",
                "Set server.external-channel in the settings of the group's agents, or move the channel manually.");
    }

    /** The problems that the last probe found. */
    public List<Problem> problems() {
        return problems;
    }

    /**
     * Probes the channels.
     *
     * @param repair true to restart the affected receivers
     */
    public void probe(ServerProcess server, boolean repair, Deadline deadline) throws MysqlException {
        List<Channel> before = current;
        boolean restartAll = restartPending;
        restartPending = false;
        List<Channel> found = dialect.parseChannels(
                connection.run(server, dialect.listSql(), deadline).get(0));
        for (Channel channel : found) {
            boolean corruptEvent = !channel.receiverRunning() && CORRUPT_EVENT_ERRORS.contains(channel.errno());
            if (repair && (corruptEvent || (restartAll && channel.receiverRunning()))) {
                connection.run(server, dialect.stopReceiverSql(channel.name()), deadline);
                connection.run(server, dialect.startReceiverSql(channel.name()), deadline);
                LOG.info("channel {} from {}: restarted its receiver thread", channel.name(), channel.source());
            }
        }
        current = found;
        problems = findProblems(before, found);
    }

    private List<Problem> findProblems(List<Channel> before, List<Channel> found) {
        Set<String> stoppedBefore = new HashSet<>();
        before.stream().filter(Channel::isStopped).forEach(channel -> stoppedBefore.add(channel.name()));
        List<Problem> result = new ArrayList<>();
        for (Channel channel : lostInRebuild) {
            if (found.stream().noneMatch(other -> other.name().equals(channel.name()))) {
                result.add(lostChannelProblem(channel));
            }
        }
        for (Channel channel : found) {
            if (channel.isStopped() && stoppedBefore.contains(channel.name())) {
                result.add(stoppedProblem(channel, dialect));
            }
        }
        return result;
    }

    @Override
    public void close() {
        connection.close();
    }
}
