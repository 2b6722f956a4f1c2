package org.haarbiter.agent.join;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.redis.RedisAdminSession;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * Joins a Redis or Valkey server. Replication keeps the servers' own {@code masteruser} and {@code masterauth} until
 * the adoption.
 */
final class RedisServerSetup implements ServerSetup {
    static final String ENGINE = "redis";

    private static final Pattern CONFIG_ARGUMENT = Pattern.compile("argv\\[]=\\S+ (/\\S+)");

    private final RedisAdminSession session;
    private final ListeningProcess process;
    private final int port;
    private final @Nullable RedisTlsSetup tls;
    private final String version;
    private final Path configFile;
    private final Path accountFile;
    private final Path dataDirectory;

    private RedisServerSetup(
            RedisAdminSession session, ListeningProcess process, Path configFile, @Nullable Credentials admin)
            throws EngineException, IOException, JoinException {
        this.session = session;
        this.process = process;
        this.configFile = configFile;
        this.tls = RedisTlsSetup.selectPort(session, process);
        this.version = session.login(admin);
        this.port = Integer.parseInt(session.setting(tls == null ? "port" : "tls-port"));
        this.dataDirectory = Path.of(session.setting("dir"));
        String aclFile = session.setting("aclfile");
        this.accountFile = aclFile.isEmpty()
                ? configFile
                : editableAclFile(dataDirectory.resolve(aclFile), process.user(), process.group());
        String reported = session.configFile();
        if (reported.isEmpty() || !Files.isSameFile(Path.of(reported), configFile)) {
            throw new EngineException("--server-config must be the file that the server was started with ('" + reported
                    + "'), got " + configFile + ".");
        }
        if (session.setting("tls-replication").equals("yes") != (tls != null)) {
            throw new EngineException("The running server's tls-replication differs from that in " + configFile
                    + ". Make them the same.");
        }
    }

    /** True for a Redis or Valkey server that is not a Sentinel. */
    static boolean isServer(int pid) {
        try {
            String title = Files.readString(Path.of("/proc/" + pid + "/cmdline"), StandardCharsets.ISO_8859_1);
            return title.matches("(?s)([^ \0]*/)?(redis|valkey)-server[ \0].*")
                    && !title.contains("[sentinel]")
                    && !title.contains("--sentinel");
        } catch (IOException exited) {
            return false;
        }
    }

    static RedisServerSetup open(ListeningProcess process, HostOptions options) throws IOException, JoinException {
        // Protected mode admits only loopback clients.
        InetSocketAddress bound = process.addresses().stream()
                .min(Comparator.comparingInt(InetSocketAddress::getPort)
                        .thenComparingInt(address -> address.getAddress().getAddress().length)
                        .thenComparing(address -> !address.getAddress().isLoopbackAddress()))
                .orElseThrow();
        InetAddress host = bound.getAddress().isAnyLocalAddress()
                ? InetAddress.getByName(bound.getAddress().getAddress().length == 4 ? "127.0.0.1" : "::1")
                : bound.getAddress();
        Path configFile = editableConfigFile(configFile(process, options), process.user());
        Credentials admin = options.admin();
        RedisAdminSession session = new RedisAdminSession(
                new HostPort(host.getHostAddress(), bound.getPort()), configFile, readerAs(process.user()));
        try {
            return new RedisServerSetup(session, process, configFile, admin);
        } catch (EngineException | IOException e) {
            session.close();
            throw failure(e);
        }
    }

    /** Redis overwrites its command line, and reports its file only after a login with the password in that file. */
    private static Path configFile(ListeningProcess process, HostOptions options) throws IOException, JoinException {
        Path given = options.path("--server-config");
        if (given != null) {
            return given;
        }
        for (AgentLayout layout : AgentLayout.joined()) {
            JoinedServer joined = JoinedServer.read(layout);
            if (joined.engine().equals(ENGINE) && process.ports().contains(joined.port())) {
                return Path.of(joined.configTarget().get(0));
            }
        }
        String unit = process.unit(options.text("--unit"));
        Matcher argument = CONFIG_ARGUMENT.matcher(HostChanges.unitProperty(unit, "ExecStart"));
        if (!argument.find()) {
            throw new JoinException(
                    "The service of " + process + " names no configuration file. Name it with --server-config.");
        }
        return Path.of(argument.group(1));
    }

    /** Resolves links, unless the server's user could have placed one to make root edit another user's file. */
    static Path editableConfigFile(Path file, String serverUser) throws IOException, JoinException {
        Path real = file.toRealPath();
        if (!real.equals(file.normalize()) && !Files.getOwner(real).getName().equals(serverUser)) {
            try {
                return TrustedPaths.resolve(file);
            } catch (JoinException e) {
                throw new JoinException(
                        file + " leads to " + real + " through a link that another user can replace."
                                + " If that is the server's file, name it with --server-config.",
                        e);
            }
        }
        return real;
    }

    /**
     * The server reports this path, and must not be able to make root edit another program's file, or another server's
     * accounts.
     */
    static Path editableAclFile(Path file, String serverUser, String serverGroup) throws IOException, EngineException {
        Path real = file.toRealPath();
        PosixFileAttributes attributes =
                Files.readAttributes(real, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
        if (!attributes.owner().getName().equals(serverUser)
                && !(real.toString().endsWith(".acl")
                        && attributes.group().getName().equals(serverGroup))) {
            throw new EngineException("The server's aclfile is " + real + " (must belong to " + serverUser
                    + ", or be named *.acl and belong to the group " + serverGroup + ").");
        }
        return real;
    }

    /**
     * Reads with the rights of the server's user. That user can add an {@code include} of any file, whose
     * {@code requirepass} root would then send to the server.
     */
    static RedisAdminSession.ConfigReader readerAs(String serverUser) {
        return file -> {
            try {
                return HostChanges.runAs(serverUser, "head", "--bytes=4M", "--", file.toString())
                        .lines()
                        .toList();
            } catch (JoinException e) {
                throw new IOException("the user " + serverUser + " cannot read " + file + ": " + e.getMessage(), e);
            }
        };
    }

    private static JoinException failure(Exception e) {
        return new JoinException(
                e instanceof EngineException ? ErrorText.of(e) : "Cannot read the server's files: " + ErrorText.of(e),
                e);
    }

    @Override
    public String engine() {
        return ENGINE;
    }

    @Override
    public String description() {
        return (process.arguments().get(0).contains("valkey-server") ? "Valkey " : "Redis ") + version;
    }

    @Override
    public int port() {
        return port;
    }

    @Override
    public Path dataDirectory() {
        return dataDirectory;
    }

    @Override
    public List<String> configTarget() {
        return List.of(configFile.toString());
    }

    @Override
    public Map<String, Object> serverSettings(AgentLayout layout, int backupPort) {
        Map<String, Object> settings = new TreeMap<>();
        process.unixSockets().stream().findFirst().ifPresent(socket -> settings.put("socket", socket.toString()));
        Map<String, String> renamed = session.renamedCommands();
        // The agent reports a removed command itself.
        renamed.values().removeIf(String::isEmpty);
        if (!renamed.isEmpty()) {
            settings.put("renamed-commands", renamed);
        }
        return settings;
    }

    @Override
    public Map<String, Object> tlsSettings(String host) {
        return tls == null ? Map.of() : Map.of("tls", tls.toSettings(host));
    }

    /**
     * Edits the file itself, because {@code CONFIG REWRITE} and {@code ACL SAVE} would persist an operator's temporary
     * changes too.
     */
    @Override
    public void install(Credentials agent, HostChanges changes) throws IOException, JoinException {
        try {
            if (session.isTaken(agent.user())) {
                throw new JoinException("The account " + agent.user()
                        + " exists, and is not from an earlier join. Delete it, or use --account-prefix.");
            }
        } catch (EngineException e) {
            throw failure(e);
        }
        changes.apply("create the account " + agent.user() + ", and add it to " + accountFile, () -> {
            try {
                // First, so that a line that the server rejects never reaches its file.
                session.createAccount(agent);
            } catch (EngineException e) {
                throw failure(e);
            }
            new RedisConfigInstaller(accountFile).setAccount(agent.user(), RedisAdminSession.accountLine(agent));
        });
    }

    @Override
    public void uninstall(String agentUser, String replicationUser, HostChanges changes)
            throws IOException, JoinException {
        changes.apply(
                "drop the accounts " + agentUser + " and " + replicationUser + "_*, and remove them from "
                        + accountFile,
                () -> {
                    try {
                        session.dropAccount(agentUser);
                        for (String user : session.users()) {
                            if (ReplicationAccount.generationOf(replicationUser, user) >= 0) {
                                session.dropAccount(user);
                            }
                        }
                    } catch (EngineException e) {
                        throw failure(e);
                    }
                    new RedisConfigInstaller(accountFile).setAccount(agentUser, "");
                    new RedisConfigInstaller(accountFile).removeReplicationAccounts(replicationUser);
                });
    }

    @Override
    public void close() {
        session.close();
    }
}
