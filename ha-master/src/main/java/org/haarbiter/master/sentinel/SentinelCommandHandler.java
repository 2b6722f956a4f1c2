package org.haarbiter.master.sentinel;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeSet;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * Handles one client's commands and holds its session: protocol version, identity and subscriptions. Pure, except that
 * it reads the groups. Confined to the thread of the client's connection.
 */
final class SentinelCommandHandler {

    /** The information about this master that every session needs. */
    record ServerInfo(
            String id,
            List<HostPort> peers,
            List<String> peerIds,
            @Nullable Credentials credentials) {}

    /** The Redis groups in this master's current state. */
    interface GroupSource {
        /** All Redis groups, by name. */
        SortedMap<String, SentinelGroup> all();

        /** The Redis group with this name; null if there is none. */
        @Nullable
        SentinelGroup get(String name);
    }

    /** The response to a request. */
    record Response(List<RespReply> replies, boolean closeAfter) {
        static Response of(RespReply reply) {
            return new Response(List.of(reply), false);
        }
    }

    private static final int MAX_SUBSCRIPTIONS = 64;

    /** The user name of clients that give none. */
    private static final String DEFAULT_USER = "default";

    /** The reported Redis version. Clients infer the supported protocol features from it. */
    private static final String REDIS_VERSION = "7.2.0";

    private static final RespReply HELP = RespReply.bulkStrings(
            "SENTINEL <subcommand> [<arg> ...]. Subcommands are:",
            "CKQUORUM <name>",
            "GET-MASTER-ADDR-BY-NAME <name>",
            "HELP",
            "MASTER <name>",
            "MASTERS",
            "MYID",
            "PENDING-SCRIPTS",
            "REPLICAS <name>",
            "SENTINELS <name>");

    private final ServerInfo serverInfo;
    private final long clientId;
    private final GroupSource groups;
    private final TreeSet<String> channels = new TreeSet<>();
    private final TreeSet<String> patterns = new TreeSet<>();
    private int version = 2;
    private boolean authenticated;
    private String clientName = "";

    SentinelCommandHandler(ServerInfo serverInfo, long clientId, GroupSource groups) {
        this.serverInfo = serverInfo;
        this.clientId = clientId;
        this.groups = groups;
        this.authenticated = serverInfo.credentials() == null;
    }

    /** The client's protocol version: 2 or 3. */
    int version() {
        return version;
    }

    /** Whether the client has logged in, or needs no login. */
    boolean isAuthenticated() {
        return authenticated;
    }

    /** The messages that this client gets for an event; empty if it hasn't subscribed to the event. */
    List<RespReply> messagesFor(String channel, String message) {
        List<RespReply> messages = new ArrayList<>();
        if (channels.contains(channel)) {
            messages.add(push("message", channel, message));
        }
        for (String pattern : patterns) {
            if (new Glob(pattern).matches(channel)) {
                messages.add(push("pmessage", pattern, channel, message));
            }
        }
        return messages;
    }

    private static RespReply push(String... args) {
        return new RespReply.Push(RespReply.bulkStrings(args).items());
    }

    /** True if the response depends on the groups, so this master must first catch up with the quorum. */
    boolean needsGroups(List<String> request) {
        return authenticated
                && List.of("SENTINEL", "INFO", "ROLE").contains(upperArg(request, 0))
                && !upperArg(request, 1).equals("MYID");
    }

    /** The group whose primary's address the request asks for; null for any other request. */
    static @Nullable String primaryAskedFor(List<String> request) {
        return request.size() == 3 && upperArg(request, 1).equals("GET-MASTER-ADDR-BY-NAME") ? request.get(2) : null;
    }

    Response handle(List<String> request) {
        if (request.isEmpty()) {
            // Like Redis, for an empty line.
            return new Response(List.of(), false);
        }
        String command = upperArg(request, 0);
        if (!authenticated && !List.of("AUTH", "HELLO", "QUIT").contains(command)) {
            return Response.of(new RespReply.Failure("NOAUTH Authentication required."));
        }
        if (version == 2
                && isSubscribed()
                && !List.of("SUBSCRIBE", "PSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "PING", "QUIT")
                        .contains(command)) {
            return Response.of(RespReply.error("Can't execute '" + request.get(0)
                    + "': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT are allowed in this context"));
        }
        return switch (command) {
            case "HELLO" -> hello(request);
            case "AUTH" -> auth(request);
            case "PING" -> Response.of(ping(request));
            case "CLIENT" -> Response.of(client(request));
            case "SENTINEL" -> Response.of(sentinel(request));
            case "SUBSCRIBE", "PSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE" -> updateSubscriptions(command, request);
            case "ROLE" ->
                Response.of(new RespReply.Array(List.of(
                        new RespReply.BulkString("sentinel"),
                        RespReply.bulkStrings(groups.all().keySet().toArray(String[]::new)))));
            case "INFO" -> Response.of(new RespReply.BulkString(info(request)));
            case "COMMAND" ->
                Response.of(
                        upperArg(request, 1).equals("COUNT") ? new RespReply.Int(0) : new RespReply.Array(List.of()));
            case "QUIT" -> new Response(List.of(RespReply.OK), true);
            default ->
                Response.of(RespReply.error("unknown command '" + request.get(0)
                        + "' (this is a master of HA Arbiter, which emulates Sentinel)"));
        };
    }

    private static String upperArg(List<String> request, int index) {
        return index < request.size() ? request.get(index).toUpperCase(Locale.ROOT) : "";
    }

    private static RespReply wrongArity(String command) {
        return RespReply.error("wrong number of arguments for '" + command.toLowerCase(Locale.ROOT) + "' command");
    }

    // ---- the connection

    private Response hello(List<String> request) {
        int requestedVersion = version;
        int index = 1;
        if (request.size() > 1) {
            switch (request.get(1)) {
                case "2" -> requestedVersion = 2;
                case "3" -> requestedVersion = 3;
                default -> {
                    return Response.of(new RespReply.Failure("NOPROTO unsupported protocol version"));
                }
            }
            index = 2;
        }
        String newName = clientName;
        boolean authenticatedNow = authenticated;
        while (index < request.size()) {
            if (upperArg(request, index).equals("AUTH") && index + 2 < request.size()) {
                if (!credentialsMatch(request.get(index + 1), request.get(index + 2))) {
                    return Response.of(wrongPassword());
                }
                authenticatedNow = true;
                index += 3;
            } else if (upperArg(request, index).equals("SETNAME") && index + 1 < request.size()) {
                newName = request.get(index + 1);
                index += 2;
            } else {
                return Response.of(RespReply.error("Syntax error in HELLO option '" + request.get(index) + "'"));
            }
        }
        if (!authenticatedNow) {
            return Response.of(
                    new RespReply.Failure("NOAUTH HELLO must be called with the client already authenticated, otherwise"
                            + " the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select"
                            + " the RESP protocol version at the same time"));
        }
        authenticated = true;
        clientName = newName;
        version = requestedVersion;
        LinkedHashMap<String, RespReply> fields = new LinkedHashMap<>();
        fields.put("server", new RespReply.BulkString("redis"));
        fields.put("version", new RespReply.BulkString(REDIS_VERSION));
        fields.put("proto", new RespReply.Int(version));
        fields.put("id", new RespReply.Int(clientId));
        fields.put("mode", new RespReply.BulkString("sentinel"));
        fields.put("role", new RespReply.BulkString("master"));
        fields.put("modules", new RespReply.Array(List.of()));
        return Response.of(new RespReply.Fields(fields));
    }

    private Response auth(List<String> request) {
        if (request.size() < 2 || request.size() > 3) {
            return Response.of(wrongArity("auth"));
        }
        boolean valid = request.size() == 2
                ? credentialsMatch(DEFAULT_USER, request.get(1))
                : credentialsMatch(request.get(1), request.get(2));
        authenticated |= valid;
        return Response.of(valid ? RespReply.OK : wrongPassword());
    }

    private static RespReply wrongPassword() {
        return new RespReply.Failure("WRONGPASS invalid username-password pair or user is disabled.");
    }

    /**
     * True if the credentials are valid. If no password is required, any password is accepted, as by a Sentinel whose
     * default user has none; many clients are configured with an unneeded password. A client that sends only a password
     * authenticates as the default user.
     */
    private boolean credentialsMatch(String user, String password) {
        Credentials credentials = serverInfo.credentials();
        return credentials == null
                || ((user.equals(DEFAULT_USER) || constantTimeEquals(credentials.user(), user))
                        && constantTimeEquals(credentials.password(), password));
    }

    /** Compares two strings in constant time. */
    private static boolean constantTimeEquals(String a, String b) {
        return MessageDigest.isEqual(a.getBytes(StandardCharsets.UTF_8), b.getBytes(StandardCharsets.UTF_8));
    }

    private RespReply ping(List<String> request) {
        if (request.size() > 2) {
            return wrongArity("ping");
        }
        if (version == 2 && isSubscribed()) {
            return RespReply.bulkStrings("pong", request.size() == 2 ? request.get(1) : "");
        }
        return request.size() == 2 ? new RespReply.BulkString(request.get(1)) : new RespReply.SimpleString("PONG");
    }

    private RespReply client(List<String> request) {
        return switch (upperArg(request, 1)) {
            case "ID" -> new RespReply.Int(clientId);
            case "GETNAME" -> clientName.isEmpty() ? RespReply.NULL_ARRAY : new RespReply.BulkString(clientName);
            case "SETNAME" -> {
                if (request.size() != 3) {
                    yield wrongArity("client|setname");
                }
                clientName = request.get(2);
                yield RespReply.OK;
            }
            case "SETINFO", "MAINT_NOTIFICATIONS", "CAPA", "NO-EVICT", "NO-TOUCH" -> RespReply.OK;
            default ->
                RespReply.error("unknown subcommand '" + (request.size() > 1 ? request.get(1) : "")
                        + "' of CLIENT (known: ID, GETNAME, SETNAME, SETINFO)");
        };
    }

    // ---- subscriptions

    private boolean isSubscribed() {
        return !channels.isEmpty() || !patterns.isEmpty();
    }

    private Response updateSubscriptions(String command, List<String> request) {
        boolean subscribing = !command.contains("UNSUB");
        boolean byPattern = command.startsWith("P");
        List<String> targets = new ArrayList<>(request.subList(1, request.size()));
        if (subscribing && targets.isEmpty()) {
            return Response.of(wrongArity(command));
        }
        if (subscribing && channels.size() + patterns.size() + targets.size() > MAX_SUBSCRIPTIONS) {
            return Response.of(
                    RespReply.error("too many subscriptions (at most " + MAX_SUBSCRIPTIONS + " for a client)"));
        }
        if (!subscribing && targets.isEmpty()) {
            targets.addAll(byPattern ? patterns : channels);
        }
        List<RespReply> replies = new ArrayList<>();
        for (String target : targets) {
            TreeSet<String> subscribed = byPattern ? patterns : channels;
            boolean _ = subscribing ? subscribed.add(target) : subscribed.remove(target);
            replies.add(subscriptionReply(command, new RespReply.BulkString(target)));
        }
        if (replies.isEmpty()) {
            replies.add(subscriptionReply(command, RespReply.NULL_ARRAY));
        }
        return new Response(replies, false);
    }

    private RespReply subscriptionReply(String command, RespReply target) {
        return new RespReply.Push(List.of(
                new RespReply.BulkString(command.toLowerCase(Locale.ROOT)),
                target,
                new RespReply.Int(channels.size() + patterns.size())));
    }

    // ---- SENTINEL subcommands

    private RespReply sentinel(List<String> request) {
        String subcommand = upperArg(request, 1);
        return switch (subcommand) {
            case "MYID" -> new RespReply.BulkString(serverInfo.id());
            case "MASTERS" ->
                new RespReply.Array(
                        groups.all().values().stream().map(this::primaryReply).toList());
            case "GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS", "SLAVES", "SENTINELS", "CKQUORUM" -> {
                if (request.size() != 3) {
                    yield wrongArity("sentinel|" + subcommand);
                }
                yield groupReply(subcommand, groups.get(request.get(2)));
            }
            case "HELP" -> HELP;
            case "PENDING-SCRIPTS" -> new RespReply.Array(List.of());
            case "FAILOVER",
                    "RESET",
                    "SET",
                    "MONITOR",
                    "REMOVE",
                    "FLUSHCONFIG",
                    "CONFIG",
                    "SIMULATE-FAILURE",
                    "DEBUG" ->
                RespReply.error(
                        "SENTINEL " + subcommand + " is not available: this is a master of HA Arbiter, which supports"
                                + " only queries (use hactl switchover GROUP --reason ...)");
            default ->
                RespReply.error("unknown subcommand '" + (request.size() > 1 ? request.get(1) : "") + "' of SENTINEL");
        };
    }

    private RespReply groupReply(String subcommand, @Nullable SentinelGroup group) {
        if (group == null) {
            return subcommand.equals("GET-MASTER-ADDR-BY-NAME")
                    ? RespReply.NULL_ARRAY
                    : RespReply.error("No such master with that name");
        }
        return switch (subcommand) {
            case "GET-MASTER-ADDR-BY-NAME" ->
                RespReply.bulkStrings(
                        group.primary().host(), Integer.toString(group.primary().port()));
            case "MASTER" -> primaryReply(group);
            case "SENTINELS" -> sentinelsReply();
            case "CKQUORUM" ->
                group.down()
                        ? new RespReply.Failure(
                                "NOQUORUM " + (serverInfo.peers().size() + 1)
                                        + " masters of HA Arbiter, but no member is writable: hactl why "
                                        + group.name())
                        : group.failoverBlocker().isEmpty()
                                ? new RespReply.SimpleString(
                                        "OK " + (serverInfo.peers().size() + 1)
                                                + " masters of HA Arbiter. A quorum of them has confirmed this reply")
                                : new RespReply.Failure("NOGOODSLAVE " + group.failoverBlocker());
            default ->
                new RespReply.Array(group.replicas().stream()
                        .map(replica -> replicaReply(group, replica))
                        .toList());
        };
    }

    private RespReply primaryReply(SentinelGroup group) {
        LinkedHashMap<String, String> values = new LinkedHashMap<>();
        values.put("name", group.name());
        values.put("ip", group.primary().host());
        values.put("port", Integer.toString(group.primary().port()));
        values.put("runid", "");
        values.put("flags", group.down() ? "master,s_down,o_down" : "master");
        values.put("role-reported", "master");
        values.put("config-epoch", Long.toString(group.epoch()));
        values.put("num-slaves", Integer.toString(group.replicas().size()));
        values.put("num-other-sentinels", Integer.toString(serverInfo.peers().size()));
        values.put("quorum", Integer.toString((serverInfo.peers().size() + 1) / 2 + 1));
        return RespReply.fields(values);
    }

    private static RespReply replicaReply(SentinelGroup group, SentinelGroup.Replica replica) {
        LinkedHashMap<String, String> values = new LinkedHashMap<>();
        values.put("name", replica.address().toString());
        values.put("ip", replica.address().host());
        values.put("port", Integer.toString(replica.address().port()));
        values.put("runid", "");
        values.put("flags", replica.down() ? "slave,s_down,disconnected" : "slave");
        values.put("role-reported", "slave");
        values.put("master-link-status", replica.linkUp() ? "ok" : "err");
        values.put("master-host", group.primary().host());
        values.put("master-port", Integer.toString(group.primary().port()));
        values.put("slave-priority", Integer.toString(replica.priority()));
        return RespReply.fields(values);
    }

    private RespReply sentinelsReply() {
        List<RespReply> all = new ArrayList<>();
        for (int i = 0; i < serverInfo.peers().size(); i++) {
            HostPort other = serverInfo.peers().get(i);
            LinkedHashMap<String, String> values = new LinkedHashMap<>();
            values.put("name", serverInfo.peerIds().get(i));
            values.put("ip", other.host());
            values.put("port", Integer.toString(other.port()));
            values.put("runid", serverInfo.peerIds().get(i));
            values.put("flags", "sentinel");
            all.add(RespReply.fields(values));
        }
        return new RespReply.Array(all);
    }

    /** The INFO sections that the request names; all sections if it names none. */
    private String info(List<String> request) {
        List<String> sections = request.stream()
                .skip(1)
                .map(section -> section.toLowerCase(Locale.ROOT))
                .toList();
        boolean all =
                sections.isEmpty() || sections.stream().anyMatch(List.of("all", "default", "everything")::contains);
        String server = "# Server\r\nredis_version:" + REDIS_VERSION + "\r\nredis_mode:sentinel\r\nrun_id:"
                + serverInfo.id() + "\r\n";
        List<String> output = new ArrayList<>();
        if (all || sections.contains("server")) {
            output.add(server);
        }
        if (all || sections.contains("sentinel")) {
            output.add(sentinelSection());
        }
        return String.join("\r\n", output);
    }

    private String sentinelSection() {
        SortedMap<String, SentinelGroup> all = groups.all();
        StringBuilder text = new StringBuilder();
        text.append("# Sentinel\r\nsentinel_masters:").append(all.size()).append("\r\n");
        int index = 0;
        for (SentinelGroup group : all.values()) {
            text.append("master")
                    .append(index++)
                    .append(":name=")
                    .append(group.name())
                    .append(",status=")
                    .append(group.down() ? "odown" : "ok")
                    .append(",address=")
                    .append(group.primary().host())
                    .append(':')
                    .append(group.primary().port())
                    .append(",slaves=")
                    .append(group.replicas().size())
                    .append(",sentinels=")
                    .append(serverInfo.peers().size() + 1)
                    .append("\r\n");
        }
        return text.toString();
    }
}
