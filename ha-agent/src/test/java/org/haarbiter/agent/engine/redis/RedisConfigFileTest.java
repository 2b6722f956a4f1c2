package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RedisConfigFileTest {
    private static final List<String> ACCOUNTS = List.of("user default off", "user app on #1 +@all", "user old off #2");

    @TempDir
    private Path directory = Path.of("");

    private RedisConfigFile file(String... lines) throws IOException {
        return new RedisConfigFile(Files.write(directory.resolve("redis.conf"), List.of(lines)));
    }

    private static List<Problem> losses(RedisConfigFile file) {
        List<Problem> found = new ArrayList<>();
        file.checkRestartLoss("7.0.15", "no", ACCOUNTS, found);
        return found;
    }

    private static List<Problem> aofLosses(RedisConfigFile file, String version) {
        List<Problem> found = new ArrayList<>();
        file.checkRestartLoss(version, "yes", List.of("user default off resetchannels -@all"), found);
        return found;
    }

    /** Redis replays the AOF as the default user, and drops any transaction that this user may not fully execute. */
    @Test
    void aofReplayNeedsUnrestrictedDefaultUser() throws IOException {
        for (String rules : List.of("", " ~* &* +@all", " allkeys allchannels allcommands", " -@all ~* &* +@all")) {
            RedisConfigFile file = file("appendonly yes", rules.isEmpty() ? "# nobody" : "user default off" + rules);
            assertThat(aofLosses(file, "7.0.15")).as(rules).isEmpty();
        }
        for (String rules : List.of("", " ~* +@all", " &* +@all", " ~* &* +@all -@dangerous", " ~* &* +@read")) {
            RedisConfigFile file = file("appendonly yes", "user default off" + rules);
            assertThat(aofLosses(file, "8.0.6"))
                    .as(rules)
                    .singleElement()
                    .returns(ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS, Problem::code)
                    .asString()
                    .contains("Write 'user default off ~* &* +@all' into " + directory.resolve("redis.conf"));
            assertThat(aofLosses(file, "9.1.1")).hasSize(1);
            assertThat(aofLosses(file, "9.1.2")).isEmpty();
            assertThat(losses(file("user app on +@all", "user default off" + rules)))
                    .isEmpty();
        }
        Files.writeString(directory.resolve("users.acl"), "user default off\n");
        assertThat(aofLosses(file("appendonly yes", "aclfile users.acl"), "7.0.15"))
                .singleElement()
                .asString()
                .contains("ACL SETUSER default off ~* &* +@all, then ACL SAVE");
        // If the file is unreadable, the current ACL is used.
        assertThat(aofLosses(file("appendonly yes", "aclfile missing.acl"), "7.0.15"))
                .anyMatch(problem -> problem.code() == ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS);
    }

    @Test
    void readsAccountsFromIncludesAndAclFile() throws IOException {
        Files.writeString(directory.resolve("more.conf"), "replicaof 127.0.0.1 1\nuser app on +@all\n");
        RedisConfigFile included = file("include more.conf");
        assertThat(included.replicaOf()).isEqualTo("127.0.0.1 1");
        assertThat(losses(included)).isEmpty();
        Files.writeString(directory.resolve("users.acl"), "user app on +@all\n");
        assertThat(losses(file("aclfile users.acl"))).isEmpty();
        Files.writeString(directory.resolve("users.acl"), "user default off\n");
        assertThat(losses(file("aclfile users.acl")))
                .singleElement()
                .returns(ProblemCode.SETTING_NOT_PERSISTED, Problem::code)
                .asString()
                .contains(": app.", "ACL SAVE");
    }

    /** The ACL file is often readable only by the server's user. The other startup settings do not depend on it. */
    @Test
    void unreadableAclFileDoesNotHideOtherSettings() throws IOException {
        RedisConfigFile file = file("replicaof 127.0.0.1 1", "aclfile missing.acl");
        assertThat(file.replicaOf()).isEqualTo("127.0.0.1 1");
        assertThat(losses(file))
                .singleElement()
                .returns(ProblemCode.SERVER_FILE_UNREADABLE, Problem::code)
                .returns(Severity.INFO, Problem::severity);
    }
}
