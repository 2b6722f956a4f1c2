package org.haarbiter.agent.join;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.haarbiter.agent.engine.redis.RedisAdminSession;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.model.HostPort;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A join selects exactly one server, or explains why it cannot. */
class ServerSetupsTest {
    @Test
    void processMustHaveTheCredentialsOfItsUnit() throws JoinException {
        List<String> groups = List.of("mysql");
        runningAs("mysql", "mysql").requireCredentialsOf("db.service", "mysql", groups);
        runningAs("mysql", "mysql").requireCredentialsOf("db.service", "", groups);

        for (String unitUser : List.of("mysql", "")) {
            assertThatThrownBy(() -> runningAs("root", "mysql").requireCredentialsOf("db.service", unitUser, groups))
                    .hasMessageContaining("runs as root");
        }
        assertThatThrownBy(() -> runningAs("mysql", "shadow").requireCredentialsOf("db.service", "mysql", groups))
                .hasMessageContaining("the group shadow");
    }

    private static ListeningProcess runningAs(String user, String group) {
        return new ListeningProcess(1, List.of("mariadbd"), List.of(), List.of(), user, group);
    }

    @Test
    void rejectsAProcessOfAnotherUser() throws Exception {
        ListeningProcess self = server((int) ProcessHandle.current().pid(), 3306);
        self.requireUser(System.getProperty("user.name"));
        assertThatThrownBy(() -> self.requireUser("other")).hasMessageContaining("must be other");
    }

    @Test
    void serverCannotDirectRootToAnotherUsersFile(@TempDir Path directory) throws Exception {
        Path victim = Files.createFile(directory.toRealPath().resolve("profile"));
        Files.setPosixFilePermissions(victim, PosixFilePermissions.fromString("rw-r--r--"));
        Path shared = Files.createDirectory(directory.resolve("shared"));
        Files.setPosixFilePermissions(shared, PosixFilePermissions.fromString("rwxrwx---"));
        Path link = Files.createSymbolicLink(shared.resolve("users.acl"), victim);
        assertThatThrownBy(() -> RedisServerSetup.editableAclFile(link, "other", "other"))
                .hasMessageContaining("must belong to other");
        assertThatThrownBy(() -> RedisServerSetup.editableConfigFile(link, "other"))
                .hasMessageContaining("--server-config");
        assertThatThrownBy(() -> TrustedPaths.resolve(link)).hasMessageContaining("writable only by root");
        assertThat(RedisServerSetup.editableAclFile(link, System.getProperty("user.name"), "other"))
                .isEqualTo(victim);

        Path trusted = Files.createSymbolicLink(directory.resolve("trusted"), victim.getFileName());
        assertThat(RedisServerSetup.editableConfigFile(trusted, "other")).isEqualTo(victim);
        assertThat(TrustedPaths.resolve(Files.createSymbolicLink(directory.resolve("my.cnf"), trusted)))
                .isEqualTo(victim);
    }

    @Test
    void serverCannotDirectRootToAnotherServersAccounts(@TempDir Path directory) throws Exception {
        Path accounts = Files.createFile(directory.toRealPath().resolve("users.acl"));
        assertThatThrownBy(() -> RedisServerSetup.editableAclFile(accounts, "other", "other"))
                .hasMessageContaining("belong to the group other");
        String group = Files.readAttributes(accounts, PosixFileAttributes.class)
                .group()
                .getName();
        assertThat(RedisServerSetup.editableAclFile(accounts, "other", group)).isEqualTo(accounts);
    }

    @Test
    void rootIncludesOnlyFilesThatTheServersUserCanRead(@TempDir Path directory) throws Exception {
        assumeTrue(System.getProperty("user.name").equals("root"), "needs root: it runs a command as another user");
        Files.setAttribute(directory, "unix:mode", 0755);
        Path other = Files.writeString(directory.resolve("other.conf"), "rename-command CONFIG s3cret\n");
        Path own = Files.writeString(directory.resolve("redis.conf"), "include other.conf\n");
        Files.setAttribute(own, "unix:mode", 0644);
        Files.setAttribute(other, "unix:mode", 0644);
        HostPort address = new HostPort("127.0.0.1", 1);
        try (RedisAdminSession session = new RedisAdminSession(address, own, RedisServerSetup.readerAs("nobody"))) {
            assertThat(session.renamedCommands()).containsEntry("CONFIG", "s3cret");
        }
        Files.setAttribute(other, "unix:mode", 0640);
        assertThatThrownBy(() -> new RedisAdminSession(address, own, RedisServerSetup.readerAs("nobody")).close())
                .hasMessageContaining("the user nobody cannot read " + other);
    }

    @Test
    void optionFileInTheServersArgumentsMustBeInItsUnit(@TempDir Path directory) throws Exception {
        Path file = Files.createFile(directory.resolve("my.cnf"));
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
        String option = "--defaults-file=" + file;
        ListeningProcess server = withArguments(option);
        assertThat(SqlServerSetup.configTarget(server, null, () -> "{ argv[]=/usr/sbin/mysqld " + option + " ; }"))
                .containsExactly(file.toString(), "mysqld");
        for (String unit : List.of("{ argv[]=/usr/sbin/mysqld ; }", option + ".d/other.cnf")) {
            assertThatThrownBy(() -> SqlServerSetup.configTarget(server, null, () -> unit))
                    .hasMessageContaining("--server-config");
        }
        assertThatThrownBy(() -> SqlServerSetup.configTarget(
                        withArguments("--defaults-group-suffix=]\nuser=root"), file, () -> ""))
                .hasMessageContaining("must have at most");
    }

    private static ListeningProcess withArguments(String argument) {
        return new ListeningProcess(
                1, List.of("mysqld", argument), List.of(), List.of(new InetSocketAddress(3306)), "mysql", "mysql");
    }

    @Test
    void rejectsAProcessOfAnotherUnit() throws Exception {
        ListeningProcess self = server((int) ProcessHandle.current().pid(), 3306);
        self.requireControlGroup(
                "own.service",
                Files.readAllLines(Path.of("/proc/self/cgroup")).get(0).split(":", 3)[2]);
        for (String other : List.of("/system.slice/other.service", "")) {
            assertThatThrownBy(() -> self.requireControlGroup("other.service", other))
                    .hasMessageContaining("not part of other.service");
        }
    }

    @Test
    void readsListeningSockets() throws Exception {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ServerSocket socket = new ServerSocket(0, 1, loopback)) {
            ListeningProcess self =
                    ListeningProcess.read((int) ProcessHandle.current().pid());
            assertThat(self.listensOn(loopback, socket.getLocalPort())).isTrue();
            assertThat(self.listensOn(InetAddress.getByAddress(new byte[] {10, 0, 1, 21}), socket.getLocalPort()))
                    .isFalse();
        }
    }

    @Test
    void needsAPortForSeveralServers() throws Exception {
        List<ListeningProcess> servers = List.of(server(1, 3306), server(2, 3307));
        assertThat(ServerSetups.select(servers, 3307).pid()).isEqualTo(2);
        assertThatThrownBy(() -> ServerSetups.select(servers, 0)).hasMessageContainingAll("3306", "3307", "--port");
        assertThatThrownBy(() -> ServerSetups.select(servers, 3308)).hasMessageContainingAll("port 3308", "3306");
        assertThatThrownBy(() -> ServerSetups.select(List.of(), 0)).hasMessageContaining("Start the server");
    }

    @Test
    void rejectsInvalidOptions() {
        assertThatThrownBy(() -> parse("--tokn=secret"))
                .hasMessageContaining("'--tokn'")
                .hasMessageNotContaining("secret");
        assertThatThrownBy(() -> parse("--site", "--dry-run")).hasMessage("--site requires a value");
        assertThatThrownBy(() -> parse("--dry-run=no")).hasMessage("--dry-run takes no value");
        assertThatThrownBy(() -> parse("--port=x").number("--port", 9)).hasMessageContaining("got 'x'");
    }

    private static HostOptions parse(String... arguments) {
        return HostOptions.parse(List.of(arguments), AgentJoin.OPTIONS);
    }

    private static ListeningProcess server(int pid, int port) {
        return new ListeningProcess(
                pid,
                List.of("mariadbd"),
                List.of(),
                List.of(new InetSocketAddress(port)),
                System.getProperty("user.name"),
                "mysql");
    }
}
