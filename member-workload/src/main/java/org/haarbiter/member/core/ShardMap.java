package org.haarbiter.member.core;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32;

/**
 * Maps each key to its shard. Keys are hashed to a fixed number of {@value #BUCKETS} buckets, which the settings assign
 * to shards. Immutable.
 */
public final class ShardMap {
    /** The number of buckets, however many shards there are. */
    public static final int BUCKETS = 4_096;

    private final Shard[] byBucket;

    /** @param byBucket the shard of each bucket */
    public ShardMap(List<Shard> byBucket) {
        if (byBucket.size() != BUCKETS) {
            throw new IllegalArgumentException(byBucket.size() + " buckets (must be " + BUCKETS + ")");
        }
        this.byBucket = byBucket.toArray(new Shard[0]);
    }

    /** The bucket of a key; always the same for the same key. */
    static int bucket(String key) {
        CRC32 crc = new CRC32();
        crc.update(key.getBytes(StandardCharsets.UTF_8));
        return (int) (crc.getValue() & (BUCKETS - 1));
    }

    /** The shard that holds a member, and decides which accounts are bound to it. */
    public Shard ofMember(long member) {
        return byBucket[bucket(Long.toString(member))];
    }

    /** The shard that records which member has the account. */
    public Shard ofAccount(Account account) {
        return byBucket[bucket(account.key())];
    }

    /** The buckets of a shard, such as {@code buckets 0-255}. */
    public String describeBuckets(Shard shard) {
        List<Shard> all = Arrays.asList(byBucket);
        return "buckets " + all.indexOf(shard) + "-" + all.lastIndexOf(shard);
    }

    /** All shards, each once, in the order of the buckets. */
    public List<Shard> shards() {
        return Arrays.stream(byBucket).distinct().toList();
    }
}
