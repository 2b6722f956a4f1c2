package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.haarbiter.agent.engine.ConnectFailure;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tries another server of the group as a replica here would: whether it is there, and takes the account that replicas log in with. */
final class SourceTrial {
    private static final Logger LOG = LoggerFactory.getLogger(SourceTrial.class);

    /** The errors that pass by themselves: the other server is starting, is busy with a script, or has no source itself. */
    private static final Set<String> PASSING = Set.of("LOADING", "BUSY", "MASTERDOWN", "NOPERM");

    private static final String PROTECTED =
            "it is in protected mode: CONFIG SET protected-mode no, or give its default user a password";

    private final RedisSettings settings;
    private final Links links;
    private final Endpoint server;
    private final long deadline;

    SourceTrial(RedisSettings settings, Links links, Endpoint server, long deadlineNanos) {
        this.settings = settings;
        this.links = links;
        this.server = server;
        this.deadline = deadlineNanos;
    }

    /** The login of replicas here; an empty user means the default account. */
    private record Account(String user, String password, boolean tls) {
        String name() {
            return user.isEmpty() ? "default" : user;
        }
    }

    /**
     * The reason why a replica couldn't follow that server; null if it could, as far as can be told from here.
     *
     * @param ownRun the run id of the server process beside this agent
     */
    @Nullable
    Unreached problem(String ownRun) {
        Account account;
        try (Link own = links.open(deadline)) {
            Map<String, String> live = LiveSettings.map(own.run(deadline, List.<String[]>of(new String[] {
                        "CONFIG", "GET", "masteruser", "masterauth", "tls-replication"
                    }))
                    .get(0));
            account = new Account(
                    settings.masterUser(live),
                    settings.masterPassword(live),
                    live.getOrDefault("tls-replication", "no").equals("yes"));
        } catch (RedisProblem e) {
            LOG.debug("looking how replicas log in", e);
            return null;
        }
        if (account.tls() && !links.knowTls()) {
            return null;
        }
        try (Link link = links.elsewhere(server, account.tls(), deadline)) {
            return logIn(link, account, ownRun);
        } catch (IOException e) {
            return Unreached.away(ConnectFailure.sentence(server, e, "bind and port"));
        } catch (RedisProblem e) {
            return switch (e.kind()) {
                case NO_ANSWER -> Unreached.away(server + " takes connections and doesn't answer");
                case LOST -> Unreached.away(server + ": " + e.getMessage());
                case REFUSED -> e.tooManyClients() || PASSING.contains(e.code()) ? null : refused(e);
            };
        }
    }

    private @Nullable Unreached logIn(Link link, Account account, String ownRun) throws RedisProblem {
        List<String[]> commands = new ArrayList<>();
        if (!account.password().isEmpty()) {
            commands.add(
                    account.user().isEmpty()
                            ? new String[] {"AUTH", account.password()}
                            : new String[] {"AUTH", account.user(), account.password()});
        }
        commands.add(new String[] {"PING"});
        // Harmless without the PSYNC that comes behind it, which would begin a copy and so can't be tried from here.
        commands.add(new String[] {"REPLCONF", "capa", "eof"});
        commands.add(new String[] {"INFO", "server"});
        List<Object> said = link.all(deadline, commands);
        if (commands.size() == 4 && said.get(0) instanceof Exception) {
            return Unreached.refused(account.name() + " can't log in there ("
                    + Link.text(said.get(0)).split(" ", 2)[0] + "): ACL SETUSER there, or masterauth here");
        }
        String ping = Link.text(said.get(said.size() - 3));
        if (ping.startsWith("NOAUTH")) {
            return Unreached.refused("it lets nobody in without a password, and masterauth isn't set here");
        }
        if (ping.startsWith("DENIED")) {
            return Unreached.refused(PROTECTED);
        }
        if (Link.text(said.get(said.size() - 2)).startsWith("NOPERM")) {
            return Unreached.refused(
                    account.name() + " may not replicate there: ACL SETUSER " + account.name() + " +psync +replconf");
        }
        return !ownRun.isEmpty() && Link.text(said.get(said.size() - 1)).contains("run_id:" + ownRun)
                ? Unreached.away(server + " leads to the replica itself: 'address' must be one that others reach")
                : null;
    }

    private Unreached refused(RedisProblem e) {
        return Unreached.refused(e.is("DENIED") ? PROTECTED : server + " refuses replicas: " + e.getMessage());
    }
}
