package org.haarbiter.common.join;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.tls.KeyIds;
import org.jspecify.annotations.Nullable;

/**
 * A join token, written {@code ID.SECRET.PIN}. The secret authenticates the joining host to the masters, and the pin
 * authenticates the masters to that host. All parts are hexadecimal.
 *
 * @param id the public name in listings and the audit log
 * @param secret 128 random bits
 * @param pin see {@link #pin(String, String)}
 */
public record JoinToken(String id, String secret, String pin) {
    /** The environment variable that may hold a token. */
    public static final String VARIABLE = "HA_JOIN_TOKEN";
    /** The lifetime of a token unless the operator chooses another. */
    public static final Duration DEFAULT_TTL = Duration.ofHours(1);

    private static final Pattern SYNTAX = Pattern.compile("([0-9a-f]{8})\\.([0-9a-f]{32})\\.([0-9a-f]{40})");

    /** Creates a random token. */
    public static JoinToken generate(String pin) {
        return new JoinToken(randomHex(4), randomHex(16), pin);
    }

    /** Returns this many cryptographically random bytes in hexadecimal. */
    public static String randomHex(int bytes) {
        byte[] random = new byte[bytes];
        new SecureRandom().nextBytes(random);
        return HexFormat.of().formatHex(random);
    }

    /**
     * 160 bits of the SHA-256 of the root CAs, in PEM, and of the cluster ID: several clusters may share a company CA.
     */
    public static String pin(String cluster, String ca) {
        return KeyIds.sha256((cluster.length() + ":" + cluster + ca).getBytes(StandardCharsets.UTF_8))
                .substring(0, 40);
    }

    /** Parses a token. The exception does not repeat the text. */
    public static JoinToken parse(String text) throws JoinException {
        Matcher parts = SYNTAX.matcher(text.strip());
        if (!parts.matches()) {
            throw new JoinException(
                    "the token is malformed (must be ID.SECRET.PIN, 82 characters, as 'hactl token create'"
                            + " prints it; got " + text.strip().length() + " characters)");
        }
        return new JoinToken(parts.group(1), parts.group(2), parts.group(3));
    }

    /** Whether any of the sources of {@link #resolve} is present. */
    public static boolean isGiven(@Nullable String option, @Nullable Path file, Map<String, String> environment) {
        return option != null || file != null || environment.containsKey(VARIABLE);
    }

    /** Takes the token from {@code --token} or {@code --token-file}, or else from {@link #VARIABLE}. */
    public static JoinToken resolve(@Nullable String option, @Nullable Path file, Map<String, String> environment)
            throws JoinException {
        if (option != null && file != null) {
            throw new JoinException("--token and --token-file are both given (must be only one of them)");
        }
        if (file != null) {
            try (InputStream in = Files.newInputStream(file)) {
                return parse(new String(in.readNBytes(1_000), StandardCharsets.UTF_8));
            } catch (IOException e) {
                throw new JoinException("--token-file: cannot read " + file + " (" + ErrorText.of(e) + ")", e);
            }
        }
        String text = option != null ? option : environment.get(VARIABLE);
        if (text == null) {
            throw new JoinException(
                    "missing --token, --token-file or " + VARIABLE + " ('hactl token create' prints one)");
        }
        return parse(text);
    }

    /** The SHA-256 of the secret, which is all that the masters store. */
    public String hash() {
        return KeyIds.sha256(secret.getBytes(StandardCharsets.UTF_8));
    }

    /** The complete token, including its secret. */
    public String text() {
        return id + "." + secret + "." + pin;
    }

    @Override
    public String toString() {
        return "token " + id;
    }
}
