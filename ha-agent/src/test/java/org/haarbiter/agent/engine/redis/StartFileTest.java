package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Severity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StartFileTest {
    private static final List<String> ACCOUNTS = List.of("user default off", "user app on #1 +@all", "user old off #2");

    @TempDir
    private Path directory = Path.of("");

    private StartFile file(String... lines) throws IOException {
        return new StartFile(Files.write(directory.resolve("redis.conf"), List.of(lines)));
    }

    private static List<Problem> losses(StartFile file) {
        List<Problem> found = new ArrayList<>();
        file.losses("7.0.15", "no", ACCOUNTS, found);
        return found;
    }

    private static List<Problem> lossesOfLog(StartFile file, String version) {
        List<Problem> found = new ArrayList<>();
        file.losses(version, "yes", List.of("user default off resetchannels -@all"), found);
        return found;
    }

    /** Redis reads an append-only file as the account default, and drops transactions of which that one may not do all. */
    @Test
    void aRestartKeepsTransactionsOnlyWhereDefaultMayDoAll() throws IOException {
        for (String rights : List.of("", " ~* &* +@all", " allkeys allchannels allcommands", " -@all ~* &* +@all")) {
            StartFile file = file("appendonly yes", rights.isEmpty() ? "# nobody" : "user default off" + rights);
            assertThat(lossesOfLog(file, "7.0.15")).as(rights).isEmpty();
        }
        for (String rights : List.of("", " ~* +@all", " &* +@all", " ~* &* +@all -@dangerous", " ~* &* +@read")) {
            StartFile file = file("appendonly yes", "user default off" + rights);
            assertThat(lossesOfLog(file, "8.0.6"))
                    .as(rights)
                    .singleElement()
                    .returns(ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS, Problem::code)
                    .asString()
                    .contains("Write 'user default off ~* &* +@all' into " + directory.resolve("redis.conf"));
            assertThat(lossesOfLog(file, "9.1.1")).hasSize(1);
            assertThat(lossesOfLog(file, "9.1.2")).isEmpty();
            assertThat(losses(file("user app on +@all", "user default off" + rights)))
                    .isEmpty();
        }
        Files.writeString(directory.resolve("users.acl"), "user default off\n");
        assertThat(lossesOfLog(file("appendonly yes", "aclfile users.acl"), "7.0.15"))
                .singleElement()
                .asString()
                .contains("ACL SETUSER default off ~* &* +@all, then ACL SAVE");
        // As it is now, where the file can't be read.
        assertThat(lossesOfLog(file("appendonly yes", "aclfile missing.acl"), "7.0.15"))
                .anyMatch(told -> told.code() == ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS);
    }

    @Test
    void accountsMayStandInAnyOfTheFiles() throws IOException {
        Files.writeString(directory.resolve("more.conf"), "replicaof 127.0.0.1 1\nuser app on +@all\n");
        StartFile included = file("include more.conf");
        assertThat(included.follows()).isEqualTo("127.0.0.1 1");
        assertThat(losses(included)).isEmpty();
        Files.writeString(directory.resolve("users.acl"), "user app on +@all\n");
        assertThat(losses(file("aclfile users.acl"))).isEmpty();
        Files.writeString(directory.resolve("users.acl"), "user default off\n");
        assertThat(losses(file("aclfile users.acl")))
                .singleElement()
                .returns(ProblemCode.REDIS_CONFIG_NOT_PERSISTED, Problem::code)
                .asString()
                .contains(": app.", "ACL SAVE");
    }

    /** It is often for the server's user only. How the server starts is known without it. */
    @Test
    void anUnreadableFileOfAccountsHidesNothingElse() throws IOException {
        StartFile file = file("replicaof 127.0.0.1 1", "aclfile missing.acl");
        assertThat(file.follows()).isEqualTo("127.0.0.1 1");
        assertThat(losses(file))
                .singleElement()
                .returns(ProblemCode.REDIS_CONFIG_UNREADABLE, Problem::code)
                .returns(Severity.INFO, Problem::severity);
    }
}
