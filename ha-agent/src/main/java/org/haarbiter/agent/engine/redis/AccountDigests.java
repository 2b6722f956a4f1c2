package org.haarbiter.agent.engine.redis;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeMap;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import org.haarbiter.common.model.Hmac;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.report.ConfigSnapshot;

/**
 * Computes digests of the client accounts. Accounts are not replicated, so the next primary may be missing one or have
 * a different password for it. Only members of the same group can compare their digests.
 *
 * <p>A digest does not reveal a password. The key is derived from the replication password, which all members have,
 * with enough rounds to slow down dictionary attacks. A digest is also so short that one in 65,536 passwords matches by
 * chance. Not thread-safe.
 */
final class AccountDigests {
    private static final String ALGORITHM = "PBKDF2WithHmacSHA256";
    private static final byte[] SALT = "ha-arbiter: accounts of a group".getBytes(StandardCharsets.UTF_8);
    private static final int ROUNDS = 100_000;
    private static final int DIGEST_BYTES = 2;

    private String keyPassword = "";
    private byte[] key = SALT;

    /**
     * Returns the digests of the enabled accounts.
     *
     * @param aclLines the accounts, in {@code ACL LIST} format
     * @param internalAccounts accounts that no client uses; the default account is never treated as one
     * @param version the server's version, since versions may format the same account differently
     * @param password the replication password; empty for none, in which case passwords are not compared
     */
    ConfigSnapshot digests(List<String> aclLines, List<String> internalAccounts, String version, String password) {
        if (!password.equals(keyPassword)) {
            key = password.isEmpty() ? SALT : deriveKey(password);
            keyPassword = password;
        }
        TreeMap<String, String> digests = new TreeMap<>();
        for (String line : aclLines) {
            List<String> tokens = new ArrayList<>(List.of(line.split(" ", -1)));
            String name = tokens.size() < 3 ? "" : tokens.get(1);
            if (tokens.contains("on") && (name.equals("default") || !internalAccounts.contains(name))) {
                digests.put(name, digest(canonical(tokens, !password.isEmpty())));
            }
        }
        return ConfigSnapshot.ofAccounts(ServerVersion.of(version) + "/" + digest("kind"), digests, this::digest);
    }

    /**
     * An account's rules in a canonical order. The order of categories matters; that of passwords does not. Redis 7.0
     * lists individual commands in a different order after each start.
     */
    private static String canonical(List<String> tokens, boolean withPasswords) {
        List<String> passwords =
                tokens.stream().filter(token -> token.startsWith("#")).sorted().toList();
        List<String> commands = tokens.stream()
                .filter(token -> token.matches("[+-][^@].*"))
                .sorted()
                .toList();
        List<String> rest = new ArrayList<>(tokens);
        rest.removeAll(passwords);
        rest.removeAll(commands);
        return String.join(" ", rest) + " " + String.join(" ", commands)
                + (withPasswords ? String.join(" ", passwords) : "");
    }

    private String digest(String text) {
        return HexFormat.of().formatHex(Hmac.SHA256.of(key, text), 0, DIGEST_BYTES);
    }

    private static byte[] deriveKey(String password) {
        try {
            return SecretKeyFactory.getInstance(ALGORITHM)
                    .generateSecret(new PBEKeySpec(password.toCharArray(), SALT, ROUNDS, 256))
                    .getEncoded();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this JVM does not support PBKDF2With" + ALGORITHM, e);
        }
    }
}
