package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.HostPort;

/** Finds the Sentinels that are connected to the server, as they find each other. Changes nothing. Not thread-safe. */
final class SentinelDiscovery {
    static final String HELLO_CHANNEL = "__sentinel__:hello";

    /** Lists the subscribers. A Sentinel has a pub/sub connection to each server that it monitors. */
    static final String[] LIST_SUBSCRIBERS = {"CLIENT", "LIST", "TYPE", "pubsub"};

    /** Each Sentinel announces itself every 2 s. */
    private static final long LISTEN_NANOS = 5_000_000_000L;

    private static final Pattern SUBSCRIBER =
            Pattern.compile(" addr=(\\S+):\\d+ .*name=sentinel-(\\w+)-pubsub .* user=(\\S+)");
    private static final Pattern HELLO = Pattern.compile("([\\w.:-]+),(\\d{1,5}),(\\w{8})\\w*,\\d+,([^,\\s]+),.*");

    /**
     * A Sentinel's connection to the server.
     *
     * @param id the first 8 characters of the Sentinel's ID
     */
    record Subscriber(String host, String id, String user) {}

    private final RedisSettings settings;
    private final RedisConnections connections;

    SentinelDiscovery(RedisSettings settings, RedisConnections connections) {
        this.settings = settings;
        this.connections = connections;
    }

    /** The Sentinels in a response to {@link #LIST_SUBSCRIBERS}. */
    static List<Subscriber> parse(String clients) {
        return SUBSCRIBER
                .matcher(clients)
                .results()
                .map(match -> new Subscriber(match.group(1), match.group(2), match.group(3)))
                .toList();
    }

    List<Subscriber> subscribers(long deadline) throws RedisException {
        try (RedisConnection server = connections.open(deadline)) {
            return parse(RedisConnection.text(server.call(deadline, LIST_SUBSCRIBERS)));
        }
    }

    /** Waits for each subscriber's announcement, and returns its address, master name and account by its ID. */
    Map<String, SentinelMonitor> identify(List<Subscriber> subscribers, long deadline)
            throws RedisException, EngineException {
        Map<String, SentinelMonitor> found = new TreeMap<>();
        try (RedisConnection server = connections.open(deadline)) {
            Map<String, Map<String, String>> accounts = new TreeMap<>();
            for (Subscriber subscriber : subscribers) {
                accounts.put(subscriber.id(), accountOptions(server, subscriber.user(), deadline));
            }
            server.call(deadline, "SUBSCRIBE", HELLO_CHANNEL);
            long end = Math.min(deadline, System.nanoTime() + LISTEN_NANOS);
            while (found.size() < accounts.size() && System.nanoTime() - end < 0) {
                Matcher hello = HELLO.matcher(server.awaitMessage(end));
                Map<String, String> account = hello.matches() ? accounts.get(hello.group(3)) : null;
                if (account != null) {
                    found.put(
                            hello.group(3),
                            new SentinelMonitor(
                                    new HostPort(hello.group(1), Integer.parseInt(hello.group(2))),
                                    hello.group(4),
                                    account));
                }
            }
        } catch (IllegalArgumentException e) {
            throw new EngineException("A Sentinel announces an invalid address: " + e.getMessage(), e);
        }
        for (Subscriber subscriber : subscribers) {
            if (!found.containsKey(subscriber.id())) {
                throw new EngineException("The Sentinel on " + subscriber.host()
                        + " is connected to this server, but does not announce itself. It may be hung: restart it.");
            }
        }
        return found;
    }

    /** A Sentinel does not reveal {@code auth-pass}, so this finds it among the known passwords by its hash. */
    private Map<String, String> accountOptions(RedisConnection server, String user, long deadline)
            throws RedisException, EngineException {
        List<String> rules = AclRequirements.rulesOf(user, server.call(deadline, "ACL", "LIST"));
        if (rules.contains("nopass")) {
            return user.equals("default") ? Map.of() : Map.of("auth-user", user, "auth-pass", "nopass");
        }
        List<String> passwords = new ArrayList<>();
        Stream.of(settings.sentinel().monitor(), settings.sentinel().login())
                .filter(Objects::nonNull)
                .forEach(account -> passwords.add(account.password()));
        passwords.addAll(LiveSettings.toMap(server.call(deadline, "CONFIG", "GET", "requirepass", "masterauth"))
                .values());
        for (String password : passwords) {
            if (rules.contains(AclRequirements.passwordRule(password))) {
                return user.equals("default")
                        ? Map.of("auth-pass", password)
                        : Map.of("auth-user", user, "auth-pass", password);
            }
        }
        throw new EngineException(
                "The Sentinels log in to this server as '" + user + "'. The agent does not know that password, so a"
                        + " release could not restore it. Set server.sentinel-monitor-credentials-file for each agent of the group.");
    }
}
