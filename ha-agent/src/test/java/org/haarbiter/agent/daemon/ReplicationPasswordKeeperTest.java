package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PasswordTask.Step;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.TlsDirectory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReplicationPasswordKeeperTest {
    private static final HostPort SOURCE = new HostPort("10.0.0.1", 3306);
    private static final String FIRST = "repl_0000000001";
    private static final String SECOND = "repl_0000000002";

    private final Path directory;
    private final MemoryAccounts server;
    private final ReplicationPasswordKeeper keeper;
    private final AtomicLong nanos = new AtomicLong();
    private final List<HostPort> reconnects = new ArrayList<>();
    private PasswordTask task = PasswordTask.NONE;
    private int requests;

    ReplicationPasswordKeeperTest(@TempDir Path directory) {
        this.directory = directory;
        this.server = new MemoryAccounts(storedAccount());
        this.keeper = new ReplicationPasswordKeeper(server, this::respond, reconnects::add, nanos::get);
        keeper.onServer(new ReplicationPasswordKeeper.Server("process", true, SOURCE));
    }

    @Test
    void agentWithoutAPasswordKeepsAskingAndReportsNoProblem() {
        keeper.onAnnounced(new PasswordTask(1, Step.DROP, false));
        pass(60);
        assertThat(requests).isBetween(2, 15);
        assertThat(keeper.hasPassword()).isFalse();
        assertThat(keeper.problem()).isNull();
        assertThat(server.users).isEmpty();

        task = new PasswordTask(1, Step.DROP, false);
        pass(10);
        assertThat(server.users).containsExactly(FIRST);
        assertThat(storedAccount().current()).isEqualTo(new Credentials(FIRST, "password-1"));
        assertThat(task.confirmed()).isTrue();
        int before = requests;
        pass(600);
        assertThat(requests).as("requests of an idle agent").isEqualTo(before);
    }

    @Test
    void switchIsConfirmedOnlyAfterTheReplicaHasReconnected() {
        assign(1, Step.DROP);
        assign(2, Step.CREATE);
        assertThat(server.users).containsExactly(FIRST, SECOND);
        assertThat(server.account().current().user()).isEqualTo(FIRST);
        assertThat(server.account().newest().user())
                .as("the account for a clone")
                .isEqualTo(SECOND);

        server.channel = ManagedAccounts.Channel.OUTDATED;
        assign(2, Step.SWITCH);
        assertThat(reconnects).containsExactly(SOURCE);
        server.channel = ManagedAccounts.Channel.DISCONNECTED;
        pass(10);
        assertThat(task.confirmed()).isFalse();
        server.channel = ManagedAccounts.Channel.CURRENT;
        pass(1);
        assertThat(task.confirmed()).isTrue();
        assertThat(server.users).containsExactly(FIRST, SECOND);
    }

    @Test
    void switchWaitsForAStoppedReplicaAndReportsIt() {
        assign(1, Step.DROP);
        assign(2, Step.CREATE);
        server.channel = ManagedAccounts.Channel.STOPPED;
        assign(2, Step.SWITCH);
        pass(10);
        assertThat(reconnects).isEmpty();
        assertThat(task.confirmed()).isFalse();
        assertThat(String.valueOf(keeper.problem())).contains("replication is stopped");
        assertThat(keeper.problem()).extracting(Problem::code).isEqualTo(ProblemCode.REPLICATION_PASSWORD_FAILED);

        server.channel = ManagedAccounts.Channel.CURRENT;
        pass(10);
        assertThat(task.confirmed()).isTrue();
        assertThat(keeper.problem()).isNull();
    }

    @Test
    void olderPasswordReturnsNeitherFromTheMastersNorWithARestoredServer() {
        assign(2, Step.DROP);
        server.users.add(FIRST);
        keeper.onServer(new ReplicationPasswordKeeper.Server("restored", true, SOURCE));
        pass(1);
        assertThat(server.users).containsExactly(SECOND);

        assign(1, Step.DROP);
        pass(10);
        assertThat(server.users).containsExactly(SECOND);
        assertThat(storedAccount().generation()).isEqualTo(2);
        assertThat(keeper.problem()).asString().contains("older password");
    }

    @Test
    void accountFromTheFutureIsReplacedUnlessTheLeaderAnnouncesIt() {
        ReplicationAccount account = server.account();
        String future = account.credentials(9_000_000_001L, "").user();
        assertThat(account.isReplacedBy(future, 1))
                .as("before the leader's first task")
                .isFalse();
        assign(1, Step.DROP);
        assertThat(account.isOutdated(future)).isTrue();
        assertThat(account.isOutdated(SECOND))
                .as("an account that a rebuild may bring before its task arrives")
                .isFalse();
        assign(9_000_000_001L, Step.CREATE);
        assertThat(account.isOutdated(future)).isFalse();
    }

    private ReplicationAccount storedAccount() {
        return ReplicationAccount.managed("repl", new TlsDirectory(directory));
    }

    private JoinResponse respond(JoinRequest.Builder request) {
        requests++;
        PasswordTask confirmed = new PasswordTask(task.generation(), task.step(), true);
        task = request.getCompletedPasswordTask().equals(confirmed.toText()) ? confirmed : task;
        return task.generation() == 0
                ? JoinResponse.getDefaultInstance()
                : JoinResponse.newBuilder()
                        .setPasswordTask(task.toText())
                        .setSecret("password-" + task.generation())
                        .build();
    }

    private void assign(long generation, Step step) {
        task = new PasswordTask(generation, step, false);
        keeper.onAnnounced(task);
        pass(1);
    }

    private void pass(int seconds) {
        for (int i = 0; i < 4 * seconds; i++) {
            keeper.tick();
            nanos.addAndGet(250_000_000);
        }
    }

    private static final class MemoryAccounts implements ManagedAccounts {
        final TreeSet<String> users = new TreeSet<>();
        Channel channel = Channel.CURRENT;
        private final ReplicationAccount account;

        MemoryAccounts(ReplicationAccount account) {
            this.account = account;
        }

        @Override
        public ReplicationAccount account() {
            return account;
        }

        @Override
        public Duration checkInterval() {
            return Duration.ofSeconds(30);
        }

        @Override
        public void create(Credentials created) {
            users.add(created.user());
        }

        @Override
        public void dropReplacedBy(long generation) {
            users.removeIf(user -> account.generationOf(user) < generation);
        }

        @Override
        public Channel channel() {
            return channel;
        }
    }
}
