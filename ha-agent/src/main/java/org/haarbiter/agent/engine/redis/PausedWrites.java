package org.haarbiter.agent.engine.redis;

import java.util.Set;

/**
 * Detects writes that are blocked by another client's {@code CLIENT PAUSE ... WRITE}. Most Redis versions do not report
 * a pause. Stateless.
 */
final class PausedWrites {
    /** The shortest wait that is reported. Shorter pauses are left to the client that requested them. */
    private static final long MIN_REPORTED_SECONDS = 2;

    /**
     * The write commands that block only during a pause. Other commands may block anyway, such as blocking list pops
     * and searches on background threads.
     */
    private static final Set<String> WRITES = Set.of(
            "append",
            "copy",
            "decr",
            "decrby",
            "del",
            "eval",
            "evalsha",
            "exec",
            "expire",
            "fcall",
            "getdel",
            "getex",
            "getset",
            "hdel",
            "hincrby",
            "hmset",
            "hset",
            "hsetnx",
            "incr",
            "incrby",
            "incrbyfloat",
            "lpop",
            "lpush",
            "lrem",
            "ltrim",
            "mset",
            "persist",
            "pexpire",
            "pfadd",
            "psetex",
            "publish",
            "rename",
            "rpop",
            "rpush",
            "sadd",
            "set",
            "setex",
            "setnx",
            "setrange",
            "srem",
            "unlink",
            "xack",
            "xadd",
            "zadd",
            "zincrby",
            "zrem");

    private PausedWrites() {}

    /**
     * Returns how long the oldest paused write has waited.
     *
     * @param clients the response to {@code CLIENT LIST TYPE normal}
     * @return the time in s; 0 if no write has waited for 2 s
     */
    static long maxWaitSeconds(String clients) {
        long maxIdle = 0;
        for (String client : clients.split("\n", -1)) {
            if (ClientKiller.field(client, " flags=").contains("b")
                    && WRITES.contains(ClientKiller.field(client, " cmd="))) {
                maxIdle = Math.max(maxIdle, Long.parseLong(ClientKiller.field(client, " idle=")));
            }
        }
        return maxIdle < MIN_REPORTED_SECONDS ? 0 : maxIdle;
    }
}
