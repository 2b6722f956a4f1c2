package org.haarbiter.master.admin;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.util.JsonRecyclerPools;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.CallerView;
import org.haarbiter.common.api.ChangeView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.MetricsText;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.master.admin.AdminException.Kind;
import org.haarbiter.master.admin.Route.Call;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The handlers that the {@link RouteTable} refers to. They block until the backend responds. Thread-safe. */
final class AdminHandlers {
    private static final int RECYCLED_BUFFERS = 4;

    private static final Logger LOG = LoggerFactory.getLogger(AdminHandlers.class);

    /** The session cookie's name. The cookie is sent only to this host, and only from pages of the same domain. */
    static final String SESSION_COOKIE = "__Host-ha";

    /** The field of a command that names the requester. */
    static final String ACTOR = "actor";

    private static final Pattern COOKIE_VALUE = Pattern.compile("[A-Za-z0-9+/=._~-]{0,500}");
    private static final int MAX_COMMAND_BYTES = 16 * 1024;
    private static final int MAX_CLAIMED_NAME_LENGTH = 100;
    private static final long RESPONSE_TIMEOUT_MILLIS = 10_000;
    private static final long HEALTH_TIMEOUT_MILLIS = 1_000;

    /**
     * The maximum number of concurrent audit log queries. A response with the full log uses several MB while it is
     * written.
     */
    private static final int MAX_LOG_QUERIES = 8;

    private static final long LOG_QUERY_WAIT_MILLIS = 2_000;

    private static final String JSON = "application/json; charset=utf-8";

    /**
     * A browser's login or logout.
     *
     * @param token a token from {@code hactl user add}; empty to log out
     */
    record SessionRequest(String token) {}

    /**
     * The routes of the API.
     *
     * @param routes the summary of each route, by method and path
     */
    record IndexView(SortedMap<String, String> routes) {
        static IndexView of(List<Route> routes) {
            TreeMap<String, String> summaries = new TreeMap<>();
            routes.forEach(route -> summaries.put(route.toString(), route.summary()));
            return new IndexView(summaries);
        }
    }

    /**
     * The health of one master.
     *
     * @param leader whether this master considers itself the leader
     * @param message why it is unhealthy; empty if it is healthy
     */
    record HealthView(boolean healthy, boolean leader, String message) {}

    /**
     * The Raft role of one master.
     *
     * @param leader whether this master considers itself the leader
     */
    record LeaderView(boolean leader) {}

    private final AdminBackend backend;
    private final CollectorRegistry metrics;
    private final Supplier<Authorizer> authorizer;
    private final Supplier<ConsoleSettings> consoleSettings;
    private final LeaderProxy leaderProxy;
    private final RemoteClusterClient remoteClusters;
    private final Semaphore logQuerySlots = new Semaphore(MAX_LOG_QUERIES);

    /** The last status sent and its encoded response. Guarded by this. */
    private Map.@Nullable Entry<StatusView, CachedResponse> cachedStatus;

    /** By default, each request thread would keep the buffers of its largest response, which add up to 10 MB. */
    private final ObjectMapper json = JsonMapper.builder(JsonFactory.builder()
                    .recyclerPool(JsonRecyclerPools.newBoundedPool(RECYCLED_BUFFERS))
                    .build())
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    AdminHandlers(
            AdminBackend backend,
            CollectorRegistry metrics,
            Supplier<Authorizer> authorizer,
            Supplier<ConsoleSettings> consoleSettings,
            LeaderProxy leaderProxy,
            RemoteClusterClient remoteClusters) {
        this.backend = backend;
        this.metrics = metrics;
        this.authorizer = authorizer;
        this.consoleSettings = consoleSettings;
        this.leaderProxy = leaderProxy;
        this.remoteClusters = remoteClusters;
    }

    /** Returns the result of one backend query as JSON. */
    Reply query(Function<AdminBackend, CompletableFuture<?>> query) throws AdminException, InterruptedException {
        return json(200, await(query.apply(backend)));
    }

    Reply status(Call call, boolean local) throws AdminException, InterruptedException {
        return statusResponse(await(backend.status(local))).toReply(call.request());
    }

    /** Starts computing the status. On failure, the next request for it reports the error. */
    void prefetchStatus() {
        var _ = backend.status(false).thenAccept(this::statusResponse);
    }

    /** Returns the encoded status, which is cached for all callers. */
    private synchronized CachedResponse statusResponse(StatusView status) {
        Map.Entry<StatusView, CachedResponse> cached = cachedStatus;
        if (cached == null || !cached.getKey().equals(status)) {
            try {
                cached = Map.entry(status, CachedResponse.of(JSON, json.writeValueAsBytes(status)));
            } catch (JsonProcessingException e) {
                throw new UncheckedIOException(e);
            }
            cachedStatus = cached;
        }
        return cached.getValue();
    }

    Reply auditLog(AdminBackend.LogQuery query, boolean local) throws AdminException, InterruptedException {
        if (query.epoch() > 0 && query.group() == null) {
            throw new AdminException(Kind.BAD_REQUEST, "epoch requires a group, because epochs are per group");
        }
        if (!logQuerySlots.tryAcquire(LOG_QUERY_WAIT_MILLIS, TimeUnit.MILLISECONDS)) {
            throw new AdminException(
                    Kind.OVERLOADED, MAX_LOG_QUERIES + " audit log queries are already running; retry later");
        }
        try {
            return json(200, await(backend.auditLog(query, local)));
        } finally {
            logQuerySlots.release();
        }
    }

    Reply backup(Call call, boolean local) throws AdminException, InterruptedException {
        LOG.info("backup requested from {}", call.request().remoteAddress());
        return json(200, await(backend.backup(local)));
    }

    /**
     * Returns one master's view. Proxies to another master only for the console, which cannot connect to it directly.
     */
    Reply master(Call call) throws AdminException, InterruptedException {
        String name = call.name();
        MastersView localView = await(backend.masters(true));
        if (localView.respondingMaster().equals(name)) {
            return json(200, localView);
        }
        MasterView other = localView.masters().stream()
                .filter(master -> master.name().equals(name) && !master.admin().isEmpty())
                .findFirst()
                .orElseThrow(() -> AdminException.notFound("no master '" + name
                        + "' (it must be a voter listed in the settings of " + localView.respondingMaster() + ")"));
        if (!call.request().headers().contains(LeaderProxy.PROXY_HEADER)) {
            throw AdminException.notFound("this is master " + localView.respondingMaster() + " (query " + name + " at "
                    + other.admin() + ")");
        }
        return leaderProxy.forward(
                "master " + name, HostPort.parse(other.admin()), call.request(), call.authenticatedCaller());
    }

    Reply remoteCluster(Call call) throws AdminException {
        return remoteClusters.status(call.name());
    }

    Reply caller(Call call) {
        boolean byCookie = !call.request().headers().contains(HttpHeaderNames.AUTHORIZATION)
                && AdminServer.authorization(call.request()) != null;
        return json(200, callerView(call.authenticatedCaller(), byCookie));
    }

    /**
     * Returns the given token as a cookie, or removes the cookie if the token is empty. The server keeps no session.
     */
    Reply session(Call call) throws AdminException, IOException {
        JsonNode token;
        try {
            token = json.readTree(call.request().body().toByteArray()).path("token");
        } catch (JsonProcessingException e) {
            throw new AdminException(Kind.BAD_REQUEST, "request: not JSON", e);
        }
        if (!token.isTextual() || !COOKIE_VALUE.matcher(token.textValue()).matches()) {
            throw new AdminException(Kind.BAD_REQUEST, "token: must be a token from 'hactl user add', or empty");
        }
        String attributes = "; Path=/; HttpOnly; Secure; SameSite=Strict";
        if (token.textValue().isEmpty()) {
            return new Reply(204, JSON, "")
                    .with(HttpHeaderNames.SET_COOKIE, SESSION_COOKIE + "=; Max-Age=0" + attributes);
        }
        Authorizer.Caller owner = authorizer.get().authenticate(CertificateNames.NONE, "Bearer " + token.textValue());
        return json(200, callerView(owner, true))
                .with(HttpHeaderNames.SET_COOKIE, SESSION_COOKIE + "=" + token.textValue() + attributes);
    }

    private CallerView callerView(Authorizer.Caller caller, boolean session) {
        TreeMap<String, String> requiredRoles = new TreeMap<>();
        AccessRole.byCommand().forEach((action, role) -> {
            if (!caller.role().covers(role)) {
                requiredRoles.put(action, role.label());
            }
        });
        ConsoleSettings console = consoleSettings.get();
        return new CallerView(
                caller.name() == null ? "" : caller.name(),
                caller.role().label(),
                requiredRoles,
                session,
                console.address(),
                console.links(),
                List.copyOf(console.clusters().keySet()));
    }

    Reply validate(Call call) throws AdminException, IOException, InterruptedException {
        AdminCommand command = parseCommand(call);
        authorizeUndo(call, command);
        return json(200, await(backend.validate(command)));
    }

    Reply execute(Call call) throws AdminException, IOException, InterruptedException {
        AdminCommand command = parseCommand(call);
        authorizeUndo(call, command);
        LOG.info(
                "{}: requested from {}",
                AdminCommandBinder.write(command),
                call.request().remoteAddress());
        CommandResult result = await(backend.execute(command));
        return json(result.accepted() ? 200 : 409, result);
    }

    /**
     * An undo needs the role that its change needed. An unknown ID fails here, because it could otherwise name an
     * admin's change by the time the command runs.
     */
    private void authorizeUndo(Call call, AdminCommand command) throws AdminException, InterruptedException {
        if (!(command instanceof AdminCommand.Undo undo)) {
            return;
        }
        if (undo.id() == 0) {
            throw new AdminException(Kind.BAD_REQUEST, "id: missing (required by undo)");
        }
        ChangeView change = await(backend.changes(new AdminBackend.ChangeQuery(undo.id(), null, null, 0, 1), false))
                .changes()
                .get(0);
        Authorizer.requireRole(
                call.authenticatedCaller(),
                Objects.requireNonNull(Authorizer.parseRole(change.undo().role())),
                "the undo of change " + undo.id() + " (" + change.command() + ")");
    }

    private AdminCommand parseCommand(Call call) throws AdminException, IOException {
        if (call.request().body().size() > MAX_COMMAND_BYTES) {
            throw new AdminException(
                    Kind.BAD_REQUEST,
                    "request: more than " + MAX_COMMAND_BYTES + " bytes (the size limit for a command)");
        }
        Authorizer.Caller caller = call.authenticatedCaller();
        try {
            if (!(json.readTree(call.request().body().toByteArray()) instanceof ObjectNode request)) {
                throw new AdminException(Kind.BAD_REQUEST, "request: must be one JSON object");
            }
            Authorizer.requireRole(
                    caller,
                    AccessRole.requiredBy(AdminCommandBinder.commandType(request)),
                    request.path(AdminCommandBinder.ACTION).textValue());
            JsonNode claimedName = request.path(ACTOR);
            return AdminCommandBinder.read(request.put(
                    ACTOR,
                    actorName(
                            caller,
                            claimedName.isTextual() ? claimedName.textValue().strip() : "")));
        } catch (JsonProcessingException e) {
            throw new AdminException(Kind.BAD_REQUEST, "request: not JSON: " + e.getOriginalMessage(), e);
        } catch (IllegalArgumentException e) {
            throw new AdminException(Kind.BAD_REQUEST, String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Returns the caller's name for the audit log. The authenticated name comes first. The name that the client claims
     * is unverified, but may help to identify the operator.
     */
    private static String actorName(Authorizer.Caller caller, String claimedName) {
        if (caller.name() == null) {
            return claimedName;
        }
        return claimedName.isEmpty() || claimedName.equals(caller.name())
                ? caller.name()
                : caller.name() + " (claims "
                        + (claimedName.length() > MAX_CLAIMED_NAME_LENGTH
                                ? claimedName.substring(0, MAX_CLAIMED_NAME_LENGTH)
                                : claimedName)
                        + ")";
    }

    Reply metrics() {
        return new Reply(200, MetricsText.CONTENT_TYPE, MetricsText.of(metrics));
    }

    Reply leader() {
        boolean isLeader = backend.isLeader();
        return json(isLeader ? 200 : 503, new LeaderView(isLeader));
    }

    Reply health() throws InterruptedException {
        try {
            await(backend.masters(true), HEALTH_TIMEOUT_MILLIS);
            return json(200, new HealthView(true, backend.isLeader(), ""));
        } catch (AdminException e) {
            return json(503, new HealthView(false, backend.isLeader(), String.valueOf(e.getMessage())));
        }
    }

    /** Waits until this master has the current roles and users. */
    void awaitCatchUp() throws AdminException, InterruptedException {
        await(backend.catchUp());
    }

    private static <T> T await(CompletableFuture<? extends T> future) throws AdminException, InterruptedException {
        return await(future, RESPONSE_TIMEOUT_MILLIS);
    }

    private static <T> T await(CompletableFuture<? extends T> future, long timeoutMillis)
            throws AdminException, InterruptedException {
        try {
            return future.get(timeoutMillis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new AdminException(
                    Kind.TIMEOUT,
                    "no response within " + timeoutMillis
                            + " ms: the master is overloaded or the quorum is lost; a command may still be executed"
                            + " (see hactl log)",
                    e);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause();
            while (cause instanceof CompletionException && cause.getCause() != null) {
                cause = cause.getCause();
            }
            if (cause instanceof AdminException adminException) {
                throw adminException;
            }
            LOG.error("the admin API's backend failed", cause);
            throw new AdminException(
                    Kind.INTERNAL_ERROR, "internal error, see the master's log: " + ErrorText.of(cause), e);
        }
    }

    Reply json(int status, Object value) {
        try {
            return new Reply(status, JSON, json.writeValueAsString(value));
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot serialize as JSON: " + value, e);
        }
    }
}
