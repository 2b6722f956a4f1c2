package org.haarbiter.dns.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;

/**
 * A primary and a secondary that are set up by the words of {@code docs/how-to/dns.md}, with no more changed than what
 * this machine is: paths, addresses, ports and the secret.
 */
public final class DocumentedDnsServers extends DnsServers {

    /** The zone name in the guide. */
    public static final String DOCUMENTED_ZONE = "db.example.";

    private static final Path DOC_FILE = Path.of("..", "..", "docs", "how-to/dns.md");

    private DocumentedDnsServers(Path directory) throws IOException {
        super(directory);
    }

    public static DocumentedDnsServers bind(Path directory) throws IOException {
        DocumentedDnsServers servers = new DocumentedDnsServers(directory);
        List<String> blocks = codeBlocks("## BIND");
        servers.startOrCleanUp(() -> {
            servers.bind("primary", servers.primary(), blocks.get(0));
            servers.awaitZone(servers.primary());
            String key = blocks.get(0).lines().findFirst().orElseThrow();
            servers.bind("secondary", servers.secondary(), key + "\noptions { directory \".\"; };\n" + blocks.get(1));
            servers.awaitZone(servers.secondary());
        });
        return servers;
    }

    private void bind(String name, HostPort endpoint, String block) throws IOException {
        Path home = prepareHome(name);
        String listen = "pid-file none; session-keyfile \"" + home + "/session.key\"; listen-on port " + endpoint.port()
                + " { 127.0.0.1; }; listen-on-v6 { none; };";
        Path conf = home.resolve("named.conf");
        Files.writeString(
                conf,
                "controls { };\n"
                        + block.replace("\"...\"", "\"" + SECRET + "\"")
                                .replaceFirst("directory \"[^\"]*\";", "directory \"" + home + "\"; " + listen)
                                .replace(
                                        "10.0.9.54;",
                                        "127.0.0.1 port " + secondary().port() + ";")
                                .replace(
                                        "10.0.9.53 key",
                                        "127.0.0.1 port " + primary().port() + " key"));
        start(name, List.of(findExecutable("named", "HA_NAMED", "bind"), "-g", "-4", "-n", "1", "-c", conf.toString()));
    }

    public static DocumentedDnsServers knot(Path directory) throws IOException {
        DocumentedDnsServers servers = new DocumentedDnsServers(directory);
        List<String> blocks = codeBlocks("## Knot");
        String key = blocks.get(0).substring(0, blocks.get(0).indexOf("remote:"));
        servers.startOrCleanUp(() -> {
            servers.knot("primary", servers.primary(), blocks.get(0));
            servers.awaitZone(servers.primary());
            servers.knot("secondary", servers.secondary(), key + blocks.get(1));
            servers.awaitZone(servers.secondary());
        });
        return servers;
    }

    private void knot(String name, HostPort endpoint, String block) throws IOException {
        Path home = prepareHome(name);
        Files.createDirectories(home.resolve("database"));
        Files.createDirectories(home.resolve("run"));
        Path conf = home.resolve("knot.conf");
        Files.writeString(
                conf,
                "server:\n    rundir: " + home + "/run\n    listen: 127.0.0.1@" + endpoint.port()
                        + "\ndatabase:\n    storage: " + home + "/database\ntemplate:\n  - id: default\n    storage: "
                        + home + "\n"
                        + block.replace("secret: ...", "secret: " + SECRET)
                                .replace(
                                        "10.0.9.54@53",
                                        "127.0.0.1@" + secondary().port())
                                .replace(
                                        "10.0.9.53@53", "127.0.0.1@" + primary().port())
                                .replace("10.0.9.53", "127.0.0.1"));
        start(name, List.of(findExecutable("knotd", "HA_KNOTD", "knot"), "-c", conf.toString()));
    }

    public static DocumentedDnsServers powerDns(Path directory) throws IOException {
        DocumentedDnsServers servers = new DocumentedDnsServers(directory);
        List<String> blocks = codeBlocks("## PowerDNS");
        servers.startOrCleanUp(() -> {
            List<String> commands =
                    new ArrayList<>(blocks.get(1).strip().lines().toList());
            commands.add("pdnsutil set-meta db.example ALSO-NOTIFY " + servers.secondary());
            servers.powerDns("primary", servers.primary(), blocks.get(0), true, commands);
            servers.awaitZone(servers.primary());
            servers.powerDns(
                    "secondary",
                    servers.secondary(),
                    blocks.get(0).replace("primary=yes\n", "secondary=yes\n"),
                    false,
                    blocks.get(2).strip().lines().toList());
            servers.awaitZone(servers.secondary());
        });
        return servers;
    }

    private void powerDns(String name, HostPort endpoint, String settings, boolean loadZone, List<String> commands)
            throws IOException {
        Path home = prepareHome(name);
        PowerDnsServers.createDatabase(home, "");
        Files.writeString(home.resolve("pdns.conf"), PowerDnsServers.baseSettings(home, endpoint) + settings + "\n");
        if (loadZone) {
            run(List.of("pdnsutil", "--config-dir=" + home, "load-zone", "db.example", home + "/db.example"));
        }
        for (String command : commands) {
            List<String> args = new ArrayList<>(List.of(command.strip()
                    .replace("SECRET", SECRET)
                    .replace("10.0.1.0/24 10.0.2.0/24", "127.0.0.0/8")
                    .replace("10.0.9.53", primary().toString())
                    .split(" ", -1)));
            args.add(1, "--config-dir=" + home);
            run(args);
        }
        PowerDnsServers.start(this, name, home);
    }

    private Path prepareHome(String name) throws IOException {
        Path home = home(name);
        if (name.equals("primary")) {
            Files.writeString(home.resolve("db.example"), ZONE_FILE);
        }
        return home;
    }

    private void awaitZone(HostPort server) {
        await("the zone", () -> serial(server, DOCUMENTED_ZONE) > 0);
    }

    /** The indented code blocks under a heading, in order. */
    private static List<String> codeBlocks(String heading) throws IOException {
        List<String> blocks = new ArrayList<>();
        StringBuilder block = new StringBuilder();
        boolean inSection = false;
        for (String line : Files.readAllLines(DOC_FILE)) {
            if (line.startsWith("#")) {
                inSection = line.equals(heading);
            } else if (inSection && line.startsWith("    ")) {
                block.append(line.substring(4)).append('\n');
            } else if (inSection && !line.isBlank() && !block.isEmpty()) {
                blocks.add(block.toString());
                block.setLength(0);
            } else if (inSection && line.isBlank() && !block.isEmpty()) {
                block.append('\n');
            }
        }
        if (!block.isEmpty()) {
            blocks.add(block.toString());
        }
        return blocks;
    }
}
