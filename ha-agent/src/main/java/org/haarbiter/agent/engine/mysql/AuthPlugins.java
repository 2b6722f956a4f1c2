package org.haarbiter.agent.engine.mysql;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.spec.X509EncodedKeySpec;
import java.util.Base64;
import javax.crypto.Cipher;

/**
 * Computes the answers that the authentication plugins expect. Over a Unix socket a password may go in clear: nobody else can read
 * it.
 */
final class AuthPlugins {
    private AuthPlugins() {}

    /** True if {@link #authResponse} knows this plugin. */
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

    /** True if this plugin's answer is the password in clear. */
    static boolean sendsCleartext(String plugin) {
        return plugin.equals("mysql_clear_password") || plugin.equals("sha256_password");
    }

    /** The password, to be read by the owner of this key alone. */
    static byte[] encryptPassword(String publicKey, byte[] nonce, String password) throws MysqlException {
        byte[] secret = cleartext(password);
        for (int i = 0; i < secret.length; i++) {
            secret[i] ^= nonce[i % nonce.length];
        }
        try {
            byte[] key = Base64.getMimeDecoder().decode(publicKey.replaceAll("-----[^-]+-----", ""));
            Cipher cipher = Cipher.getInstance("RSA/ECB/OAEPWithSHA-1AndMGF1Padding");
            cipher.init(Cipher.ENCRYPT_MODE, KeyFactory.getInstance("RSA").generatePublic(new X509EncodedKeySpec(key)));
            return cipher.doFinal(secret);
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw MysqlException.connectionLost("the server's public key can't be used: " + e.getMessage());
        }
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

    /** The password with its end mark. */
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
            throw new IllegalStateException("this Java has no " + algorithm, e);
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
