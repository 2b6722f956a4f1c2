package org.haarbiter.member.settings;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.KeyIds;
import org.jspecify.annotations.Nullable;

/**
 * The callers and their rate limits: the settings that a running service can reload. All rates are requests per second
 * on one instance. Immutable.
 *
 * @param total the limit for all callers together, including their reserved shares
 * @param perSubject the limit for one caller's requests about the same member or account
 * @param callers the callers by name; includes {@link #ANONYMOUS} if requests without a token are allowed
 * @param byDigest the callers by the digests of their tokens, so that the duration of a lookup reveals no token
 */
public record TrafficRules(int total, int perSubject, Map<String, Caller> callers, Map<String, Caller> byDigest) {
    /** The caller of all requests without a token. */
    public static final String ANONYMOUS = "anonymous";

    private static final int MAX_RATE = 1_000_000;
    private static final String BEARER = "Bearer ";
    private static final Pattern TOKEN = Pattern.compile("[!-~]{16,200}");

    /**
     * An application that uses the service.
     *
     * @param rate its limit
     * @param reserved the part of the total limit that no other caller may use
     * @param search the address of its dedicated search cluster; null to use the shared one
     */
    public record Caller(
            String name, int rate, int reserved, @Nullable HostPort search) {}

    /**
     * Identifies the caller of a request. Ignores the header while no caller has a token, so that clients can send
     * theirs before the service requires them.
     *
     * @param authorization the Authorization header; null if the request has none
     * @return null if access is denied
     */
    public @Nullable Caller authenticate(@Nullable String authorization) {
        if (authorization == null || byDigest.isEmpty()) {
            return callers.get(ANONYMOUS);
        }
        return authorization.regionMatches(true, 0, BEARER, 0, BEARER.length())
                ? byDigest.get(digest(authorization.substring(BEARER.length()).strip()))
                : null;
    }

    /** The part of the total limit that is not reserved. */
    public int shared() {
        return total - callers.values().stream().mapToInt(Caller::reserved).sum();
    }

    static TrafficRules read(SettingsSection root) {
        Map<String, Caller> callers = new TreeMap<>();
        Map<String, Caller> byDigest = new TreeMap<>();
        root.sectionMap("callers", TrafficRules::nameError).forEach((name, section) -> {
            Caller caller = new Caller(
                    name,
                    section.intAt("rate", 1, MAX_RATE),
                    section.intAt("reserved", 0, 0, MAX_RATE),
                    section.has("search") ? section.hostPort("search") : null);
            section.check(
                    caller.reserved() <= caller.rate(),
                    "reserved",
                    caller.reserved(),
                    "must be at most the caller's rate, " + caller.rate());
            callers.put(name, caller);
            Path file = section.path("token-file");
            for (String token : readTokens(section, file)) {
                Caller owner = byDigest.computeIfAbsent(digest(token), key -> caller);
                section.check(
                        owner.equals(caller), "token-file", file, "must not contain a token of caller " + owner.name());
            }
        });
        SettingsSection limits = root.section("rate-limits");
        int total = limits.intAt("total", 5_000, 1, MAX_RATE);
        int anonymous = callers.isEmpty()
                ? limits.intAt(ANONYMOUS, total, 1, MAX_RATE)
                : limits.intAt(ANONYMOUS, 0, 0, MAX_RATE);
        if (anonymous > 0) {
            callers.put(ANONYMOUS, new Caller(ANONYMOUS, anonymous, 0, null));
        }
        TrafficRules rules = new TrafficRules(
                total,
                limits.intAt("per-subject", 50, 1, MAX_RATE),
                Collections.unmodifiableMap(callers),
                Map.copyOf(byDigest));
        limits.check(
                rules.shared() > 0,
                "total",
                total,
                "must be greater than the sum of the callers' reserved shares, " + (total - rules.shared()));
        return rules;
    }

    private static @Nullable String nameError(String name) {
        return name.equals(ANONYMOUS)
                ? "'anonymous' (must be another name: 'rate-limits.anonymous' limits the requests without a token)"
                : null;
    }

    private static List<String> readTokens(SettingsSection section, Path file) {
        String expected = "must contain one token per line, each of 16 to 200 ASCII characters without spaces";
        try {
            List<String> tokens = OwnerOnlyFile.read(file)
                    .lines()
                    .map(String::strip)
                    .filter(line -> !line.isEmpty())
                    .toList();
            section.check(
                    !tokens.isEmpty() && tokens.stream().allMatch(TOKEN.asMatchPredicate()),
                    "token-file",
                    file,
                    expected);
            return tokens;
        } catch (SettingsException e) {
            section.check(false, "token-file", file, "must contain the caller's token: " + e.getMessage());
            return List.of();
        }
    }

    private static String digest(String token) {
        return KeyIds.sha256(token.getBytes(StandardCharsets.UTF_8));
    }
}
