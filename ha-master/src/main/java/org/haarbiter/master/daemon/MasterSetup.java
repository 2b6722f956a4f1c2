package org.haarbiter.master.daemon;

import java.io.IOException;
import java.io.PrintWriter;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.cert.X509Certificate;
import java.time.Clock;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.haarbiter.common.join.JoinClient;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.join.JoinRoute;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.NameSyntax;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonCommandLine;
import org.haarbiter.common.protocol.InitialTokenMessage;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.haarbiter.master.pki.CertificateAuthority;
import org.haarbiter.master.pki.EnrollmentService;
import org.haarbiter.master.raft.JraftNode;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import picocli.CommandLine;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The commands {@code ha-master init} and {@code ha-master join}. The settings file is installed last and never
 * replaced, so either command can be repeated after a failure or a success.
 */
@Command(sortOptions = false, usageHelpWidth = 120)
abstract class MasterSetup implements Callable<Integer> {
    private static final int DNS_PORT = 53;

    @Option(
            names = "--address",
            paramLabel = "HOST",
            description = "Where other hosts reach this one. Default: detected.")
    @Nullable
    String address;

    @Option(names = "--name", paramLabel = "NAME", description = "This master's name. Default: the host name.")
    @Nullable
    String name;

    @Option(names = "--site", paramLabel = "SITE", description = "This master's data centre.")
    @Nullable
    String site;

    @Option(
            names = "--directory",
            paramLabel = "DIR",
            description = "Write all files there and start nothing. Needs neither root nor systemd.")
    @Nullable
    Path directory;

    @ArgGroup(exclusive = false)
    @Nullable
    CompanyCa company;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    boolean help;

    final PrintWriter out;

    /** An intermediate CA that a company CA has issued for this master. */
    static final class CompanyCa {
        @Option(
                names = "--intermediate",
                required = true,
                paramLabel = "FILE",
                description =
                        "An intermediate CA from your company CA, followed by its issuers including the root (PEM).")
        Path chainFile = Path.of("");

        @Option(names = "--intermediate-key", required = true, paramLabel = "FILE", description = "Its key (PKCS #8).")
        Path keyFile = Path.of("");

        /** Validates the files, and copies them. Returns the chain without its root. */
        List<X509Certificate> install(CertificateAuthority ca) throws IOException {
            List<X509Certificate> all = Pem.readCertificates(chainFile);
            require(
                    all.size() > 1 && all.get(0).getBasicConstraints() >= 0,
                    "--intermediate",
                    chainFile,
                    "a CA certificate, followed by its issuers including the root");
            List<X509Certificate> chain = all.subList(0, all.size() - 1);
            ca.files().write(ca.files().ca(), Pem.encode(all.subList(chain.size(), all.size())));
            String error = TlsContext.load(
                            new TlsSettings(chainFile, keyFile, ca.files().ca(), true))
                    .validationError(chain);
            require(error == null, "--intermediate", chainFile, "a valid chain, but " + error);
            ca.files().write(ca.intermediateKey(), OwnerOnlyFile.read(keyFile));
            ca.files().write(ca.intermediateFile(), Pem.encode(chain));
            return chain;
        }
    }

    MasterSetup(PrintWriter out) {
        this.out = out;
    }

    /** Whether the command line is that of {@code init} or {@code join}. */
    static boolean handles(String... arguments) {
        return arguments.length > 0 && (arguments[0].equals("init") || arguments[0].equals("join"));
    }

    /** Runs a command line that {@link #handles} accepts, and returns the exit code. */
    static int run(PrintWriter out, PrintWriter err, String... arguments) {
        String program = "ha-master " + arguments[0];
        return new CommandLine(arguments[0].equals("init") ? new Init(out) : new Join(out))
                .setCommandName(program)
                .setOut(out)
                .setErr(err)
                .setParameterExceptionHandler((e, given) -> {
                    String message = String.valueOf(e.getMessage()).replaceAll("\\.[0-9a-f]{32}\\.", ".SECRET.");
                    err.println(program + ": " + message + " (see '" + program + " --help')");
                    return DaemonCommandLine.EXIT_USAGE;
                })
                .setExecutionExceptionHandler((e, command, parsed) -> {
                    boolean invalid = e instanceof SettingsException;
                    err.println(program + ": " + ErrorText.of(e));
                    return invalid ? DaemonCommandLine.EXIT_USAGE : 1;
                })
                .execute(Arrays.copyOfRange(arguments, 1, arguments.length));
    }

    /** Validates the command's own options; {@code existing} is null unless the master is already set up. */
    abstract void checkOptions(@Nullable MasterSettings existing) throws JoinException;

    /** Obtains this master's intermediate CA, and returns the file with its staged settings. */
    abstract Path create(MasterHost host) throws IOException, GeneralSecurityException, JoinException;

    /** Starts the master and prints the next steps. */
    abstract void finish(MasterHost host, MasterSettings settings)
            throws IOException, InterruptedException, JoinException;

    @Override
    public final Integer call() throws IOException, GeneralSecurityException, InterruptedException, JoinException {
        requireName("--name", name);
        requireName("--site", site);
        MasterHost host = new MasterHost(
                directory == null ? null : directory.toAbsolutePath().normalize());
        host.check();
        if (Files.exists(host.settingsFile())) {
            checkExisting(host);
        } else {
            checkOptions(null);
            if (JraftNode.isInitialized(host.stateDirectory().resolve("raft"))) {
                throw new JoinException(host.stateDirectory() + " has the log of another master; restore "
                        + host.settingsFile() + ", or move the directory away");
            }
            Path staged = create(host);
            MasterSettings settings = MasterSettings.read(staged);
            // An earlier attempt may have used another name.
            host.tls().delete(host.tls().certificate());
            host.tls().delete(host.tls().clientCertificate());
            authority(host, settings.clusterId())
                    .renewLocalCertificates(settings.name(), settings.self().hosts());
            Files.move(staged, host.settingsFile(), StandardCopyOption.ATOMIC_MOVE);
        }
        host.configureClient(out);
        finish(host, MasterSettings.read(host.settingsFile()));
        return 0;
    }

    private void checkExisting(MasterHost host) throws JoinException {
        MasterSettings existing =
                Files.exists(host.tls().certificate()) ? MasterSettings.read(host.settingsFile()) : null;
        if (existing == null || !host.tls().equals(existing.tlsDirectory())) {
            throw new JoinException(host.settingsFile() + " exists, but has no CA in "
                    + host.tls().path() + "; to set up a new master, move the file away");
        }
        requireUnchanged("--name", name, existing.name());
        requireUnchanged("--address", address, existing.self().raft().host());
        requireUnchanged("--site", site, existing.self().site());
        if (company != null) {
            Path installed = authority(host, existing.clusterId()).intermediateFile();
            require(
                    Pem.readCertificates(company.chainFile).containsAll(Pem.readCertificates(installed)),
                    "--intermediate",
                    company.chainFile,
                    "the one in " + installed + ", because this master is already set up");
        }
        checkOptions(existing);
        out.println("Keeping " + host.settingsFile() + " and the CA.");
    }

    /** Adds this host's name, addresses and paths to the keys that every master's file has, and stages them. */
    final Path stage(MasterHost host, Map<String, Object> settings, String hostAddress) throws IOException {
        InetAddress local = new InetSocketAddress(hostAddress, 0).getAddress();
        require(
                Enrollments.HOST.matcher(hostAddress).matches() && local != null && !local.isAnyLocalAddress(),
                "--address",
                hostAddress,
                "an IP address or a name of this host, without a port");
        Map<String, Object> self = new LinkedHashMap<>();
        self.put("raft", freeAddress(hostAddress, 7101));
        self.put("agents", freeAddress(hostAddress, 7201));
        self.put("admin", freeAddress(hostAddress, 7301));
        self.put("join", freeAddress(hostAddress, 7501));
        // Not 26379, where the Sentinel that is being replaced may listen.
        self.put("sentinel", freeAddress(hostAddress, 7601));
        if (site != null) {
            self.put("site", site);
        }
        String ownName = name != null
                ? name
                : Files.readAllLines(Path.of("/proc/sys/kernel/hostname"))
                        .get(0)
                        .replaceFirst("\\..*", "");
        settings.put("name", ownName);
        settings.put("masters", Map.of(ownName, self));
        settings.put("data-directory", host.stateDirectory().resolve("raft").toString());
        settings.put("audit-file", host.stateDirectory().resolve("audit.jsonl").toString());
        section(settings, "tls").put("directory", host.tls().path().toString());
        host.createDirectories();
        return host.stageSettings(settings);
    }

    /** Replaces a section, which may be absent, by a modifiable copy, and returns that. */
    private static Map<String, Object> section(Map<String, Object> parent, String key) {
        Map<String, Object> section = copyOf(parent.get(key));
        parent.put(key, section);
        return section;
    }

    private static Map<String, Object> copyOf(@Nullable Object yaml) {
        Map<String, Object> copy = new LinkedHashMap<>();
        if (yaml instanceof Map<?, ?> map) {
            map.forEach((key, value) -> copy.put(key.toString(), value));
        }
        return copy;
    }

    private static String freeAddress(String host, int port) throws IOException {
        HostPort address = new HostPort(host, port);
        try (ServerSocket socket = new ServerSocket()) {
            socket.bind(new InetSocketAddress(host, port));
        } catch (BindException e) {
            throw new SettingsException(
                    "cannot listen on " + address + ": " + e.getMessage()
                            + " (--address must belong to this host, and the port must be free)",
                    e);
        }
        return address.toString();
    }

    private static CertificateAuthority authority(MasterHost host, String cluster) {
        return new CertificateAuthority(host.tls(), cluster, Clock.systemUTC());
    }

    private static void requireName(String option, @Nullable String value) {
        require(value == null || NameSyntax.NAME.matcher(value).matches(), option, value, NameSyntax.NAME_EXPECTED);
    }

    private static void requireUnchanged(String option, @Nullable String given, String current) {
        require(
                given == null || given.equals(current),
                option,
                given,
                "'" + current + "', because this master is already set up; edit its settings to change it");
    }

    private static void require(boolean valid, String option, @Nullable Object value, String expected) {
        if (!valid) {
            throw new SettingsException(option + ": '" + value + "' (must be " + expected + ")", null);
        }
    }

    @Command(
            description =
                    "Creates an arbiter cluster with one master and a CA, starts it, and configures hactl for root.")
    private static final class Init extends MasterSetup {
        @Option(
                names = "--group",
                paramLabel = "GROUP",
                description = "Print the 'ha-agent join' command for this group.")
        private @Nullable String group;

        @Option(
                names = "--masters",
                paramLabel = "N",
                description = "Print the 'ha-master join' command for the other masters of 3 or 5.")
        private int masters = 1;

        @Option(
                names = "--dns-zone",
                paramLabel = "ZONE",
                description = "Serve this zone with the embedded DNS server.")
        private @Nullable String zone;

        @Option(names = "--cluster-id", paramLabel = "ID", description = "The arbiter cluster's ID. Default: random.")
        private @Nullable String clusterId;

        @Option(names = "--timing", paramLabel = "PROFILE", description = "fast, normal (the default) or wan.")
        private @Nullable String timing;

        Init(PrintWriter out) {
            super(out);
        }

        @Override
        void checkOptions(@Nullable MasterSettings existing) {
            String groupError = group == null ? null : NameSyntax.groupNameError(group);
            if (groupError != null) {
                throw new SettingsException("--group: " + groupError, null);
            }
            require(masters == 1 || masters == 3 || masters == 5, "--masters", masters, "1, 3 or 5");
            require(
                    clusterId == null || clusterId.matches("[A-Za-z0-9]([A-Za-z0-9-]{0,48}[A-Za-z0-9])?"),
                    "--cluster-id",
                    clusterId,
                    "1 to 50 letters, digits or inner hyphens");
            require(
                    zone == null || zone.matches("([a-z0-9-]{1,63}+\\.?)+"),
                    "--dns-zone",
                    zone,
                    "a domain name in lower case");
            if (timing != null) {
                Timing chosen =
                        SettingsReader.text("--timing", "profile: " + timing).read(Timing::read);
                require(
                        existing == null || existing.timing().equals(chosen),
                        "--timing",
                        timing,
                        "as in the existing settings");
            }
            if (existing != null) {
                requireUnchanged("--cluster-id", clusterId, existing.clusterId());
                String initial = existing.initial().values().getOrDefault("dns.zone", "");
                require(
                        zone == null || DnsNameSyntax.absolute(zone).equals(DnsNameSyntax.absolute(initial)),
                        "--dns-zone",
                        zone,
                        "omitted, because this master is already set up; run 'hactl config set dns.zone=" + zone + "'");
            }
        }

        @Override
        Path create(MasterHost host) throws IOException, GeneralSecurityException, JoinException {
            if (Files.exists(host.tls().rosterFile())) {
                throw new JoinException(host.tls().path() + " belongs to another arbiter cluster; move it away");
            }
            CertificateAuthority ca = authority(host, clusterId != null ? clusterId : "ha-" + JoinToken.randomHex(4));
            Map<String, Object> settings = new LinkedHashMap<>();
            settings.put("cluster-id", ca.cluster());
            settings.put("timing", Map.of("profile", timing != null ? timing : "normal"));
            String hostAddress = address != null ? address : detectAddress();
            if (zone != null) {
                settings.put(MasterSettings.INITIAL, Map.of("dns", Map.of("zone", zone)));
            }
            Path staged = stage(host, settings, hostAddress);
            if (zone != null) {
                freeAddress(hostAddress, DNS_PORT);
            }
            if (company != null) {
                company.install(ca);
                host.tls().delete(ca.rootKey());
            } else {
                ca.createRoot();
            }
            host.tls().write(ca.secretFile(), JoinToken.randomHex(32));
            return staged;
        }

        /** The host's only IPv4 address, or else that of its default route. */
        private static String detectAddress() throws IOException, JoinException {
            List<String> candidates = NetworkInterface.networkInterfaces()
                    .flatMap(NetworkInterface::inetAddresses)
                    .filter(each ->
                            each instanceof Inet4Address && !each.isLoopbackAddress() && !each.isLinkLocalAddress())
                    .map(InetAddress::getHostAddress)
                    .toList();
            if (candidates.size() == 1) {
                return candidates.get(0);
            }
            try (DatagramSocket socket = new DatagramSocket()) {
                // Sends nothing. The address is reserved for documentation (RFC 5737), so it has no route of its own.
                socket.connect(new InetSocketAddress("203.0.113.1", DNS_PORT));
                return socket.getLocalAddress().getHostAddress();
            } catch (IOException e) {
                throw new JoinException(
                        "cannot choose this host's address among " + candidates + "; give --address", e);
            }
        }

        @Override
        void finish(MasterHost host, MasterSettings settings) throws IOException, InterruptedException, JoinException {
            CertificateAuthority ca = authority(host, settings.clusterId());
            JoinToken agentToken = JoinToken.generate(ca.pin());
            JoinToken masterToken = JoinToken.generate(ca.pin());
            int missing = masters - Math.max(1, host.tls().roster().masters().size());
            String tokens = (missing > 0 ? initialToken(masterToken, "", missing, settings) : "")
                    + (group != null ? initialToken(agentToken, group, Enrollments.DEFAULT_TOKEN_USES, settings) : "");
            if (!tokens.isEmpty()) {
                host.tls().write(ca.initialTokenFile(), tokens);
            }
            host.start(
                    settings.name(),
                    () -> Files.exists(host.tls().rosterFile()) && !Files.exists(ca.initialTokenFile()),
                    out);
            if (missing > 0) {
                out.println("\nWithin an hour, run this as root on the hosts of " + missing + " more master(s):\n");
                out.println("  ha-master join " + settings.self().join() + " --token " + masterToken.text());
            }
            if (group != null) {
                out.println("\nWithin an hour, run this as root on each database host of " + group + ":\n");
                out.println("  ha-agent join " + settings.self().join() + " --token " + agentToken.text());
            }
            out.println(
                    "\nTo add a group, run 'hactl token create GROUP'; to add masters, 'hactl token create --master'.");
        }

        /** A line of {@link CertificateAuthority#initialTokenFile}. */
        private static String initialToken(JoinToken token, String scope, int uses, MasterSettings settings) {
            InitialTokenMessage message = InitialTokenMessage.newBuilder()
                    .setId(token.id())
                    .setHash(token.hash())
                    .setGroup(scope)
                    .setUses(uses)
                    .setExpiresAtMillis(System.currentTimeMillis() + JoinToken.DEFAULT_TTL.toMillis())
                    .setActor(MasterMain.operator() + "@" + settings.name())
                    .build();
            return Base64.getEncoder().encodeToString(message.toByteArray()) + "\n";
        }
    }

    @Command(description = "Adds this host to an arbiter cluster as a master.")
    private static final class Join extends MasterSetup {
        @Parameters(paramLabel = "HOST:PORT", description = "The join port of any master.")
        private String master = "";

        @Option(
                names = "--token",
                paramLabel = "TOKEN",
                description = "From 'hactl token create --master'. Default: the variable " + JoinToken.VARIABLE + ".")
        private @Nullable String tokenText;

        @Option(names = "--token-file", paramLabel = "FILE", description = "Read the token from this file.")
        private @Nullable Path tokenFile;

        Join(PrintWriter out) {
            super(out);
        }

        private JoinToken token() throws JoinException {
            return JoinToken.resolve(tokenText, tokenFile, System.getenv());
        }

        @Override
        void checkOptions(@Nullable MasterSettings existing) throws JoinException {
            try {
                HostPort.parse(master);
            } catch (IllegalArgumentException e) {
                throw new SettingsException("HOST:PORT: " + e.getMessage(), e);
            }
            if (existing != null && !JoinToken.isGiven(tokenText, tokenFile, System.getenv())) {
                return;
            }
            String pin = token().pin();
            if (existing != null) {
                TlsDirectory files = Objects.requireNonNull(existing.tlsDirectory());
                if (!new CertificateAuthority(files, existing.clusterId(), Clock.systemUTC())
                        .pin()
                        .equals(pin)) {
                    throw new JoinException(
                            "this host is already a master of another arbiter cluster, " + existing.clusterId());
                }
            }
        }

        @Override
        Path create(MasterHost host) throws IOException, JoinException {
            JoinClient client = JoinClient.connect(HostPort.parse(master), token());
            String hostAddress = address != null ? address : client.localAddress();
            Path staged = stage(
                    host,
                    copyOf(new Load(LoadSettings.builder().build()).loadFromString(client.masterSettings())),
                    hostAddress);
            MasterSettings settings = MasterSettings.read(staged);
            CertificateAuthority ca = authority(host, settings.clusterId());
            JoinRequest.Builder request = JoinRequest.newBuilder()
                    .setName(settings.name())
                    .setAddresses(EnrollmentService.toMessage(settings.self()));
            KeyPair keys;
            if (company != null) {
                List<X509Certificate> chain = company.install(ca);
                request.setIntermediate(Pem.encode(chain));
                keys = new KeyPair(chain.get(0).getPublicKey(), Pem.readKey(ca.intermediateKey()));
            } else {
                keys = host.tls().keyPair(ca.intermediateKey());
            }
            JoinResponse response = client.enroll(JoinRoute.ENROLL_MASTER, request, keys, hostAddress, host.tls());
            host.tls().write(ca.intermediateFile(), response.getChain());
            host.tls().write(ca.secretFile(), response.getSecret());
            return staged;
        }

        @Override
        void finish(MasterHost host, MasterSettings settings) throws IOException, InterruptedException, JoinException {
            host.start(settings.name(), () -> host.tls().roster().masters().containsKey(settings.name()), out);
            if (settings.masters().size() == 2) {
                out.println(
                        "\nUnless a third master is joining, join one next: two masters tolerate the failure of neither.");
            }
        }
    }
}
