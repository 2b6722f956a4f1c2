package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replication channels that an operator has set up beside the group's own, to sources elsewhere. They stay as they are, whatever
 * becomes of the server in its group.
 *
 * <p>But MySQL and MariaDB have one semi-synchronous switch for all channels. If one channel's input is stopped or the switch is
 * turned, the others misread what comes next and stop with an error. This was seen in MySQL 9.7 and MariaDB 10.11. So their inputs
 * are started again after that, and go on where they were.
 *
 * <p>One thread at a time, but for {@link #disturb} and {@link #problems}.
 */
final class OtherChannels implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(OtherChannels.class);

    /**
     * The errors of an input that has misread an event: its mark, checksum or length is wrong, or it couldn't be written. The input
     * stops before it has kept any of the event.
     */
    private static final Set<Integer> MISREAD = Set.of(13115, 13117, 13122, 1593, 1595);

    /**
     * One of an operator's channels.
     *
     * @param input true if the channel's receiving thread runs or tries to
     * @param errno the error that stopped that thread; 0 for none
     */
    record Channel(String name, String source, boolean input, int errno, boolean applier) {
        boolean stopped() {
            return !input || !applier;
        }
    }

    /** The statements and answers that differ between MySQL and MariaDB. */
    interface Dialect {
        /** The query that lists the channels; its result goes to {@link #channels}. */
        String listSql();

        List<Channel> channels(Rows rows);

        String stopInputSql(String channel);

        String startInputSql(String channel);

        /** The statement by which an operator starts the channel. */
        String startSql(String channel);
    }

    private final Dialect dialect;
    private final Line line;
    private volatile List<Channel> present = List.of();
    private volatile boolean disturbed;

    /** The channels that were lost with the server's data in a rebuild. */
    private volatile List<Channel> ended = List.of();

    private volatile List<Problem> problems = List.of();

    OtherChannels(Dialect dialect, MysqlSettings settings) {
        this.dialect = dialect;
        this.line = new Line(settings);
    }

    /**
     * Notes that the group's own input was stopped, or that the switch for acknowledgements was turned.
     *
     * @return true if there are other channels: {@link #look} must come soon then
     */
    boolean disturb() {
        disturbed = true;
        return !present.isEmpty();
    }

    /** The channels that the last probe found. */
    List<Channel> present() {
        return present;
    }

    /** Notes the channels whose settings were lost when a rebuild replaced this server's data. */
    void ended(List<Channel> channels) {
        ended = channels;
        for (Channel channel : channels) {
            LOG.warn("{}", endedWithTheData(channel));
        }
    }

    private static Problem endedWithTheData(Channel channel) {
        return Problem.warning(
                ProblemCode.EXTERNAL_CHANNEL_STOPPED,
                "Channel " + channel.name() + " from " + channel.source()
                        + " was removed by the rebuild, which replaced the server's data.",
                "Set up the channel again.");
    }

    /** The problems that the last probe found. */
    List<Problem> problems() {
        return problems;
    }

    /**
     * Probes the channels.
     *
     * @param repair true to restart the inputs that were disturbed
     */
    void look(ServerProcess server, boolean repair, long deadlineNanos) throws SqlProblem {
        List<Channel> before = present;
        boolean all = disturbed;
        disturbed = false;
        List<Channel> found = dialect.channels(
                line.run(server, dialect.listSql(), deadlineNanos).get(0));
        for (Channel channel : found) {
            boolean misread = !channel.input() && MISREAD.contains(channel.errno());
            if (repair && (misread || (all && channel.input()))) {
                line.run(server, dialect.stopInputSql(channel.name()), deadlineNanos);
                line.run(server, dialect.startInputSql(channel.name()), deadlineNanos);
                LOG.info("channel {} from {}: its input was started again", channel.name(), channel.source());
            }
        }
        present = found;
        problems = findProblems(before, found);
    }

    private List<Problem> findProblems(List<Channel> before, List<Channel> found) {
        Set<String> stoppedBefore = new HashSet<>();
        before.stream().filter(Channel::stopped).forEach(channel -> stoppedBefore.add(channel.name()));
        List<Problem> all = new ArrayList<>();
        for (Channel channel : ended) {
            if (found.stream().noneMatch(there -> there.name().equals(channel.name()))) {
                all.add(endedWithTheData(channel));
            }
        }
        for (Channel channel : found) {
            if (channel.stopped() && stoppedBefore.contains(channel.name())) {
                all.add(Problem.warning(
                        ProblemCode.EXTERNAL_CHANNEL_STOPPED,
                        "Channel " + channel.name() + " from " + channel.source() + " is stopped"
                                + (channel.errno() == 0 ? "" : " by error " + channel.errno()) + ".",
                        "Run: " + dialect.startSql(channel.name())));
            }
        }
        return all;
    }

    @Override
    public void close() {
        line.close();
    }
}
