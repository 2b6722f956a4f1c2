package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("ci")
class AccountDigestsTest {
    private static final String APP = "user app on sanitize-payload #aa #bb ~* &* -@all +@read";
    private static final List<String> INTERNAL = List.of("ha_agent", "repl");

    private final AccountDigests digests = new AccountDigests();

    private ConfigSnapshot digestsOf(String password, String... lines) {
        return digests.digests(List.of(lines), INTERNAL, "7.0.15", password);
    }

    @Test
    void includesOnlyEnabledClientAccounts() {
        ConfigSnapshot found = digestsOf(
                "secret", APP, "user default on nopass ~* +@all", "user ha_agent on #cc +ping", "user old off #dd");
        assertThat(found.accounts()).containsOnlyKeys("app", "default");
    }

    @Test
    void digestsAreComparableWithSameReplicationPassword() {
        ConfigSnapshot reference = digestsOf("secret", APP);
        String reordered = APP.replace("#aa #bb", "#bb #aa");
        assertThat(new AccountDigests().digests(List.of(reordered), INTERNAL, "7.0.4", "secret"))
                .isEqualTo(reference);
        assertThat(digestsOf("secret", APP.replace("#aa", "#ac")).differences(reference, "cache-1"))
                .singleElement()
                .returns(ProblemCode.ACCOUNT_DRIFT, Problem::code)
                .asString()
                .contains("cache-1: app.", "ACL SETUSER");
        assertThat(digestsOf("secret", APP.replace("+@read", "+get")).differences(reference, "cache-1"))
                .hasSize(1);
        assertThat(digestsOf("another", APP).differences(reference, "cache-1")).isEmpty();
        assertThat(digests.digests(List.of(), INTERNAL, "8.0.1", "secret").differences(reference, "cache-1"))
                .isEmpty();
    }

    /**
     * Redis 7.0 reported these for the same account ({@code +@all -@admin -@dangerous +role +info}) after three starts.
     */
    @Test
    void ignoresCommandOrder() {
        String app = "user app on #aa ~* &* +@all -@admin ";
        ConfigSnapshot reference = digestsOf("secret", app + "-swapdb -keys +role -sort -flushdb");
        assertThat(digestsOf("secret", app + "-swapdb -sort +role -flushdb -keys"))
                .isEqualTo(reference);
        assertThat(digestsOf("secret", app + "-sort -flushdb -keys -swapdb +role"))
                .isEqualTo(reference);
        assertThat(digestsOf("secret", app + "-sort -flushdb -keys -swapdb -role"))
                .isNotEqualTo(reference);
    }

    /** Without that secret, the digest would be open to a dictionary attack. */
    @Test
    void omitsPasswordsWithoutReplicationPassword() {
        assertThat(digestsOf("", APP)).isEqualTo(digestsOf("", APP.replace("#aa", "#ac")));
        assertThat(digestsOf("", APP)).isNotEqualTo(digestsOf("", APP.replace("+@read", "+get")));
    }

    @Test
    void combinesDigestsOfManyAccounts() {
        List<String> many = new ArrayList<>();
        for (int i = 0; i <= ConfigSnapshot.MAX_ENTRIES; i++) {
            many.add("user app-" + i + " on #aa ~* +@all");
        }
        ConfigSnapshot all = digestsOf("secret", many.toArray(new String[0]));
        assertThat(all.accounts()).containsOnlyKeys("some of 33");
        many.set(7, "user app-7 on #ab ~* +@all");
        assertThat(digestsOf("secret", many.toArray(new String[0])).differences(all, "cache-1"))
                .singleElement()
                .asString()
                .contains("some of 33");
    }
}
