package org.haarbiter.agent.engine.mysql.client;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * Computes the responses for the authentication plugins. A password may be sent in cleartext, because other processes
 * cannot read a Unix socket connection.
 */
final class AuthPlugins {
    private AuthPlugins() {}

    /** True if {@link #authResponse} supports this plugin. */
    static boolean isSupported(String plugin) {
        return switch (plugin) {
            case "caching_sha2_password",
                    "mysql_native_password",
                    "mysql_clear_password",
                    "sha256_password",
                    "auth_socket",
                    "unix_socket" -> true;
            default -> false;
        };
    }

    static byte[] authResponse(String plugin, byte[] nonce, String password) {
        byte[] secret = password.getBytes(StandardCharsets.UTF_8);
        return switch (plugin) {
            case "caching_sha2_password" -> secret.length == 0 ? secret : sha2(nonce, secret);
            case "mysql_native_password" -> secret.length == 0 ? secret : nativePassword(nonce, secret);
            case "mysql_clear_password", "sha256_password" -> cleartext(password);
            case "auth_socket", "unix_socket" -> new byte[0];
            default -> throw new IllegalArgumentException("authentication plugin " + plugin);
        };
    }

    /** The NUL-terminated password. */
    static byte[] cleartext(String password) {
        return (password + '\0').getBytes(StandardCharsets.UTF_8);
    }

    private static byte[] sha2(byte[] nonce, byte[] secret) {
        byte[] stage1 = digest("SHA-256", secret);
        byte[] stage2 = digest("SHA-256", stage1);
        return xor(stage1, digest("SHA-256", stage2, nonce));
    }

    private static byte[] nativePassword(byte[] nonce, byte[] secret) {
        byte[] stage1 = digest("SHA-1", secret);
        byte[] stage2 = digest("SHA-1", stage1);
        return xor(stage1, digest("SHA-1", nonce, stage2));
    }

    private static byte[] digest(String algorithm, byte[]... parts) {
        try {
            MessageDigest digest = MessageDigest.getInstance(algorithm);
            for (byte[] part : parts) {
                digest.update(part);
            }
            return digest.digest();
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("this JVM does not support " + algorithm, e);
        }
    }

    private static byte[] xor(byte[] a, byte[] b) {
        byte[] result = new byte[a.length];
        for (int i = 0; i < a.length; i++) {
            result[i] = (byte) (a[i] ^ b[i]);
        }
        return result;
    }
}
