package org.haarbiter.agent.daemon;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.ServerHealth;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;

/**
 * Health checks that tell load balancers whether this server may receive writes or reads. They use the health published
 * by the agent loop and the clock, so an expired lease is detected immediately even if the loop is hung. Thread-safe.
 */
public final class HealthChecks {
    private static final int OK = 200;
    private static final int BAD_REQUEST = 400;
    private static final int NOT_FOUND = 404;
    private static final int UNAVAILABLE = 503;

    private static final Map<String, Check> CHECKS = checks();
    private static final Pattern DURATION = Pattern.compile("([0-9]{1,9})(ms|s|m)");

    private enum Check {
        PRIMARY,
        REPLICA,
        READABLE,
        HEALTH,
        LIVENESS
    }

    /**
     * A health check response.
     *
     * @param status the HTTP status
     * @param body the members of a JSON object: numbers, strings and nulls
     */
    public record Response(int status, Map<String, @Nullable Object> body) {
        public Response {
            body = Collections.unmodifiableMap(new LinkedHashMap<>(body));
        }
    }

    /** Whether the server passes the check, and why not; the reason is empty if it passes. */
    private record Result(boolean passed, String reason) {
        static final Result PASS = new Result(true, "");

        static Result fail(String reason) {
            return new Result(false, reason);
        }
    }

    private final MemberIdentity identity;
    private final Supplier<@Nullable ServerHealth> healthSupplier;
    private final LongPredicate leaseValid;
    private final Ticker ticker;
    private final long staleNanos;

    /**
     * Creates the health checks for one server.
     *
     * @param healthSupplier supplies the loop's latest health; null before its first probe
     * @param leaseValid tests whether the lease currently allows writes in an epoch
     * @param staleMillis the age at which a probe is stale
     */
    public HealthChecks(
            MemberIdentity identity,
            Supplier<@Nullable ServerHealth> healthSupplier,
            LongPredicate leaseValid,
            Ticker ticker,
            int staleMillis) {
        this.identity = identity;
        this.healthSupplier = healthSupplier;
        this.leaseValid = leaseValid;
        this.ticker = ticker;
        this.staleNanos = TimeUnit.MILLISECONDS.toNanos(staleMillis);
    }

    private static Map<String, Check> checks() {
        Map<String, Check> checks = new LinkedHashMap<>();
        // HAProxy's default path.
        checks.put("/", Check.PRIMARY);
        checks.put("/primary", Check.PRIMARY);
        checks.put("/read-write", Check.PRIMARY);
        checks.put("/replica", Check.REPLICA);
        checks.put("/read-only", Check.READABLE);
        checks.put("/readiness", Check.READABLE);
        checks.put("/health", Check.HEALTH);
        checks.put("/liveness", Check.LIVENESS);
        return checks;
    }

    /**
     * Responds to a request.
     *
     * @param query the raw query string; null if there is none
     */
    public Response respond(String path, @Nullable String query) {
        Check check = CHECKS.get(path);
        if (check == null) {
            return rejection(
                    NOT_FOUND, "unknown path '" + path + "' (valid paths: " + String.join(", ", CHECKS.keySet()) + ")");
        }
        long maxLagMillis = Long.MAX_VALUE;
        if (query != null && !query.isEmpty()) {
            Matcher lag = query.startsWith("max-lag=") ? DURATION.matcher(query.substring("max-lag=".length())) : null;
            boolean supportsLag = check == Check.REPLICA || check == Check.READABLE;
            if (lag == null || !supportsLag || !lag.matches()) {
                return rejection(
                        BAD_REQUEST,
                        "invalid query '" + query
                                + "': only /replica, /read-only and /readiness accept a query, max-lag=TIME, where TIME is a number"
                                + " followed by ms, s or m, such as max-lag=500ms");
            }
            maxLagMillis = Long.parseLong(lag.group(1))
                    * switch (lag.group(2)) {
                        case "ms" -> 1;
                        case "s" -> 1_000;
                        default -> 60_000;
                    };
        }
        ServerHealth health = healthSupplier.get();
        long ageNanos = health == null ? Long.MAX_VALUE : ticker.nanos() - health.probedNanos();
        Result result = health == null
                ? Result.fail("the agent is not probing its server: it is starting or stopping")
                : ageNanos > staleNanos
                        ? Result.fail("the agent last probed its server " + TimeUnit.NANOSECONDS.toMillis(ageNanos)
                                + " ms ago")
                        : evaluate(check, health, maxLagMillis);
        Map<String, @Nullable Object> body = new LinkedHashMap<>();
        body.put("group", identity.group());
        body.put("member", identity.member());
        body.put("site", identity.site());
        if (health != null) {
            body.put("state", lowerName(health.state()));
            TargetRole role = health.role();
            body.put("role", role == null ? "none" : lowerName(role));
            body.put("epoch", health.epoch());
            body.put("writableEpoch", health.writableEpoch());
            body.put("lagMillis", health.lagMillis() < 0 ? null : health.lagMillis());
            body.put("lastProbeMillisAgo", TimeUnit.NANOSECONDS.toMillis(ageNanos));
        }
        body.put("reason", result.reason());
        return new Response(result.passed() ? OK : UNAVAILABLE, body);
    }

    private Result evaluate(Check check, ServerHealth health, long maxLagMillis) {
        boolean forClients = check != Check.LIVENESS && check != Check.HEALTH;
        if (health.standby() && forClients) {
            // A standby agent's goal is stale: it dates from when the agent was active.
            return Result.fail("this agent is on standby; the elected node's agent manages the cluster");
        }
        if (check != Check.LIVENESS && health.state() != ServerState.RUNNING) {
            return Result.fail("the server is " + lowerName(health.state())
                    + (health.detail().isEmpty() ? "" : ": " + health.detail()));
        }
        return switch (check) {
            case LIVENESS, HEALTH -> Result.PASS;
            case PRIMARY -> checkPrimary(health);
            case REPLICA -> checkReplica(health, maxLagMillis);
            case READABLE -> {
                Result asPrimary = checkPrimary(health);
                yield asPrimary.passed() ? asPrimary : checkReplica(health, maxLagMillis);
            }
        };
    }

    private Result checkPrimary(ServerHealth health) {
        if (health.observedPrimary()) {
            return Result.PASS;
        }
        if (health.writableEpoch() == 0) {
            return Result.fail(
                    health.role() == TargetRole.PRIMARY
                            ? "the server is not writable"
                            : "the server is not the primary");
        }
        return leaseValid.test(health.writableEpoch())
                ? Result.PASS
                : Result.fail("the lease for epoch " + health.writableEpoch() + " has expired");
    }

    private static Result checkReplica(ServerHealth health, long maxLagMillis) {
        if (!health.replicating()) {
            return Result.fail("the server is not replicating from the primary");
        }
        if (health.rejectsReads()) {
            return Result.fail("the server rejects reads (see hactl status), or was the primary until recently");
        }
        if (maxLagMillis == Long.MAX_VALUE) {
            return Result.PASS;
        }
        if (health.lagMillis() < 0) {
            return Result.fail("the replication lag is unknown");
        }
        return health.lagMillis() <= maxLagMillis
                ? Result.PASS
                : Result.fail("the replica is " + health.lagMillis() + " ms behind (max-lag " + maxLagMillis + " ms)");
    }

    private static Response rejection(int status, String reason) {
        return new Response(status, Map.of("reason", reason));
    }

    private static String lowerName(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT);
    }
}
