package org.haarbiter.master.scenario;

import java.util.List;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.haarbiter.scenario.Line;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Peering;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.PriorPosition;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Severity;
import org.haarbiter.words.Sighting;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;

/** What a scripted agent will say of its server next. A setting stays until another line changes it. */
final class Peer {
    /** The words a script may set. */
    static final String SETTINGS =
            "state, detail, restart, agent, site, address, writable, source, receiving, applying, probed, heard, lag, received, applied,"
                    + " accepted, sealed, fenced, open, attached, connections, required, waiting, complete, electable, priority, engine, listens, remembered, stored, foreign, promised,"
                    + " asked, rebuilding, surplus, elected, nodes, obstacle, unsupported, full, warning, info, unreached, refused, purged, reached, lost, empty,"
                    + " unconfirmed, prior, slack, rolled-back, readers, version, uncopied, maxmemory, overfull";

    private final String group;
    private final String name;
    private String host;
    private long session = 1;
    private long sequence;
    private long acceptedTerm;
    private long acceptedEpoch;
    private long answered;
    private long lookAnswered;
    private boolean probed = true;
    private int process = 1;
    private boolean reached = true;
    private long lostMillis = -1;
    private boolean empty;
    private boolean unconfirmed;
    private PriorPosition prior = PriorPosition.NONE;
    private boolean refusesReaders;
    private ServerState state = ServerState.RUNNING;
    private String detail = "";
    private String version = "1";
    private Setup setup = Setup.UNKNOWN;
    private String site;
    private PositionKind kind = PositionKind.MYSQL_GTID;
    private boolean writable;
    private @Nullable Endpoint source;
    private boolean receiving;
    private boolean applying = true;
    private long sourceHeardMillis = -1;
    private boolean sourceLost;
    private long lagMillis;
    private String received = "a:1-100";
    private String applied = "";
    private long sealed;
    private long fenced;
    private long open;
    private int attached;
    private @Nullable List<ReplicaConnections.Connection> connections;
    private int required;
    private long waitingMillis;
    private boolean complete = true;
    private int priority = 100;
    private boolean listens;
    private List<String> list = List.of();
    private long remembered;
    private EpochStamp stamp = EpochStamp.NONE;
    private boolean promised;
    private long askedMillis = -1;
    private boolean rebuilding;
    private String surplus = "";
    private String purged = "";
    private long elected;
    private List<String> nodes = List.of();
    private List<Problem> obstacles = List.of();
    private List<Problem> problems = List.of();
    private final TreeMap<String, Unreached> unreached = new TreeMap<>();

    /** @param name of a member; of one node of a cluster MEMBER/NODE; of a clone MEMBER@HOST */
    Peer(String group, String name) {
        this(group, name, "north");
    }

    Peer(String group, String name, String site) {
        this.group = group;
        this.name = name;
        this.site = site;
        this.host = name.contains("@") ? name.substring(name.indexOf('@') + 1) : member();
    }

    /** The member that it speaks for, or whose node it is beside. */
    String member() {
        if (name.contains("@")) {
            return name.substring(0, name.indexOf('@'));
        }
        return name.contains("/") ? name.substring(0, name.indexOf('/')) : name;
    }

    private @Nullable ClusterNode node() {
        if (!name.contains("/")) {
            return null;
        }
        TreeMap<String, Endpoint> known = new TreeMap<>();
        nodes.forEach(node -> known.put(node, new Endpoint(node + "." + member(), 9200)));
        return new ClusterNode(
                name.substring(name.indexOf('/') + 1),
                elected,
                "cluster-" + process + "-of-" + member(),
                known,
                List.of());
    }

    void died() {
        state = ServerState.DEAD;
        detail = "killed";
    }

    static Endpoint address(String member) {
        return member.contains(":") ? Endpoint.parse(member) : new Endpoint(member, 3306);
    }

    private void unreached(String members, Unreached why) {
        unreached.clear();
        if (!members.equals("none")) {
            List.of(members.split(",", -1)).forEach(member -> unreached.put(member, why));
        }
    }

    /** One problem for each message of a comma-separated list; none for {@code none}. */
    private static List<Problem> problems(Severity severity, String messages) {
        return messages.equals("none")
                ? List.of()
                : Stream.of(messages.split(",", -1))
                        .map(message -> new Problem(
                                ProblemCode.UNSAFE_SERVER_SETTING, severity, "", message.replace('_', ' '), "", ""))
                        .toList();
    }

    void set(Line line, String setting, String value) {
        switch (setting) {
            case "state" -> {
                state = line.oneOf(ServerState.class, value, setting);
                detail = state == ServerState.RUNNING ? "" : "it is " + value;
            }
            case "detail" -> detail = value.replace('_', ' ');
            case "restart" -> {
                // A restarted server comes up fenced, under another process identity.
                process = line.number(value, "a process number");
                state = ServerState.RUNNING;
                detail = "";
                writable = false;
                receiving = false;
                open = 0;
                sealed = 0;
                fenced = 0;
            }
            case "agent" -> {
                session = line.number(value, "an agent's session");
                sequence = 0;
                acceptedTerm = 0;
                acceptedEpoch = 0;
                answered = 0;
                lookAnswered = 0;
            }
            case "reached" -> {
                reached = line.yesOrNo(value, setting);
                state = reached ? ServerState.RUNNING : ServerState.UNKNOWN;
            }
            case "lost" -> lostMillis = value.equals("unknown") ? -1 : line.millis(value, "a time");
            case "unconfirmed" -> unconfirmed = line.yesOrNo(value, setting);
            case "prior" -> prior = new PriorPosition(value, prior.slack(), prior.rolledBack());
            case "slack" ->
                prior = new PriorPosition(
                        prior.position(), line.number(value, "a number of bytes"), prior.rolledBack());
            case "rolled-back" ->
                prior = new PriorPosition(prior.position(), prior.slack(), line.yesOrNo(value, setting));
            case "empty" -> empty = line.yesOrNo(value, setting);
            case "readers" -> refusesReaders = !line.yesOrNo(value, setting);
            case "site" -> site = value;
            case "version" -> version = value;
            case "uncopied" -> setup = value.equals("none") ? Setup.UNKNOWN : Setup.UNKNOWN.with(Setup.UNCOPIED, value);
            case "maxmemory", "overfull" -> setup = setup.with(setting, value);
            case "engine" ->
                kind = switch (value) {
                    case "mysql" -> PositionKind.MYSQL_GTID;
                    case "mariadb" -> PositionKind.MARIADB_GTID;
                    case "redis" -> PositionKind.REPLICATION_OFFSET;
                    case "elasticsearch" -> PositionKind.STREAM_OFFSETS;
                    default ->
                        throw line.wrong("engine is '" + value + "' (must be mysql, mariadb, redis or elasticsearch)");
                };
            case "address" -> host = value;
            case "writable" -> writable = line.yesOrNo(value, setting);
            case "source" -> {
                source = value.equals("none") ? null : address(value);
                receiving = source != null;
                sourceHeardMillis = receiving ? 0 : -1;
            }
            case "probed" -> probed = line.yesOrNo(value, setting);
            case "receiving" -> receiving = line.yesOrNo(value, setting);
            case "applying" -> applying = line.yesOrNo(value, setting);
            case "heard" -> sourceHeardMillis = line.millis(value, "how long ago the source was heard");
            case "lag" -> lagMillis = line.millis(value, "how far the server is behind");
            case "received" -> received = value;
            case "applied" -> applied = value;
            case "sealed" -> sealed = line.number(value, "an epoch");
            case "fenced" -> fenced = line.number(value, "an epoch");
            case "accepted" -> acceptedEpoch = line.number(value, "an epoch");
            case "open" -> open = line.number(value, "an epoch");
            case "attached" -> attached = line.number(value, "a number of acknowledgers");
            case "connections" ->
                connections =
                        Stream.of(value.split(",", -1)).map(this::connection).toList();
            case "required" -> required = line.number(value, "a number of acknowledgers");
            case "waiting" -> waitingMillis = line.millis(value, "how long commits have waited");
            case "complete" -> complete = line.yesOrNo(value, setting);
            case "listens" -> listens = line.yesOrNo(value, setting);
            case "remembered" -> remembered = line.number(value, "an epoch");
            case "stored" -> stamp = line.yesOrNo(value, setting) ? stamp : EpochStamp.NONE;
            case "foreign" -> stamp = new EpochStamp(-1, line.number(value, "an epoch"), 1, 1, member());
            case "promised" -> promised = line.yesOrNo(value, setting);
            case "rebuilding" -> rebuilding = line.yesOrNo(value, setting);
            case "surplus" -> surplus = value.replace('_', ' ');
            case "obstacle" -> obstacles = problems(Severity.WARNING, value);
            case "unsupported" ->
                obstacles = List.of(Problem.critical(
                        ProblemCode.SERVER_MODE_UNSUPPORTED, value.replace('_', ' '), "Stop this agent."));
            case "full" ->
                problems = List.of(Problem.warning(ProblemCode.DISK_FULL, "The disk of " + value + " is full.", ""));
            case "warning" -> problems = problems(Severity.WARNING, value);
            case "info" -> problems = problems(Severity.INFO, value);
            case "unreached" -> unreached(value, Unreached.away("connection refused"));
            case "refused" -> unreached(value, Unreached.refused("the account can't log in there"));
            case "purged" -> purged = value;
            case "elected" -> elected = line.number(value, "a term; 0 for another node");
            case "nodes" -> nodes = List.of(value.split(",", -1));
            case "asked" -> askedMillis = line.millis(value, "how long ago the primary's agent asked");
            case "electable" -> priority = line.yesOrNo(value, setting) ? 100 : 0;
            case "priority" -> priority = Math.toIntExact(line.number(value, "a priority"));
            default -> throw line.wrong("unknown setting '" + setting + "' (known: " + SETTINGS + ")");
        }
    }

    /** The agent has converged to its goal. */
    void obey(Goal goal) {
        switch (goal.role()) {
            case OBSERVE -> {}
            case PRIMARY -> {
                open = goal.epoch();
                writable = true;
                sealed = 0;
                fenced = 0;
                source = null;
                receiving = false;
                sourceHeardMillis = -1;
                required = goal.acknowledgers();
                complete = true;
                unconfirmed = false;
                prior = PriorPosition.NONE;
            }
            case REPLICA -> {
                open = 0;
                writable = false;
                sealed = 0;
                fenced = 0;
                source = goal.source();
                receiving = true;
                sourceHeardMillis = 0;
            }
            case SEALED -> {
                sealed = goal.epoch();
                receiving = false;
            }
            case FENCED, REBUILT -> {
                fenced = goal.epoch();
                sealed = goal.epoch();
                open = 0;
                writable = false;
                receiving = false;
            }
            case KILLED -> {
                state = ServerState.DEAD;
                detail = "killed for a drill";
                open = 0;
                writable = false;
                receiving = false;
            }
            case DRAINED -> {
                fenced = goal.epoch();
                open = 0;
                writable = false;
            }
        }
    }

    /** The leader has answered the last heartbeat; the agent looks at its server before the next one. */
    void answered(Goal goal) {
        if (!goal.supersedes(acceptedTerm, acceptedEpoch) || goal.epoch() < acceptedEpoch) {
            return;
        }
        if (goal.term() != acceptedTerm) {
            lookAnswered = 0;
        }
        acceptedTerm = goal.term();
        acceptedEpoch = goal.epoch();
        stamp = goal.stamp().isAfter(stamp) ? goal.stamp() : stamp;
        list = goal.peers().names();
        answered = sequence;
    }

    /** From now on the replica reports no contact with its source, whatever goal it obeys. */
    void loseSource() {
        sourceLost = true;
    }

    Heartbeat heartbeat() {
        if (state == ServerState.RUNNING && acceptedTerm > 0 && probed) {
            lookAnswered = answered;
        }
        sequence++;
        return new Heartbeat(
                session,
                sequence,
                lookAnswered,
                new Sighting(
                        new Sighting.Speaker(
                                group,
                                member(),
                                site,
                                switch (kind) {
                                    case MYSQL_GTID -> "mysql";
                                    case MARIADB_GTID -> "mariadb";
                                    case REPLICATION_OFFSET -> "redis";
                                    case STREAM_OFFSETS -> "elasticsearch";
                                },
                                kind,
                                address(host)),
                        new ServerStatus(
                                state,
                                detail,
                                reached ? "process-" + process + "-of-" + name : "",
                                serverId(member()),
                                version,
                                writable),
                        new ReplicationStatus(
                                source,
                                receiving,
                                applying,
                                Letters.spell(received),
                                Letters.spell(applied.isEmpty() ? received : applied),
                                lagMillis,
                                sourceLost ? -1 : sourceHeardMillis),
                        new Sighting.Epochs(acceptedTerm, acceptedEpoch, sealed, fenced, open),
                        new Acknowledgements(
                                attached,
                                required,
                                waitingMillis,
                                connections == null
                                        ? ReplicaConnections.UNKNOWN
                                        : ReplicaConnections.of(attached, connections)),
                        new Sighting.Contents(complete, rebuilding, surplus, unconfirmed),
                        priority,
                        peering(),
                        Guard.NONE,
                        node(),
                        problems,
                        new Fitness(obstacles, unreached, Letters.spell(purged), lostMillis, empty)
                                .withRefusesReaders(refusesReaders)
                                .withPrior(prior)
                                .withSetup(setup)));
    }

    /** Of db1 all a's, of db2 all b's and so on: what they write is {@code a:1}, {@code b:1}. */
    /** The connection of a member, or of a client at another address that gives no identity. */
    private ReplicaConnections.Connection connection(String client) {
        boolean isMember = client.startsWith("db");
        return new ReplicaConnections.Connection(
                isMember && kind.ofTransactions() ? serverId(client) : "",
                isMember ? address(client).toString() : client);
    }

    private String serverId(String member) {
        boolean numbered = kind == PositionKind.MYSQL_GTID && member.matches("db[1-6]");
        return numbered ? Letters.identity((char) ('a' + member.charAt(2) - '1')) : "server-of-" + member;
    }

    private Peering peering() {
        return listens
                ? new Peering(new Endpoint(member(), 7401), list, remembered, promised, askedMillis, stamp)
                : new Peering(null, List.of(), 0, false, -1, stamp);
    }
}
