package org.haarbiter.master.admin;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The API tokens of users and programs, as lines of {@code NAME ROLE SHA256}. The last field is the token's hash in
 * hexadecimal, so the file reveals no token. A token must be random, not a password: its hash is neither salted nor
 * slow. Changes take effect within a second; an invalid file is ignored and reported by {@link #problem}. Thread-safe;
 * may block on file I/O.
 */
public final class TokenFile {
    private static final Logger LOG = LoggerFactory.getLogger(TokenFile.class);
    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final Pattern HASH = Pattern.compile("[0-9a-fA-F]{64}");

    private record Token(Authorizer.Caller owner, String hash) {}

    private final Path file;
    private final Ticker ticker;
    private String content;
    private List<Token> tokens;
    private @Nullable Problem problem;
    private long lastPollNanos;

    /**
     * Reads the file.
     *
     * @throws SettingsException listing each invalid line, or if the file is readable by users other than its owner
     */
    public TokenFile(Path file, Ticker ticker) {
        this.file = file;
        this.ticker = ticker;
        this.content = OwnerOnlyFile.read(file);
        this.tokens = parse(file, content);
        this.lastPollNanos = ticker.nanos();
    }

    /** Returns the token's owner; null if the token is unknown. Takes constant time for unknown tokens. */
    synchronized Authorizer.@Nullable Caller owner(String token) {
        reloadIfChanged();
        byte[] hash = sha256(token);
        Authorizer.Caller owner = null;
        for (Token entry : tokens) {
            if (MessageDigest.isEqual(HexFormat.of().parseHex(entry.hash()), hash)) {
                owner = entry.owner();
            }
        }
        return owner;
    }

    /** Returns why the current file is unusable, without a subject; null if it is valid. */
    public synchronized @Nullable Problem problem() {
        reloadIfChanged();
        return problem;
    }

    private void reloadIfChanged() {
        long now = ticker.nanos();
        if (now - lastPollNanos < POLL_NANOS) {
            return;
        }
        lastPollNanos = now;
        Problem found = null;
        try {
            String newContent = OwnerOnlyFile.read(file);
            if (!newContent.equals(content)) {
                tokens = parse(file, newContent);
                content = newContent;
                LOG.info("access: {} has changed; {} tokens", file, tokens.size());
            }
        } catch (SettingsException e) {
            found = Problem.warning(
                    ProblemCode.TOKEN_FILE_INVALID,
                    Problem.withPeriod("The token file cannot be used: " + e.getMessage())
                            + " The tokens that were read before stay valid.",
                    "Fix the file. It is reloaded without a restart.");
        }
        if (found != null && !found.equals(problem)) {
            LOG.warn("{}", found);
        }
        problem = found;
    }

    private static List<Token> parse(Path file, String content) {
        List<Token> tokens = new ArrayList<>();
        List<String> errors = new ArrayList<>();
        TreeSet<String> hashes = new TreeSet<>();
        int lineNumber = 0;
        for (String line : content.split("\n", -1)) {
            lineNumber++;
            String text = line.strip();
            if (text.isEmpty() || text.startsWith("#")) {
                continue;
            }
            String[] fields = text.split("\\s+", -1);
            AccessRole role = fields.length == 3 ? Authorizer.parseRole(fields[1]) : null;
            // Do not echo the line: it may contain a plain-text token.
            if (role == null
                    || !Authorizer.NAME.matcher(fields[0]).matches()
                    || !HASH.matcher(fields[2]).matches()) {
                errors.add(file + ":" + lineNumber
                        + ": must be NAME ROLE SHA256, with a role of viewer, operator or admin, and the hash of the token in 64"
                        + " hexadecimal digits");
            } else if (!hashes.add(fields[2].toLowerCase(Locale.ROOT))) {
                errors.add(file + ":" + lineNumber + ": duplicate token (each must have one owner)");
            } else {
                tokens.add(new Token(new Authorizer.Caller(fields[0], role), fields[2]));
            }
        }
        if (!errors.isEmpty()) {
            throw new SettingsException(errors, null);
        }
        return List.copyOf(tokens);
    }

    private static byte[] sha256(String token) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.UTF_8));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
