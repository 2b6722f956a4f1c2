package org.haarbiter.master.admin;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AuditLogView;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.api.CallerView;
import org.haarbiter.common.api.ChangesView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ConfigView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.EndpointGroupView;
import org.haarbiter.common.api.EndpointsView;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.api.GroupHistoryView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.PlanView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.api.ScrapeTarget;
import org.haarbiter.common.api.SiteLossView;
import org.haarbiter.common.api.SiteView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.TransitionView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.master.admin.Route.Access;
import org.haarbiter.master.admin.Route.Call;

/**
 * The routes of the admin API. Dispatch, authorization, parameter validation, the {@link OpenApiDescription} and
 * {@code docs/reference/api.md} all derive from this table. Each path has one route.
 */
final class RouteTable {
    static final String STATUS_PATH = "/v1/status";
    static final String COMMANDS_PATH = "/v1/commands";

    private static final String CONSOLE_ONLY = " This route serves the console, and is experimental.";

    private static final QueryParameter LOCAL = QueryParameter.flag(
            "local", "Respond from this master's own state, which may be stale, even if it is not the leader.");
    private static final QueryParameter GROUP = QueryParameter.text("group", "Only this group.");
    private static final QueryParameter SINCE =
            QueryParameter.number("since", "The start of the period, in milliseconds since 1970.");
    private static final QueryParameter UNTIL =
            QueryParameter.number("until", "The end of the period, in milliseconds since 1970.");
    private static final QueryParameter AFTER =
            QueryParameter.number("after", "Only entries after this Raft log index. Use it to follow the log.");
    private static final QueryParameter EPOCH =
            QueryParameter.number("epoch", "Only the switch of this epoch. Requires `group`.");
    private static final QueryParameter LIMIT =
            QueryParameter.number("limit", 20, 1, 1_000, "The maximum number of switches, and of other events.");
    private static final QueryParameter CHANGE_ID = QueryParameter.number("id", "Only the change with this ID.");
    private static final QueryParameter CHANGE_LIMIT =
            QueryParameter.number("limit", 20, 1, 1_000, "The maximum number of changes.");
    private static final QueryParameter EVENT_KIND =
            QueryParameter.text("kind", "Only switches and events of this kind, such as `failover`.");
    private static final QueryParameter ACTOR =
            QueryParameter.text("actor", "Only entries by a rule or operator whose name contains this string.");
    private static final QueryParameter MEMBER = QueryParameter.text("member", "Only entries about this member.");
    private static final QueryParameter SITE =
            QueryParameter.text("site", "Count only the time while a group's primary was in this site.");
    private static final QueryParameter SWITCH_KIND =
            QueryParameter.choice("kind", List.of("switchover", "failover"), "The kind of switch.");
    private static final QueryParameter TARGET =
            QueryParameter.text("to", "The member to promote. The default is the best candidate.");
    private static final QueryParameter PLAN = QueryParameter.choice(
            "plan",
            List.of("none", "adopt", "release"),
            "Return the plan of this command instead of the progress. Repeat the request while the state is `planning`.");
    private static final QueryParameter NO_SWITCHOVER =
            QueryParameter.flag("noSwitchover", "Plan to keep the current primary.");
    private static final QueryParameter IGNORE_UNMANAGED =
            QueryParameter.flag("ignoreUnmanagedReplicas", "Plan an adoption although some replicas have no agent.");
    private static final QueryParameter VERIFY = QueryParameter.flag(
            "verify", "Query every authoritative server now instead of reporting the last verification.");

    static final List<Route> ROUTES = List.of(
            Route.get(
                            STATUS_PATH,
                            Access.VIEWER,
                            StatusView.class,
                            "Returns the status of the fleet. Supports gzip and `If-None-Match`.",
                            (handlers, call) -> handlers.status(call, call.flag(LOCAL)),
                            LOCAL)
                    .withResponse(304, Void.class),
            view(
                    "/v1/groups/{name}",
                    GroupView.class,
                    "Returns a group with its members, guarantees and problems.",
                    (backend, call) -> backend.group(call.name(), call.flag(LOCAL)),
                    LOCAL),
            view(
                    "/v1/groups/{name}/why",
                    WhyView.class,
                    "Returns the current result of every failover rule for a group.",
                    (backend, call) -> backend.explain(call.name(), call.flag(LOCAL)),
                    LOCAL),
            view(
                    "/v1/groups/{name}/history",
                    GroupHistoryView.class,
                    "Returns a group's replication lag and commit wait in the last hour.",
                    (backend, call) -> backend.history(call.name(), call.flag(LOCAL)),
                    LOCAL),
            view(
                    "/v1/groups/{name}/plan",
                    PlanView.class,
                    "Returns a dry run of a switchover or failover.",
                    (backend, call) -> backend.plan(new AdminBackend.PlanQuery(
                            call.name(), "failover".equals(call.text(SWITCH_KIND)), call.text(TARGET))),
                    SWITCH_KIND,
                    TARGET),
            view(
                    "/v1/groups/{name}/transition",
                    TransitionView.class,
                    "Returns the progress of a group's adoption or release, or the plan for one.",
                    (backend, call) -> backend.transition(new AdminBackend.TransitionQuery(
                            call.name(),
                            "none".equals(call.text(PLAN)) ? null : call.text(PLAN),
                            call.flag(NO_SWITCHOVER),
                            call.flag(IGNORE_UNMANAGED))),
                    PLAN,
                    NO_SWITCHOVER,
                    IGNORE_UNMANAGED),
            view(
                    "/v1/sites/{name}",
                    SiteView.class,
                    "Returns a site and the groups that an evacuation or failback would move.",
                    (backend, call) -> backend.site(call.name(), call.flag(LOCAL)),
                    LOCAL),
            view(
                    "/v1/sites/{name}/loss",
                    SiteLossView.class,
                    "Returns what the loss of a site would do to the masters and to each group.",
                    (backend, call) -> backend.siteLoss(call.name())),
            view(
                    "/v1/dns",
                    DnsView.class,
                    "Returns the desired DNS records and the state of each authoritative server.",
                    (backend, call) -> backend.dns(call.text(GROUP), call.flag(VERIFY), call.flag(LOCAL)),
                    GROUP,
                    VERIFY,
                    LOCAL),
            view(
                    "/v1/endpoints",
                    EndpointsView.class,
                    "Returns all endpoint groups.",
                    (backend, call) -> backend.endpoints(call.flag(LOCAL)),
                    LOCAL),
            view(
                    "/v1/endpoints/{name}",
                    EndpointGroupView.class,
                    "Returns an endpoint group with each master's health check results.",
                    (backend, call) -> backend.endpointGroup(call.name(), call.flag(LOCAL)),
                    LOCAL),
            Route.get(
                    "/v1/log",
                    Access.VIEWER,
                    AuditLogView.class,
                    "Returns switches and other events from the audit log.",
                    (handlers, call) -> handlers.auditLog(logQuery(call), call.flag(LOCAL)),
                    GROUP,
                    EPOCH,
                    LIMIT,
                    SINCE,
                    UNTIL,
                    AFTER,
                    EVENT_KIND,
                    ACTOR,
                    MEMBER,
                    LOCAL),
            view(
                    "/v1/changes",
                    ChangesView.class,
                    "Returns the operators' changes and the release markers, with the values before and after.",
                    (backend, call) -> backend.changes(
                            new AdminBackend.ChangeQuery(
                                    call.number(CHANGE_ID),
                                    call.text(GROUP),
                                    call.text(ACTOR),
                                    call.number(SINCE),
                                    (int) call.number(CHANGE_LIMIT)),
                            call.flag(LOCAL)),
                    CHANGE_ID,
                    GROUP,
                    ACTOR,
                    SINCE,
                    CHANGE_LIMIT,
                    LOCAL),
            view(
                    "/v1/report",
                    ReportView.class,
                    "Returns the write availability of groups and sites, the open problems and a capacity forecast."
                            + " The forecast is experimental.",
                    (backend, call) ->
                            backend.report(call.text(GROUP), call.text(SITE), call.number(SINCE), call.flag(LOCAL)),
                    GROUP,
                    SITE,
                    SINCE,
                    LOCAL),
            view(
                    "/v1/config",
                    ConfigView.class,
                    "Returns the shared settings and the users.",
                    (backend, call) -> backend.config(call.flag(LOCAL)),
                    LOCAL),
            view(
                    "/v1/masters",
                    MastersView.class,
                    "Returns the masters and the state of the Raft quorum.",
                    (backend, call) -> backend.masters(call.flag(LOCAL)),
                    LOCAL),
            Route.get(
                    "/v1/masters/{name}",
                    Access.VIEWER,
                    MastersView.class,
                    "Returns the masters as the named master sees them. Any other master returns 404 unless the request"
                            + " has the header `" + LeaderProxy.PROXY_HEADER + ": 1`." + CONSOLE_ONLY,
                    AdminHandlers::master),
            Route.get(
                    "/v1/clusters/{name}",
                    Access.VIEWER,
                    StatusView.class,
                    "Returns the status of another arbiter cluster. The cluster must be listed in `console.clusters`."
                            + " The response is always compressed with gzip." + CONSOLE_ONLY,
                    AdminHandlers::remoteCluster),
            Route.get(
                    "/v1/targets",
                    Access.METRICS,
                    ScrapeTarget[].class,
                    "Lists all masters and agents for Prometheus' HTTP service discovery. Every master responds, even without a leader.",
                    (handlers, call) -> handlers.query(AdminBackend::scrapeTargets)),
            Route.get(
                    "/v1/enrollments",
                    Access.ADMIN,
                    EnrollmentsView.class,
                    "Returns the join tokens, without their secrets, and the certificates that the masters have issued."
                            + " The status is 404 if the masters issue no certificates.",
                    (handlers, call) -> handlers.query(backend -> backend.enrollments(call.flag(LOCAL))),
                    LOCAL),
            Route.get(
                    "/v1/backup",
                    Access.ADMIN,
                    Backup.class,
                    "Returns a backup of the replicated state.",
                    (handlers, call) -> handlers.backup(call, call.flag(LOCAL)),
                    LOCAL),
            Route.post(
                            COMMANDS_PATH,
                            Access.PER_COMMAND,
                            AdminCommand.class,
                            CommandResult.class,
                            "Executes a command. The response is sent once the command is committed; a switch or rebuild"
                                    + " continues afterwards. Status 409 means that the command was rejected and nothing"
                                    + " changed.",
                            AdminHandlers::execute)
                    .withResponse(409, CommandResult.class),
            Route.post(
                    "/v1/plans",
                    Access.PER_COMMAND,
                    AdminCommand.class,
                    CommandResult.class,
                    "Validates a command without executing it. Commands on masters, `repair-dns` and `send-report` have no dry run.",
                    AdminHandlers::validate),
            Route.get(
                    "/v1/me",
                    Access.VIEWER,
                    CallerView.class,
                    "Returns the caller's name and role.",
                    AdminHandlers::caller),
            Route.post(
                            "/v1/session",
                            Access.PUBLIC,
                            AdminHandlers.SessionRequest.class,
                            CallerView.class,
                            "Logs a browser in by returning its token as a cookie. An empty token removes the cookie, with"
                                    + " status 204." + CONSOLE_ONLY,
                            AdminHandlers::session)
                    .withResponse(204, Void.class),
            Route.get(
                    "/v1/openapi.json",
                    Access.VIEWER,
                    JsonNode.class,
                    "Returns the OpenAPI 3.1 description of this API.",
                    (handlers, call) -> handlers.json(200, OpenApiDescription.of(RouteTable.ROUTES))),
            Route.get(
                    "/",
                    Access.VIEWER,
                    AdminHandlers.IndexView.class,
                    "Lists the routes. A browser is redirected to the console instead.",
                    (handlers, call) -> handlers.json(200, AdminHandlers.IndexView.of(RouteTable.ROUTES))),
            Route.get(
                    "/metrics",
                    Access.METRICS,
                    String.class,
                    "Returns this master's metrics in the Prometheus text format.",
                    (handlers, call) -> handlers.metrics()),
            Route.get(
                            "/health",
                            Access.PUBLIC,
                            AdminHandlers.HealthView.class,
                            "Returns 200 while this master's decision thread is responsive, otherwise 503.",
                            (handlers, call) -> handlers.health())
                    .withResponse(503, AdminHandlers.HealthView.class),
            Route.get(
                            "/leader",
                            Access.PUBLIC,
                            AdminHandlers.LeaderView.class,
                            "Returns 200 on the leader and 503 on any other master.",
                            (handlers, call) -> handlers.leader())
                    .withResponse(503, AdminHandlers.LeaderView.class));

    private RouteTable() {}

    /** A route that returns the result of one backend query to a viewer. */
    private static <T> Route view(
            String path,
            Class<T> type,
            String description,
            BiFunction<AdminBackend, Call, CompletableFuture<T>> query,
            QueryParameter... parameters) {
        return Route.get(
                path,
                Access.VIEWER,
                type,
                description,
                (handlers, call) -> handlers.query(backend -> query.apply(backend, call)),
                parameters);
    }

    private static AdminBackend.LogQuery logQuery(Call call) {
        return new AdminBackend.LogQuery(
                call.text(GROUP),
                call.number(EPOCH),
                (int) call.number(LIMIT),
                call.number(SINCE),
                call.number(AFTER),
                call.text(UNTIL) == null ? Long.MAX_VALUE : call.number(UNTIL),
                call.text(EVENT_KIND),
                call.text(ACTOR),
                call.text(MEMBER));
    }
}
