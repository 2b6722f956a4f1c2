package org.haarbiter.common.model;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** The variants of HMAC (RFC 2104) that every JDK has. Thread-safe. */
public enum Hmac {
    SHA256,
    SHA512;

    /** The code of a text in UTF-8, followed by these bytes. The key must not be empty. */
    public byte[] of(byte[] key, String text, byte[]... more) {
        String algorithm = "Hmac" + name();
        try {
            Mac mac = Mac.getInstance(algorithm);
            mac.init(new SecretKeySpec(key, algorithm));
            mac.update(text.getBytes(StandardCharsets.UTF_8));
            for (byte[] part : more) {
                mac.update(part);
            }
            return mac.doFinal();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this JVM does not support " + algorithm, e);
        }
    }

    /** As {@link #of(byte[], String, byte[][])}, with a key in UTF-8. */
    public byte[] of(String key, String text, byte[]... more) {
        return of(key.getBytes(StandardCharsets.UTF_8), text, more);
    }
}
