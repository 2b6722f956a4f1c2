package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.polling.Eventually;
import org.jspecify.annotations.Nullable;

/** A Raft cluster of real nodes in this process, on loopback addresses. */
final class RaftCluster implements AutoCloseable {
    static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Logger JRAFT_LOG = Logger.getLogger("com.alipay.sofa.jraft");
    private static final Logger RAFT_LOG = Logger.getLogger("org.haarbiter.master.raft");

    static {
        JRAFT_LOG.setLevel(Level.OFF);
        RAFT_LOG.setLevel(Level.SEVERE);
    }

    private final Path root;
    private final UnaryOperator<RaftSettings> customizer;
    private final List<Member> members = new ArrayList<>();

    /** One member, running or stopped. A restart creates a new node with an empty state machine. */
    static final class Member {
        final RaftSettings settings;

        @Nullable
        JraftNode node;

        RecordingLogListener state = new RecordingLogListener();
        volatile List<Problem> problems = List.of();

        Member(RaftSettings settings) {
            this.settings = settings;
        }

        HostPort address() {
            return settings.self();
        }

        JraftNode node() {
            JraftNode running = node;
            if (running == null) {
                throw new IllegalStateException(address() + " is not running");
            }
            return running;
        }

        boolean isRunning() {
            return node != null;
        }

        void start() throws RaftStartException {
            state = new RecordingLogListener();
            JraftNode created = new JraftNode(settings, state);
            node = created;
            created.setProblemsSupplier(() -> problems);
            created.start();
        }

        void stop() {
            node().close();
            node = null;
        }

        /** Stops the node without notifying the others. */
        void kill() {
            node().transport().isolate();
            stop();
        }

        CompletableFuture<Long> propose(String value) {
            return node().propose(value.getBytes(UTF_8), state.leadingTerm());
        }
    }

    private RaftCluster(Path root, UnaryOperator<RaftSettings> customizer) {
        this.root = root;
        this.customizer = customizer;
    }

    /** Loads this class, which sets the log levels, so that tests of rejections log nothing. */
    static void silenceLogs() {}

    /** Creates a cluster without starting its members. */
    static RaftCluster of(int size, Path root, UnaryOperator<RaftSettings> customizer) throws IOException {
        RaftCluster cluster = new RaftCluster(root, customizer);
        List<HostPort> addresses = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            addresses.add(freeAddress());
        }
        for (HostPort address : addresses) {
            cluster.members.add(cluster.member(address, addresses));
        }
        return cluster;
    }

    static RaftCluster startNew(int size, Path root, UnaryOperator<RaftSettings> customizer) throws Exception {
        RaftCluster cluster = of(size, root, customizer);
        for (Member member : cluster.members) {
            member.start();
        }
        return cluster;
    }

    /** Creates an additional member in join mode, without starting it. */
    Member newJoiningMember() throws IOException {
        Member member = member(freeAddress(), List.of());
        members.add(member);
        return member;
    }

    /** The election timeout is long enough for a busy machine to write hundreds of entries without a leader change. */
    private Member member(HostPort address, List<HostPort> initial) {
        return new Member(
                customizer.apply(RaftSettings.of("test", address, initial, root.resolve(String.valueOf(address.port())))
                        .withElection(3_000, 2_000)));
    }

    Member get(int number) {
        return members.get(number);
    }

    List<Member> running() {
        return members.stream().filter(Member::isRunning).toList();
    }

    /** Waits until exactly one running member leads and all others follow it. */
    Member awaitLeader() {
        List<Member> found = new ArrayList<>();
        await("one leader that all members follow", () -> {
            found.clear();
            running().stream().filter(m -> m.state.leadingTerm() >= 0).forEach(found::add);
            return found.size() == 1
                    && running().stream()
                            .allMatch(
                                    m -> found.get(0).address().equals(m.node().leader()));
        });
        return found.get(0);
    }

    /** Waits until another running member leads, whether or not the others know it yet. */
    Member awaitLeaderOtherThan(Member old) {
        List<Member> found = new ArrayList<>();
        await("a leader other than " + old.address(), () -> {
            running().stream()
                    .filter(m -> m != old && m.state.leadingTerm() >= 0)
                    .forEach(found::add);
            return !found.isEmpty();
        });
        return found.get(0);
    }

    Member follower() {
        Member leader = awaitLeader();
        return running().stream().filter(m -> m != leader).findFirst().orElseThrow();
    }

    void awaitReplicated(List<String> values) {
        await(
                "all members have " + values.size() + " words",
                () -> running().stream().allMatch(m -> m.state.values().equals(values)));
    }

    /** Proposes values with the given prefix one at a time, and waits for each to be committed. */
    static List<String> proposeAll(Member leader, String prefix, int count) throws Exception {
        List<String> values = new ArrayList<>();
        List<CompletableFuture<Long>> results = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            values.add(prefix + i);
            results.add(leader.propose(prefix + i));
            if (results.size() % 100 == 0) {
                results.getLast().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
            }
        }
        for (CompletableFuture<Long> result : results) {
            result.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        }
        return values;
    }

    static void await(String description, BooleanSupplier condition) {
        Eventually.await(description, TIMEOUT).until(condition::getAsBoolean);
    }

    static HostPort freeAddress() throws IOException {
        return FreeEndpoint.at("127.77.0.1");
    }

    @Override
    public void close() {
        running().forEach(Member::stop);
    }
}
