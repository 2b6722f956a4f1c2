package org.haarbiter.member.core;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Base64;

/** Scopes idempotency keys to their callers, who choose them independently and may choose the same one. */
public final class IdempotencyKeys {
    /** 144 bits: no collision is expected, and the indexes stay small. */
    private static final int TOKEN_BYTES = 18;

    private IdempotencyKeys() {}

    /** The token that stands for a caller's key in the shards: 24 ASCII characters. */
    public static String token(String caller, String key) {
        // The length separates caller "a" with key "bc" from caller "ab" with key "c".
        byte[] hash = sha256(caller.length() + ":" + caller + key);
        return Base64.getUrlEncoder().encodeToString(Arrays.copyOf(hash, TOKEN_BYTES));
    }

    /** The first ID to try for the member that this token creates; positive. */
    public static long memberId(String token) {
        return Math.max(1, ByteBuffer.wrap(sha256(token)).getLong() >>> 1);
    }

    private static byte[] sha256(String text) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
