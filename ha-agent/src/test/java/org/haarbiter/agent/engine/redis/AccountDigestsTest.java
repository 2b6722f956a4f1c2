package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Setup;
import org.junit.jupiter.api.Test;

class AccountDigestsTest {
    private static final String APP = "user app on sanitize-payload #aa #bb ~* &* -@all +@read";
    private static final List<String> OWN = List.of("ha_agent", "repl");

    private final AccountDigests digests = new AccountDigests();

    private Setup of(String password, String... lines) {
        return digests.digests(List.of(lines), OWN, "7.0.15", password);
    }

    @Test
    void onlyAccountsThatClientsMayUseCount() {
        Setup found =
                of("secret", APP, "user default on nopass ~* +@all", "user ha_agent on #cc +ping", "user old off #dd");
        assertThat(found.accounts()).containsOnlyKeys("app", "default");
    }

    @Test
    void membersWithTheSamePasswordForReplicasCanCompareTheirs() {
        Setup one = of("secret", APP);
        String turned = APP.replace("#aa #bb", "#bb #aa");
        assertThat(new AccountDigests().digests(List.of(turned), OWN, "7.0.4", "secret"))
                .isEqualTo(one);
        assertThat(of("secret", APP.replace("#aa", "#ac")).differences(one, "cache-1"))
                .singleElement()
                .returns(ProblemCode.ACCOUNT_DRIFT, Problem::code)
                .asString()
                .contains("cache-1: app.", "ACL SETUSER");
        assertThat(of("secret", APP.replace("+@read", "+get")).differences(one, "cache-1"))
                .hasSize(1);
        assertThat(of("another", APP).differences(one, "cache-1")).isEmpty();
        assertThat(digests.digests(List.of(), OWN, "8.0.1", "secret").differences(one, "cache-1"))
                .isEmpty();
    }

    /** As Redis 7.0 tells of one account with {@code +@all -@admin -@dangerous +role +info} after three starts. */
    @Test
    void theOrderOfSingleCommandsDoesNotMatter() {
        String app = "user app on #aa ~* &* +@all -@admin ";
        Setup one = of("secret", app + "-swapdb -keys +role -sort -flushdb");
        assertThat(of("secret", app + "-swapdb -sort +role -flushdb -keys")).isEqualTo(one);
        assertThat(of("secret", app + "-sort -flushdb -keys -swapdb +role")).isEqualTo(one);
        assertThat(of("secret", app + "-sort -flushdb -keys -swapdb -role")).isNotEqualTo(one);
    }

    /** Nothing could keep a digest from being tried with words then. */
    @Test
    void withoutAPasswordForReplicasPasswordsAreNotInTheDigest() {
        assertThat(of("", APP)).isEqualTo(of("", APP.replace("#aa", "#ac")));
        assertThat(of("", APP)).isNotEqualTo(of("", APP.replace("+@read", "+get")));
    }

    @Test
    void manyAccountsAreComparedTogether() {
        List<String> many = new ArrayList<>();
        for (int i = 0; i <= Setup.MOST; i++) {
            many.add("user app-" + i + " on #aa ~* +@all");
        }
        Setup all = of("secret", many.toArray(new String[0]));
        assertThat(all.accounts()).containsOnlyKeys("some of 33");
        many.set(7, "user app-7 on #ab ~* +@all");
        assertThat(of("secret", many.toArray(new String[0])).differences(all, "cache-1"))
                .singleElement()
                .asString()
                .contains("some of 33");
    }
}
