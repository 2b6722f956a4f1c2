package org.haarbiter.cli.command;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.haarbiter.common.model.HostPort;

/** A scripted Redis Sentinel that speaks RESP2. */
final class FakeSentinel implements AutoCloseable {

    /** The state that the Sentinel reports for a group. */
    static final class Group {
        final Map<String, String> primary = new TreeMap<>();
        final List<Map<String, String>> replicas = new CopyOnWriteArrayList<>();
        final List<HostPort> otherSentinels = new CopyOnWriteArrayList<>();

        Group primary(String key, String value) {
            primary.put(key, value);
            return this;
        }

        /** Adds a healthy replica. */
        Group replica(String address, String... keysAndValues) {
            HostPort hostPort = HostPort.parse(address);
            Map<String, String> fields = new TreeMap<>(Map.of(
                    "name",
                    address,
                    "ip",
                    hostPort.host(),
                    "port",
                    Integer.toString(hostPort.port()),
                    "flags",
                    "slave",
                    "slave-priority",
                    "100",
                    "master-link-status",
                    "ok",
                    "master-host",
                    primary.getOrDefault("ip", "?"),
                    "master-port",
                    primary.getOrDefault("port", "0")));
            for (int i = 0; i < keysAndValues.length; i += 2) {
                fields.put(keysAndValues[i], keysAndValues[i + 1]);
            }
            replicas.add(fields);
            return this;
        }
    }

    final Map<String, Group> groups = new ConcurrentHashMap<>();

    /** The password that {@code AUTH} requires; empty for none. */
    volatile String password = "";

    /** If not empty, the reply to every command. */
    volatile String fixedReply = "";

    private final ServerSocket server = new ServerSocket(0, 16, InetAddress.getLoopbackAddress());

    FakeSentinel() throws IOException {
        Thread thread = new Thread(this::accept, "fake-sentinel");
        thread.setDaemon(true);
        thread.start();
    }

    HostPort address() {
        return new HostPort("127.0.0.1", server.getLocalPort());
    }

    Group group(String name, String primary) {
        HostPort hostPort = HostPort.parse(primary);
        Group group = new Group();
        group.primary("name", name)
                .primary("ip", hostPort.host())
                .primary("port", Integer.toString(hostPort.port()))
                .primary("flags", "master")
                .primary("quorum", "2")
                .primary("down-after-milliseconds", "1000")
                .primary("failover-timeout", "60000")
                .primary("parallel-syncs", "1");
        groups.put(name, group);
        return group;
    }

    private void accept() {
        while (!server.isClosed()) {
            try {
                Socket client = server.accept();
                Thread thread = new Thread(() -> serve(client), "fake-sentinel-client");
                thread.setDaemon(true);
                thread.start();
            } catch (SocketException e) {
                return; // closed
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private void serve(Socket client) {
        boolean authenticated = password.isEmpty();
        try (client) {
            BufferedReader in =
                    new BufferedReader(new InputStreamReader(client.getInputStream(), StandardCharsets.UTF_8));
            OutputStream out = client.getOutputStream();
            for (String header = in.readLine(); header != null; header = in.readLine()) {
                List<String> args = new ArrayList<>();
                for (int remaining = Integer.parseInt(header.substring(1)); remaining > 0; remaining--) {
                    in.readLine();
                    args.add(in.readLine());
                }
                String reply;
                if (!fixedReply.isEmpty()) {
                    reply = fixedReply;
                } else if (args.get(0).equalsIgnoreCase("AUTH")) {
                    authenticated = args.get(args.size() - 1).equals(password);
                    reply = authenticated
                            ? "+OK\r\n"
                            : "-WRONGPASS invalid username-password pair or user is disabled.\r\n";
                } else {
                    reply = authenticated ? reply(args) : "-NOAUTH Authentication required.\r\n";
                }
                out.write(reply.getBytes(StandardCharsets.UTF_8));
                out.flush();
            }
        } catch (SocketException e) {
            // The client disconnected; the test checks the outcome on its side.
            return;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String reply(List<String> args) {
        if (!args.get(0).equalsIgnoreCase("SENTINEL")) {
            return "+OK\r\n";
        }
        String subcommand = args.get(1).toLowerCase(Locale.ROOT);
        if (subcommand.equals("masters")) {
            return encodeMaps(
                    new TreeMap<>(groups).values().stream().map(g -> g.primary).toList());
        }
        Group group = groups.get(args.get(2));
        if (group == null) {
            return subcommand.equals("get-master-addr-by-name") ? "*-1\r\n" : "-ERR No such master with that name\r\n";
        }
        return switch (subcommand) {
            case "replicas" -> encodeMaps(group.replicas);
            case "sentinels" ->
                encodeMaps(group.otherSentinels.stream()
                        .map(other -> Map.of(
                                "name",
                                other.toString(),
                                "ip",
                                other.host(),
                                "port",
                                Integer.toString(other.port()),
                                "flags",
                                "sentinel"))
                        .toList());
            default ->
                encodeArray(List.of(group.primary.getOrDefault("ip", ""), group.primary.getOrDefault("port", "")));
        };
    }

    private static String encodeMaps(List<? extends Map<String, String>> maps) {
        StringBuilder text = new StringBuilder("*" + maps.size() + "\r\n");
        for (Map<String, String> map : maps) {
            List<String> flat = new ArrayList<>();
            map.forEach((key, value) -> {
                flat.add(key);
                flat.add(value);
            });
            text.append(encodeArray(flat));
        }
        return text.toString();
    }

    private static String encodeArray(List<String> args) {
        StringBuilder text = new StringBuilder("*" + args.size() + "\r\n");
        for (String arg : args) {
            int bytes = arg.getBytes(StandardCharsets.UTF_8).length;
            text.append('$').append(bytes).append("\r\n").append(arg).append("\r\n");
        }
        return text.toString();
    }

    @Override
    public void close() throws IOException {
        server.close();
    }
}
