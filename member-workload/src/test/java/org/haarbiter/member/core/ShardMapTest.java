package org.haarbiter.member.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ShardMapTest {
    private static final List<Shard> SHARDS =
            IntStream.range(0, 16).mapToObj(i -> new Shard("g", "s" + i)).toList();

    @Test
    void bucketOfKeyIsStable() {
        assertThat(ShardMap.bucket("1")).isEqualTo(0xfb7);
        assertThat(ShardMap.bucket("wechat:anna")).isEqualTo(ShardMap.bucket("wechat:anna"));
    }

    @Test
    void membersSpreadEvenly() {
        ShardMap map = new ShardMap(IntStream.range(0, ShardMap.BUCKETS)
                .mapToObj(bucket -> SHARDS.get(bucket * 16 / ShardMap.BUCKETS))
                .toList());
        long[] members = new long[16];
        for (long member = 1; member <= 160_000; member++) {
            members[SHARDS.indexOf(map.ofMember(member))]++;
        }
        assertThat(Arrays.stream(members)).allMatch(count -> count > 9_000 && count < 11_000);
        assertThat(map.shards()).isEqualTo(SHARDS);
    }

    @Test
    void rejectsAccountsThatWouldBreakKey() {
        assertThat(Account.validationError("wechat", "Änna@home")).isNull();
        assertThat(Account.validationError("WeChat", "anna")).startsWith("platform: 'WeChat' (must be");
        assertThat(Account.validationError("wechat", "an na")).startsWith("account: 'an na' (must be");
        assertThat(Account.validationError("wechat", "")).startsWith("account: ''");
    }
}
