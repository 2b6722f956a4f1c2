package org.haarbiter.member.core;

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
        byte[] scoped = (caller.length() + ":" + caller + key).getBytes(StandardCharsets.UTF_8);
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(scoped);
            return Base64.getUrlEncoder().encodeToString(Arrays.copyOf(hash, TOKEN_BYTES));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
