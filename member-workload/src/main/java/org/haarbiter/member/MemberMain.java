package org.haarbiter.member;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.Security;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.BuildVersion;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.member.api.MemberServer;
import org.haarbiter.member.api.TrafficReport;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStore;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.SearchCluster;
import org.haarbiter.member.jobs.AuditReport;
import org.haarbiter.member.jobs.AuditScheduler;
import org.haarbiter.member.jobs.ConsistencyAudit;
import org.haarbiter.member.jobs.ConsumerService;
import org.haarbiter.member.jobs.CorruptionInjector;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.jobs.ShardAuditor;
import org.haarbiter.member.load.ArbiterSwitch;
import org.haarbiter.member.load.LedgerChecker;
import org.haarbiter.member.load.LedgerEntry;
import org.haarbiter.member.load.LoadGenerator;
import org.haarbiter.member.load.LookupChecker;
import org.haarbiter.member.load.OutageReport;
import org.haarbiter.member.load.Verification;
import org.haarbiter.member.migration.MigrationContext;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.member.stream.RocketMqTopics;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/** The command line of the member service. */
@Command(
        name = "member",
        mixinStandardHelpOptions = true,
        scope = ScopeType.INHERIT,
        versionProvider = MemberMain.Version.class,
        subcommands = {CommandLine.HelpCommand.class, MigrateCommand.class},
        sortOptions = false,
        description =
                "Binds accounts to members in MySQL groups managed by HA Arbiter, and verifies the results that clients received.",
        exitCodeListHeading = "%nExit codes:%n",
        exitCodeList = {
            "0:success",
            "1:data was lost or is inconsistent",
            "2:invalid command line or settings, or a rejected migration step",
            "3:a group or the service is unreachable"
        })
public final class MemberMain implements Runnable {
    private static final int COMMAND_GRACE_MILLIS = 30_000;
    private static final Duration SCHEMA_CHECK_TIMEOUT = Duration.ofSeconds(5);
    private static final int EXIT_FAILED = 1;
    private static final int EXIT_USAGE = 2;
    private static final int EXIT_UNREACHABLE = 3;
    private static final int EXIT_TERMINATED = 143;

    /** The output format. */
    enum Output {
        /** Human-readable text. */
        text,
        /** One JSON object. */
        json
    }

    /** How changes reach the derived stores. */
    enum StreamMode {
        /** Changes go through the settings' {@code stream}, if there is one. */
        settings,
        /** The service updates the derived stores in-process. */
        local
    }

    /** The build's version. */
    static final class Version implements CommandLine.IVersionProvider {
        @Override
        public String[] getVersion() {
            return new String[] {"member " + BuildVersion.VERSION};
        }
    }

    /** Parses the corruption kind. */
    static final class CorruptionKindConverter implements CommandLine.ITypeConverter<CorruptionInjector.Kind> {
        @Override
        public CorruptionInjector.Kind convert(String value) {
            return Stream.of(CorruptionInjector.Kind.values())
                    .filter(kind -> kind.label().equals(value))
                    .findFirst()
                    .orElseThrow(() -> new CommandLine.TypeConversionException(
                            "'" + value + "' (must be duplicate-binding, missing-owner, orphaned-owner or stale)"));
        }
    }

    /** Parses an address. */
    static final class AddressConverter implements CommandLine.ITypeConverter<HostPort> {
        @Override
        public HostPort convert(String value) {
            try {
                return HostPort.parse(value);
            } catch (IllegalArgumentException e) {
                throw new CommandLine.TypeConversionException(e.getMessage());
            }
        }
    }

    @Spec
    private CommandLine.Model.@Nullable CommandSpec spec;

    @Option(
            names = "--config",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "The settings (default: /etc/ha-arbiter/member.yaml).",
            defaultValue = "/etc/ha-arbiter/member.yaml")
    private Path config = Path.of("/etc/ha-arbiter/member.yaml");

    @Option(
            names = {"-o", "--output"},
            scope = ScopeType.INHERIT,
            paramLabel = "FORMAT",
            description = "text (default) or json.",
            defaultValue = "text")
    private Output output = Output.text;

    @Option(
            names = "--stream",
            paramLabel = "MODE",
            scope = ScopeType.INHERIT,
            description =
                    "local: the service updates caches and search clusters itself, without brokers (default: settings).",
            defaultValue = "settings")
    private StreamMode streamMode = StreamMode.settings;

    /** Runs a command. */
    public static void main(String[] arguments) {
        Logging.configure();
        // Without configured DNS servers, the JDK would cache an address for 30 seconds.
        Security.setProperty("networkaddress.cache.ttl", "1");
        Security.setProperty("networkaddress.cache.negative.ttl", "0");
        System.exit(execute(arguments));
    }

    /** Runs a command in this process, and returns its exit code. */
    public static int execute(String... arguments) {
        return new CommandLine(new MemberMain())
                .setParameterExceptionHandler((failure, args) -> {
                    System.err.println("member: " + failure.getMessage() + " (see '"
                            + failure.getCommandLine().getCommandSpec().qualifiedName() + " --help')");
                    return EXIT_USAGE;
                })
                .setExecutionExceptionHandler((failure, commandLine, parsed) -> {
                    Logging.printFatal("member: " + ErrorText.of(failure)
                            + (failure instanceof NoSuchFileException ? " (there is no such file)" : ""));
                    if (failure instanceof SettingsException
                            || failure instanceof MigrationException
                            || failure.getCause() instanceof SettingsException
                            || failure instanceof NoSuchFileException) {
                        return EXIT_USAGE;
                    }
                    if (failure instanceof ShardException
                            || failure instanceof DerivedStoreException
                            || failure instanceof IOException) {
                        return EXIT_UNREACHABLE;
                    }
                    throw failure;
                })
                .execute(arguments);
    }

    @Override
    public void run() {
        throw new ParameterException(
                Objects.requireNonNull(spec).commandLine(),
                "missing command (must be serve, consume, check, schema, load, verify, report, audit, repair, migrate, traffic, help or version)");
    }

    MemberSettings settings() {
        MemberSettings settings = MemberSettings.read(config);
        Logging.apply(settings.log());
        return streamMode == StreamMode.local ? settings.withoutStream() : settings;
    }

    private interface StoreAction {
        int run(MemberSettings settings, ShardStore shards, Bindings bindings, DerivedStores stores)
                throws ShardException, DerivedStoreException, IOException, InterruptedException;
    }

    /** Runs a command with a long grace period, because no client is waiting for a response. */
    private int withLongGrace(StoreAction action)
            throws ShardException, DerivedStoreException, IOException, InterruptedException {
        return withStores(COMMAND_GRACE_MILLIS, action);
    }

    /**
     * Runs the action with the shards and derived stores open.
     *
     * @param graceMillis how long to wait for an unresponsive group; the configured grace period applies if it is
     *     longer
     */
    private int withStores(int graceMillis, StoreAction action)
            throws ShardException, DerivedStoreException, IOException, InterruptedException {
        MemberSettings settings = settings();
        if (settings.groups().isEmpty()) {
            throw new SettingsException(
                    config + ": groups: missing (required by every command except 'consume')", null);
        }
        try (ShardStore shards = new ShardStore(
                        settings, Math.max(graceMillis, settings.access().graceMillis()));
                DerivedStores stores = new DerivedStores(settings)) {
            return action.run(settings, shards, new Bindings(shards.bindings(), MemberServer::logUnfinished), stores);
        }
    }

    void print(Object response, String text) throws IOException {
        System.out.println(output == Output.json ? new ObjectMapper().writeValueAsString(response) : text);
    }

    @Command(description = "Validates the settings, without connecting to any server.")
    int check() throws IOException {
        MemberSettings settings = MemberSettings.read(config);
        if (settings.groups().isEmpty() && settings.stores().streams().isEmpty()) {
            throw new SettingsException(
                    config + ": groups: missing (required, except by 'member consume' with a 'stream')", null);
        }
        if (settings.tls() != null) {
            TlsContext.load(settings.tls());
        }
        print(Map.of("file", config.toString(), "valid", true), config + ": no errors");
        return 0;
    }

    @Command(description = "Prints the version.")
    int version() {
        Objects.requireNonNull(spec).commandLine().printVersionHelp(System.out);
        return 0;
    }

    @Command(description = "Serves requests until it is stopped (see docs/member-service/api.md).")
    int serve(
            @Option(
                            names = "--audit-interval",
                            paramLabel = "SECONDS",
                            defaultValue = "86400",
                            description =
                                    "The interval between audits of the shards and derived stores, shared by all instances (default: 86400).")
                    int auditSeconds)
            throws ShardException, DerivedStoreException, IOException, InterruptedException {
        if (auditSeconds < 1) {
            throw usageError("--audit-interval " + auditSeconds + " (must be 1 or more)");
        }
        return withStores(0, (settings, shards, bindings, stores) -> {
            shards.schemas().checkReachable(SCHEMA_CHECK_TIMEOUT);
            ShardAuditor auditor = new ShardAuditor(
                    settings.audit(),
                    new ConsistencyAudit(settings, shards, bindings, stores),
                    true,
                    Duration.ofSeconds(ConsistencyAudit.RECHECK_DELAY_SECONDS));
            ProcessSignals signals = handleSignals();
            try (RocketMqTopics streams = new RocketMqTopics(settings);
                    OutboxRelay relay = new OutboxRelay(settings, shards, bindings, stores, streams.all());
                    MemberServer server = new MemberServer(settings, shards, bindings, stores, relay);
                    AuditScheduler auditScheduler =
                            new AuditScheduler(settings, shards, auditor, Duration.ofSeconds(auditSeconds))) {
                relay.start();
                if (settings.migration() == null) {
                    auditScheduler.start();
                }
                System.out.println("member: http://" + server.address());
                signals.awaitTermination(() -> server.reload(config));
                server.drain();
                return 0;
            }
        });
    }

    private static ProcessSignals handleSignals() {
        return new ProcessSignals(() -> System.exit(EXIT_TERMINATED));
    }

    /** Blocks a consumer until SIGTERM or SIGINT. */
    private static void awaitShutdown() throws InterruptedException {
        handleSignals()
                .awaitTermination(() -> LoggerFactory.getLogger(MemberMain.class)
                        .warn("A consumer does not reload its settings. Restart it to apply changes."));
    }

    @Command(description = "Lists each caller's limits, request rate and rejections on one instance of the service.")
    int traffic(
            @Option(names = "--url", description = "The instance (default: 'listen' in the settings).") @Nullable
                    URI url,
            @Mixin ClientOptions client)
            throws IOException {
        if (url != null) {
            checkUrl(url);
        }
        TrafficReport report = TrafficReport.fetch(
                url == null
                        ? URI.create((settings().tls() == null ? "http://" : "https://")
                                + settings().listen())
                        : url,
                prepare(client));
        print(report, report.toTable());
        return 0;
    }

    /** The options of the commands that are clients of the service. */
    static final class ClientOptions {
        @Option(
                names = "--token-file",
                paramLabel = "FILE",
                description = "A file with the caller's token, readable only by you (default: no token).")
        @Nullable
        Path tokenFile;

        @Option(
                names = "--ca-file",
                paramLabel = "FILE",
                description = "The CA of the service's certificate (default: the JDK's CAs).")
        @Nullable
        Path caFile;
    }

    /** Makes this process's HTTP clients trust the CA, and returns the token; null for none. */
    private @Nullable String prepare(ClientOptions client) {
        if (client.caFile != null) {
            SSLContext.setDefault(TlsContext.trustingContext(client.caFile));
        }
        // During a rotation the file has several tokens, and the last is the newest.
        String token = client.tokenFile == null
                ? null
                : OwnerOnlyFile.read(client.tokenFile).strip().lines().reduce("", (older, newer) -> newer.strip());
        if (token != null && !token.matches("[!-~]+")) {
            throw usageError(
                    "--token-file " + client.tokenFile + " (must contain one ASCII token per line, without spaces)");
        }
        return token;
    }

    private void checkUrl(URI url) {
        if (url.getHost() == null
                || !Set.of("http", "https").contains(String.valueOf(url.getScheme()))
                || url.getPort() > 65_535) {
            throw usageError("--url " + url + " (must be like http://127.0.0.1:8080)");
        }
    }

    /** A repair bypasses the migration's change log and fences, and would mistake the mirror's lag for damage. */
    private void checkRepairAllowed() {
        if (settings().migration() != null) {
            throw new MigrationException("Repairs are disabled while the settings have a 'migration' section.");
        }
    }

    private ParameterException usageError(String message) {
        List<CommandLine> commands =
                Objects.requireNonNull(spec).commandLine().getParseResult().asCommandLineList();
        return new ParameterException(commands.getLast(), message);
    }

    @Command(
            description =
                    "Applies the stream to each cache and search cluster until it is stopped."
                            + " Requires no shards, so it can also apply documents from other producers (docs/member-service/elasticsearch-consumer.md).")
    int consume(
            @Option(
                            names = "--only",
                            paramLabel = "STORE",
                            split = ",",
                            description =
                                    "The stores to update, such as cache-north or search-south (default: all in the settings).")
                    List<String> only,
            @Option(
                            names = "--from-beginning",
                            description = "Fill an empty store from the oldest message that the brokers retain. Without"
                                    + " shards, earlier data must be loaded separately.")
                    boolean fromBeginning,
            @Option(
                            names = "--listen",
                            paramLabel = "HOST:PORT",
                            converter = AddressConverter.class,
                            description = "Serve /metrics at this address (default: no metrics).")
                    @Nullable
                    HostPort listen)
            throws DerivedStoreException, IOException, InterruptedException {
        if (streamMode == StreamMode.local) {
            throw usageError(
                    "--stream local (consume reads a broker's stream; 'member serve --stream local' needs no consumer)");
        }
        MemberSettings settings = settings();
        if (settings.stores().streams().isEmpty()) {
            throw new SettingsException(config + ": stream: missing (required by 'member consume')", null);
        }
        List<String> selected = only == null ? List.of() : only;
        try (DerivedStores stores = new DerivedStores(settings);
                ShardStore shards = new ShardStore(settings, COMMAND_GRACE_MILLIS);
                RocketMqTopics streams = new RocketMqTopics(settings);
                ConsumerService consumers = new ConsumerService(settings, shards, streams.all())) {
            for (String name : selected) {
                if (!stores.all().containsKey(name)) {
                    throw usageError("--only " + name + " (must be one of "
                            + String.join(", ", stores.all().keySet()) + ")");
                }
            }
            if (listen != null) {
                consumers.serveMetrics(listen);
            }
            stores.all().forEach((name, store) -> {
                if (selected.isEmpty() || selected.contains(name)) {
                    consumers.consume(name, store, fromBeginning);
                }
            });
            System.out.println("member: consuming for "
                    + String.join(", ", selected.isEmpty() ? stores.all().keySet() : selected));
            awaitShutdown();
            return 0;
        }
    }

    @Command(
            description =
                    "Creates or upgrades the shards' tables, and creates any missing stream topic and search indices."
                            + " Safe to run again.")
    int schema() throws ShardException, DerivedStoreException, IOException, InterruptedException {
        return withLongGrace((settings, shards, bindings, stores) -> {
            List<Shard> allShards = settings.shards().shards();
            shards.schemas().checkUpgradable();
            try (RocketMqTopics streams = new RocketMqTopics(settings)) {
                streams.create();
            }
            for (DerivedStore store : stores.all().values()) {
                if (store instanceof SearchCluster cluster && settings.stores().search() != null) {
                    cluster.create(
                            "members",
                            settings.stores().search().shards(),
                            settings.stores().search().shardsPerNode());
                }
            }
            shards.schemas().upgrade();
            if (settings.migration() != null) {
                MigrationContext.createTables(shards);
            }
            print(allShards, allShards.size() + " shards are ready");
            return 0;
        });
    }

    @Command(
            description =
                    "Binds accounts at a fixed rate, regardless of failures, and records the responses in a ledger.")
    int load(
            @Option(names = "--url", required = true, description = "The service, such as http://127.0.0.1:8080.")
                    URI url,
            @Mixin ClientOptions client,
            @Option(names = "--rate", defaultValue = "100", description = "Writes per second (default: 100).") int rate,
            @Option(names = "--reads", defaultValue = "2", description = "Members read for each write (default: 2).")
                    int reads,
            @Option(
                            names = "--lookups",
                            defaultValue = "2",
                            description = "Accounts looked up for each write (default: 2).")
                    int lookups,
            @Option(names = "--seconds", defaultValue = "30", description = "The duration (default: 30).") int seconds,
            @Option(names = "--ledger", required = true, paramLabel = "FILE", description = "The ledger to overwrite.")
                    Path ledger,
            @Option(
                            names = "--corrupt",
                            paramLabel = "KIND",
                            converter = CorruptionKindConverter.class,
                            description = "Corrupt an account afterwards, to test 'audit': duplicate-binding,"
                                    + " missing-owner, orphaned-owner or stale. Needs --config.")
                    CorruptionInjector.@Nullable Kind corruption)
            throws ShardException, DerivedStoreException, IOException, InterruptedException {
        if (reads < 0 || reads > 100 || lookups < 0 || lookups > 100) {
            throw usageError("--reads " + reads + ", --lookups " + lookups + " (must be 0 to 100 each)");
        }
        if (rate < 1 || rate > 100_000 || seconds < 1 || seconds > 86_400) {
            throw usageError("--rate " + rate + ", --seconds " + seconds + " (must be 1 to 100000 and 1 to 86400)");
        }
        checkUrl(url);
        String token = prepare(client);
        if (Files.isDirectory(ledger)
                || !Files.isWritable(
                        Objects.requireNonNull(ledger.toAbsolutePath().getParent()))) {
            throw usageError("--ledger " + ledger + " (must be a file in a writable directory)");
        }
        if (corruption != null) {
            // Detect invalid settings before the load runs.
            MemberSettings settings = settings();
            if (corruption == CorruptionInjector.Kind.STALE
                    && settings.stores().caches().isEmpty()
                    && settings.stores().search() == null) {
                throw usageError("--corrupt stale (needs 'caches' or 'search' in the settings)");
            }
        }
        LoadGenerator.Summary summary =
                new LoadGenerator(url, token, rate, reads, lookups, Duration.ofSeconds(seconds)).run(ledger);
        print(summary, summary.message());
        if (corruption != null) {
            int _ = withLongGrace((settings, shards, bindings, stores) -> {
                System.err.println(
                        "member: account " + new CorruptionInjector(settings, shards, stores).inject(corruption));
                return 0;
            });
        }
        return summary.violations() > 0 ? EXIT_FAILED : summary.unknown() > 0 ? EXIT_UNREACHABLE : 0;
    }

    @Command(description = "Compares the responses in a ledger with the shards. Run it after the load has stopped.")
    int verify(
            @Option(
                            names = "--ledger",
                            required = true,
                            paramLabel = "FILE",
                            description = "The ledger written by load.")
                    Path ledger,
            @Option(
                            names = "--wait",
                            paramLabel = "SECONDS",
                            defaultValue = "20",
                            description =
                                    "How long to wait for the service to finish interrupted requests (default: 20).")
                    int waitSeconds)
            throws ShardException, DerivedStoreException, IOException, InterruptedException {
        requireLedger(ledger);
        List<LedgerEntry> entries = LedgerEntry.read(ledger);
        return withLongGrace((settings, shards, bindings, stores) -> {
            LedgerChecker result = LedgerChecker.check(
                    entries,
                    settings.shards(),
                    shards,
                    new ConsistencyAudit(settings, shards, bindings, stores),
                    Duration.ofSeconds(waitSeconds));
            LookupChecker.Result lookups = LookupChecker.check(
                    ledger,
                    entries,
                    settings.reads().maxStalenessMillis(),
                    settings.reads().outageStalenessMillis());
            Verification verification = new Verification(result, lookups);
            print(verification, verification.toString());
            return verification.passed() ? 0 : EXIT_FAILED;
        });
    }

    private void requireLedger(Path ledger) {
        if (!Files.isRegularFile(ledger)) {
            throw usageError("--ledger " + ledger + " is not a file (must be a ledger written by 'member load')");
        }
    }

    @Command(
            description =
                    "Lists the outages in a ledger, with their failed and slow requests and the arbiter's switches.")
    int report(
            @Option(
                            names = "--ledger",
                            required = true,
                            paramLabel = "FILE",
                            description = "The ledger written by load.")
                    Path ledger,
            @Option(
                            names = "--slow-millis",
                            paramLabel = "MS",
                            defaultValue = "200",
                            description = "The latency from which a request is slow (default: ${DEFAULT-VALUE}).")
                    int slowMillis,
            @Option(
                            names = "--audit-log",
                            paramLabel = "FILE",
                            description = "The saved output of 'hactl log -o json' (default: run hactl).")
                    @Nullable
                    Path auditLog)
            throws IOException, InterruptedException {
        requireLedger(ledger);
        if (slowMillis < 1) {
            throw usageError("--slow-millis " + slowMillis + " (must be 1 or more)");
        }
        OutageReport report = OutageReport.read(ledger, slowMillis);
        int exitCode = 0;
        if (auditLog != null) {
            report = report.withSwitches(ArbiterSwitch.parse(auditLog.toString(), Files.readAllBytes(auditLog)));
        } else {
            try {
                report = report.withSwitches(ArbiterSwitch.fetch(report.startMillis()));
            } catch (IOException e) {
                System.err.println("member: the report lacks the arbiter's switches: " + ErrorText.of(e)
                        + " (install hactl and set HA_MASTERS, or give --audit-log)");
                exitCode = EXIT_UNREACHABLE;
            }
        }
        print(report, report.toString());
        return exitCode;
    }

    @Command(description = "Finds accounts that are inconsistent between shards.")
    int audit(
            @Option(names = "--repair", description = "Repair findings, treating the members' shards as authoritative.")
                    boolean repair,
            @Option(names = "--group", paramLabel = "NAME", description = "Audit only this group's shards.") @Nullable
                    String group,
            @Option(
                            names = "--checkpoint",
                            paramLabel = "FILE",
                            description = "Save the progress in this file, and resume from it if it exists.")
                    @Nullable
                    Path checkpoint,
            @Option(
                            names = "--wait",
                            paramLabel = "SECONDS",
                            defaultValue = "" + ConsistencyAudit.RECHECK_DELAY_SECONDS,
                            description =
                                    "The delay before findings are rechecked, to exclude requests in progress (default: ${DEFAULT-VALUE}).")
                    int waitSeconds)
            throws ShardException, DerivedStoreException, IOException, InterruptedException {
        if (waitSeconds < 0) {
            throw usageError("--wait " + waitSeconds + " (must be 0 or more)");
        }
        if (repair) {
            checkRepairAllowed();
        }
        return withLongGrace((settings, shards, bindings, stores) -> {
            ConsistencyAudit audit = new ConsistencyAudit(settings, shards, bindings, stores);
            List<Shard> selected = settings.shards().shards().stream()
                    .filter(shard -> group == null || shard.group().equals(group))
                    .toList();
            if (selected.isEmpty()) {
                throw usageError("--group " + group + " (must be a group in " + config + ")");
            }
            AuditReport report = new ShardAuditor(settings.audit(), audit, repair, Duration.ofSeconds(waitSeconds))
                    .auditAll(selected, checkpoint);
            print(report, report.text());
            return !report.passed() ? EXIT_FAILED : report.unchecked().isEmpty() ? 0 : EXIT_UNREACHABLE;
        });
    }

    @Command(description = "Resolves a duplicate binding: one member keeps the account, and the other is unbound.")
    int repair(
            @Parameters(index = "0", paramLabel = "PLATFORM", description = "As reported by audit.") String platform,
            @Parameters(index = "1", paramLabel = "ACCOUNT", description = "As reported by audit.") String name,
            @Option(
                            names = "--keep",
                            required = true,
                            paramLabel = "MEMBER",
                            description = "The member that keeps the account.")
                    long keptMember,
            @Option(
                            names = "--unbind-from",
                            required = true,
                            paramLabel = "MEMBER",
                            description = "The member that loses the account.")
                    long unbindFrom,
            @Option(names = "--reason", required = true, description = "Recorded in the table 'finding'.")
                    String reason)
            throws ShardException, DerivedStoreException, IOException, InterruptedException {
        String problem = Account.validationError(platform, name);
        if (problem != null || keptMember == unbindFrom) {
            throw usageError(
                    problem == null
                            ? "--keep and --unbind-from " + keptMember + " (must be different members)"
                            : problem);
        }
        checkRepairAllowed();
        Account account = new Account(platform, name);
        return withLongGrace((settings, shards, bindings, stores) -> {
            for (long member : List.of(keptMember, unbindFrom)) {
                if (shards.bindings().lookup(member, account).result() != Result.BOUND) {
                    throw usageError("member " + member + " is not bound to " + account
                            + " (run 'member audit' to see its members)");
                }
            }
            BindResponse _ =
                    bindings.unbind(unbindFrom, account, UUID.randomUUID().toString());
            if (!shards.bindings().restore(account, keptMember)) {
                throw usageError(account
                        + " belongs to a third member, or is being bound (run 'member audit' to see its members)");
            }
            shards.audit().unlock(account);
            shards.audit()
                    .recordFinding(
                            settings.shards().ofAccount(account),
                            ConsistencyAudit.Kind.DUPLICATE_BINDING.label(),
                            account,
                            unbindFrom,
                            true,
                            "member " + keptMember + " keeps it: " + reason);
            print(account, account + " now belongs only to member " + keptMember + ": " + reason);
            return 0;
        });
    }
}
