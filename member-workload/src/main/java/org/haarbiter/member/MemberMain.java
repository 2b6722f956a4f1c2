package org.haarbiter.member;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.logging.Logging;
import org.haarbiter.member.api.MemberServer;
import org.haarbiter.member.copies.Copies;
import org.haarbiter.member.copies.Copy;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.SearchCluster;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.Answer;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.jobs.Audit;
import org.haarbiter.member.jobs.Audit.Finding;
import org.haarbiter.member.jobs.Audit.Stale;
import org.haarbiter.member.jobs.Damage;
import org.haarbiter.member.jobs.Governance;
import org.haarbiter.member.jobs.Remarks;
import org.haarbiter.member.jobs.Remarks.Remark;
import org.haarbiter.member.jobs.Upkeep;
import org.haarbiter.member.load.Entry;
import org.haarbiter.member.load.Load;
import org.haarbiter.member.load.Verdict;
import org.haarbiter.member.store.Shards;
import org.haarbiter.member.stream.Feed;
import org.haarbiter.member.stream.RocketStream;
import org.haarbiter.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/** The command line of the member data path. */
@Command(
        name = "member",
        mixinStandardHelpOptions = true,
        scope = ScopeType.INHERIT,
        versionProvider = MemberMain.Version.class,
        sortOptions = false,
        description =
                "Binds accounts to members, over MySQL groups that HA Arbiter keeps, and judges whether all that was told is true.",
        exitCodeListHeading = "%nExit codes:%n",
        exitCodeList = {
            "0:done, and nothing is wrong",
            "1:something was lost, or isn't as it should be",
            "2:the command line or the settings are wrong",
            "3:a group or the service can't be reached"
        })
public final class MemberMain implements Runnable {
    private static final int COMMANDS_PATIENCE_MILLIS = 30_000;
    private static final int SCHEMAS_AT_ONCE = 8;
    private static final int WRONG = 1;
    private static final int USAGE = 2;
    private static final int UNREACHABLE = 3;

    /** How answers are written. */
    enum Output {
        /** For people. */
        text,
        /** One JSON object. */
        json
    }

    /** How changes reach the copies. */
    enum Way {
        /** Changes go through the settings' {@code stream}, if there is one. */
        settings,
        /** Changes reach the copies within the service's process. */
        local
    }

    /** The build's version. */
    static final class Version implements CommandLine.IVersionProvider {
        @Override
        public String[] getVersion() throws IOException {
            Properties properties = new Properties();
            try (InputStream in = Objects.requireNonNull(MemberMain.class.getResourceAsStream("member.properties"))) {
                properties.load(in);
            }
            return new String[] {"member " + properties.getProperty("version")};
        }
    }

    /** Parses the kind of damage. */
    static final class DamageWord implements CommandLine.ITypeConverter<Damage.Kind> {
        @Override
        public Damage.Kind convert(String value) {
            return Stream.of(Damage.Kind.values())
                    .filter(kind -> kind.word().equals(value))
                    .findFirst()
                    .orElseThrow(() -> new CommandLine.TypeConversionException(
                            "'" + value + "' (must be two-members, without-owner, for-nobody or stale)"));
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
            description = "text or json.",
            defaultValue = "text")
    private Output output = Output.text;

    @Option(
            names = "--stream",
            scope = ScopeType.INHERIT,
            description =
                    "local: the service updates caches and search clusters itself, without brokers (default: settings).",
            defaultValue = "settings")
    private Way way = Way.settings;

    /** Runs a command. */
    public static void main(String[] arguments) {
        Logging.configure();
        // Where the settings name no DNS servers: Java would keep an address for half a minute.
        Security.setProperty("networkaddress.cache.ttl", "1");
        Security.setProperty("networkaddress.cache.negative.ttl", "0");
        System.exit(execute(arguments));
    }

    /** Runs a command in this process, and returns its exit code. */
    public static int execute(String... arguments) {
        return new CommandLine(new MemberMain())
                .setExecutionExceptionHandler((failure, line, parsed) -> {
                    System.err.println("member: " + failure.getMessage()
                            + (failure instanceof NoSuchFileException ? " (there is no such file)" : ""));
                    if (failure instanceof SettingsException || failure instanceof NoSuchFileException) {
                        return USAGE;
                    }
                    if (failure instanceof ShardException
                            || failure instanceof CopyException
                            || failure instanceof IOException) {
                        return UNREACHABLE;
                    }
                    throw failure;
                })
                .execute(arguments);
    }

    @Override
    public void run() {
        throw new ParameterException(
                Objects.requireNonNull(spec).commandLine(),
                "which command? (serve, feed, schema, load, verify, audit or repair)");
    }

    private MemberSettings settings() {
        MemberSettings settings = MemberSettings.read(config);
        return way == Way.local ? settings.withoutStream() : settings;
    }

    private interface Work {
        int run(MemberSettings settings, Shards shards, Bindings bindings, Copies copies)
                throws ShardException, CopyException, IOException, InterruptedException;
    }

    /** Runs a command's work with long patience: unlike a request, it has no client waiting for an answer. */
    private int patiently(Work work) throws ShardException, CopyException, IOException, InterruptedException {
        return with(COMMANDS_PATIENCE_MILLIS, work);
    }

    /**
     * Runs the work with the shards and copies open.
     *
     * @param patienceMillis how long to wait for a group that gives no answer; the settings' patience counts if it is longer
     */
    private int with(int patienceMillis, Work work)
            throws ShardException, CopyException, IOException, InterruptedException {
        MemberSettings settings = settings();
        if (settings.groups().isEmpty()) {
            throw new SettingsException(config + ": groups: missing (only 'member feed' needs none)", null);
        }
        try (Shards shards = new Shards(
                        settings, Math.max(patienceMillis, settings.access().patienceMillis()));
                Copies copies = new Copies(settings)) {
            return work.run(settings, shards, new Bindings(shards, MemberServer::unfinished), copies);
        }
    }

    private void say(Object answer, String text) throws IOException {
        System.out.println(output == Output.json ? new ObjectMapper().writeValueAsString(answer) : text);
    }

    @Command(description = "Takes requests until it is told to end (docs/member.md has the calls).")
    int serve(
            @Option(
                            names = "--audit-every",
                            paramLabel = "SECONDS",
                            defaultValue = "86400",
                            description =
                                    "All instances together audit the shards and copies so often (default: 86400).")
                    int auditSeconds)
            throws ShardException, CopyException, IOException, InterruptedException {
        if (auditSeconds < 1) {
            throw wrong("--audit-every " + auditSeconds + " (must be 1 or more)");
        }
        return with(0, (settings, shards, bindings, copies) -> {
            try (RocketStream stream =
                            settings.copies().stream() == null ? null : new RocketStream(settings.copies().stream());
                    Upkeep upkeep = new Upkeep(settings, shards, bindings, copies, stream);
                    MemberServer server = new MemberServer(settings, shards, bindings, copies, upkeep);
                    Governance governance = new Governance(
                            shards,
                            new Audit(settings, shards, bindings, copies),
                            new Remarks(settings, shards),
                            auditSeconds)) {
                upkeep.start();
                governance.start();
                System.out.println("member: http://" + server.address());
                awaitEnd();
                return 0;
            }
        });
    }

    private static void awaitEnd() throws InterruptedException {
        CountDownLatch end = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(end::countDown));
        end.await();
    }

    private ParameterException wrong(String sentence) {
        return new ParameterException(Objects.requireNonNull(spec).commandLine(), sentence);
    }

    @Command(
            description = "Brings each cache and search cluster what it lacks of the stream, until it is told to end."
                    + " Needs no shards: documents of others are fed the same way (docs/member.md).")
    int feed(
            @Option(
                            names = "--only",
                            paramLabel = "COPY",
                            split = ",",
                            description = "Such as cache-north or search-south (default: all in the settings).")
                    List<String> only,
            @Option(
                            names = "--from-oldest",
                            description =
                                    "A cluster that was never fed begins with the oldest message that the brokers have. Without"
                                            + " shards it can't get what came before; load that in another way.")
                    boolean fromOldest)
            throws CopyException, IOException, InterruptedException {
        if (way == Way.local) {
            throw wrong("--stream local (feed reads a broker's stream; 'member serve --stream local' needs no feed)");
        }
        MemberSettings settings = settings();
        MemberSettings.Stream from = settings.copies().stream();
        if (from == null) {
            throw new SettingsException(config + ": stream: missing (must say where the messages are)", null);
        }
        List<String> wanted = only == null ? List.of() : only;
        try (Copies copies = new Copies(settings);
                Shards shards = new Shards(settings, COMMANDS_PATIENCE_MILLIS);
                RocketStream stream = new RocketStream(from)) {
            for (String name : wanted) {
                if (!copies.all().containsKey(name)) {
                    throw wrong("--only " + name + " (must be of "
                            + String.join(", ", copies.all().keySet()) + ")");
                }
            }
            List<Feed> feeds = new ArrayList<>();
            Feed.Gap gap = (lacking, begins) -> {
                boolean all = !begins || !fromOldest || !settings.groups().isEmpty();
                if (all) {
                    fill(settings, shards, lacking, begins);
                }
                return all;
            };
            copies.all().forEach((name, copy) -> {
                if (wanted.isEmpty() || wanted.contains(name)) {
                    feeds.add(Feed.start(name, stream, copy, gap, Feed.PAUSE));
                }
            });
            System.out.println("member: feeds "
                    + String.join(", ", wanted.isEmpty() ? copies.all().keySet() : wanted));
            awaitEnd();
            feeds.forEach(Feed::close);
            return 0;
        }
    }

    /** Has the service, which has the shards, send every member to a copy. */
    private static void fill(MemberSettings settings, Shards shards, String copy, boolean begins) throws CopyException {
        if (settings.groups().isEmpty()) {
            throw new CopyException(
                    begins
                            ? "the brokers have the first messages no more: load what they said in another way, then feed --from-oldest"
                            : "restore a newer snapshot of the other cluster into it, with its checkpoints");
        }
        try {
            for (Shard shard : settings.shards().shards()) {
                shards.tellAll(shard, copy);
            }
        } catch (ShardException e) {
            throw new CopyException("the shards can't send everything again: " + e.getMessage(), e);
        }
    }

    @Command(
            description =
                    "Makes the tables of each shard, the stream's topic and the search clusters' indices where they"
                            + " are missing; may be run again.")
    int schema() throws ShardException, CopyException, IOException, InterruptedException {
        List<String> statements = statements();
        return patiently((settings, shards, bindings, copies) -> {
            List<Shard> all = settings.shards().shards();
            withEach(all, shards::check);
            if (settings.copies().stream() != null) {
                try (RocketStream stream = new RocketStream(settings.copies().stream())) {
                    stream.create();
                }
            }
            for (Copy copy : copies.all().values()) {
                if (copy instanceof SearchCluster cluster && settings.copies().search() != null) {
                    cluster.create(
                            "members",
                            settings.copies().search().shards(),
                            settings.copies().search().shardsOfANode());
                }
            }
            withEach(all, shard -> shards.apply(shard, statements));
            say(all, all.size() + " shards are ready");
            return 0;
        });
    }

    private interface Task {
        void of(Shard shard) throws ShardException;
    }

    /** Runs the task for each shard, several at once: each waits for disks most of the time. */
    private static void withEach(List<Shard> all, Task task) throws ShardException, InterruptedException {
        ExecutorService threads = Executors.newFixedThreadPool(SCHEMAS_AT_ONCE, work -> Threads.daemon("schema", work));
        try {
            List<Future<?>> ends = new ArrayList<>();
            for (Shard shard : all) {
                ends.add(threads.submit(() -> {
                    task.of(shard);
                    return shard;
                }));
            }
            for (Future<?> end : ends) {
                Object unused = end.get();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof ShardException cause) {
                throw cause;
            }
            if (e.getCause() instanceof SettingsException cause) {
                throw cause;
            }
            throw new IllegalStateException("the tables can't be made: " + e.getCause(), e);
        } finally {
            threads.shutdownNow();
        }
    }

    private static List<String> statements() throws IOException {
        try (InputStream in = Objects.requireNonNull(MemberMain.class.getResourceAsStream("schema.sql"))) {
            String sql = new String(in.readAllBytes(), StandardCharsets.UTF_8).replaceAll("(?m)^--.*\\n", "");
            return Stream.of(sql.split(";", -1))
                    .map(String::strip)
                    .filter(statement -> !statement.isEmpty())
                    .toList();
        }
    }

    @Command(description = "Binds accounts at a fixed rate, whatever happens, and writes down what it was told.")
    int load(
            @Option(names = "--url", required = true, description = "The service, such as http://127.0.0.1:8080.")
                    URI url,
            @Option(
                            names = "--caller",
                            defaultValue = "load",
                            paramLabel = "NAME",
                            description = "The clients' name, for the service's limits (default: load).")
                    String caller,
            @Option(names = "--rate", defaultValue = "100", description = "Requests a second (default: 100).") int rate,
            @Option(names = "--reads", defaultValue = "2", description = "Members read for each binding (default: 2).")
                    int reads,
            @Option(names = "--seconds", defaultValue = "30", description = "For how long (default: 30).") int seconds,
            @Option(names = "--ledger", required = true, paramLabel = "FILE", description = "Where it is written down.")
                    Path ledger,
            @Option(
                            names = "--plant",
                            paramLabel = "KIND",
                            converter = DamageWord.class,
                            description =
                                    "Make a damaged account afterwards, so that one sees 'audit' find it: two-members,"
                                            + " without-owner, for-nobody or stale. Needs --config.")
                    Damage.@Nullable Kind plant)
            throws ShardException, CopyException, IOException, InterruptedException {
        if (reads < 0 || reads > 100) {
            throw wrong("--reads " + reads + " (must be 0 to 100)");
        }
        if (rate < 1 || rate > 100_000 || seconds < 1 || seconds > 86_400) {
            throw wrong("--rate " + rate + ", --seconds " + seconds + " (must be 1 to 100000 and 1 to 86400)");
        }
        if (url.getHost() == null || !Set.of("http", "https").contains(String.valueOf(url.getScheme()))) {
            throw wrong("--url " + url + " (must be like http://127.0.0.1:8080)");
        }
        if (!caller.matches("[!-~]{1,100}")) {
            throw wrong("--caller '" + caller + "' (must be 1 to 100 characters of ASCII, without blanks)");
        }
        if (Files.isDirectory(ledger)
                || !Files.isWritable(
                        Objects.requireNonNull(ledger.toAbsolutePath().getParent()))) {
            throw wrong("--ledger " + ledger + " (must be a file in a directory that can be written)");
        }
        if (plant != null) {
            // Wrong settings are to show before the load, not after it.
            MemberSettings given = settings();
            if (plant == Damage.Kind.STALE
                    && given.copies().caches().isEmpty()
                    && given.copies().search() == null) {
                throw wrong("--plant stale (needs 'caches' or 'search' in the settings)");
            }
        }
        Load.Summary seen = new Load(url, caller, rate, reads, Duration.ofSeconds(seconds)).run(ledger);
        say(seen, seen.sentence());
        if (plant != null) {
            int unused = patiently((settings, shards, bindings, copies) -> {
                System.err.println("member: planted: " + new Damage(settings, shards, copies).plant(plant));
                return 0;
            });
        }
        return seen.broken() > 0 ? WRONG : seen.unknown() > 0 ? UNREACHABLE : 0;
    }

    @Command(description = "Compares what clients were told with the shards. Run it once no load is under way.")
    int verify(
            @Option(names = "--ledger", required = true, paramLabel = "FILE", description = "As load wrote it.")
                    Path ledger,
            @Option(
                            names = "--wait",
                            paramLabel = "SECONDS",
                            defaultValue = "20",
                            description = "For the service to end what requests that died had begun (default: 20).")
                    int wait)
            throws ShardException, CopyException, IOException, InterruptedException {
        if (!Files.isRegularFile(ledger)) {
            throw wrong("--ledger " + ledger + " is no file (must be what 'member load' has written)");
        }
        List<Entry> entries = Entry.read(ledger);
        return patiently((settings, shards, bindings, copies) -> {
            Verdict verdict = Verdict.of(
                    entries,
                    settings.shards(),
                    shards,
                    new Audit(settings, shards, bindings, copies),
                    Duration.ofSeconds(wait));
            say(verdict, verdict.toString());
            return verdict.holds() ? 0 : WRONG;
        });
    }

    /**
     * The findings of an audit.
     *
     * @param mended the accounts that were mended
     * @param left the accounts that were left as they were
     * @param stale the members that are stale in copies
     * @param staleMended whether the stale members are mended now
     * @param reported the remarks, which break no rule
     */
    private record Audited(
            List<Finding> mended, List<Finding> left, List<Stale> stale, boolean staleMended, List<Remark> reported) {}

    @Command(description = "Looks for accounts of which the shards say different things.")
    int audit(
            @Option(names = "--repair", description = "Mend what the members' shards decide.") boolean repair,
            @Option(
                            names = "--wait",
                            paramLabel = "SECONDS",
                            defaultValue = "" + Audit.SECOND_LOOK_SECONDS,
                            description =
                                    "Before it looks again at what it has found: a request that is under way looks the same (default: ${DEFAULT-VALUE}).")
                    int wait)
            throws ShardException, CopyException, IOException, InterruptedException {
        return patiently((settings, shards, bindings, copies) -> {
            Audit audit = new Audit(settings, shards, bindings, copies);
            List<String> lines = new ArrayList<>();
            List<Stale> staleAtFirst = audit.stale();
            List<Finding> found = audit.run();
            if (!found.isEmpty() || !staleAtFirst.isEmpty()) {
                TimeUnit.SECONDS.sleep(wait);
            }
            List<Stale> stale = new ArrayList<>();
            for (Stale one : staleAtFirst) {
                if (!audit.lasts(one)) {
                    continue;
                }
                stale.add(one);
                if (repair) {
                    audit.repair(one);
                }
                lines.add("stale member " + one.member() + " in " + one.copy() + ": version " + one.kept()
                        + ", and its shard has " + (one.kept() == one.version() ? "other accounts" : one.version())
                        + (repair ? ": mended" : ""));
            }
            List<Finding> mended = new ArrayList<>();
            List<Finding> left = new ArrayList<>();
            if (repair) {
                audit.unlockAllBut(found);
            }
            for (Finding finding : found) {
                if (!audit.lasts(finding)) {
                    continue;
                }
                boolean done = repair && audit.repair(finding);
                (done ? mended : left).add(finding);
                Bindings.Owner owner = done ? null : shards.owner(finding.account());
                String other =
                        owner == null || owner.member() == finding.member() ? "" : " and member " + owner.member();
                lines.add(finding.kind().word() + " " + finding.account() + ", member " + finding.member() + other
                        + (done ? ": mended" : repair ? ": locked until 'member repair'" : ""));
            }
            List<Remark> reported = new Remarks(settings, shards).find();
            reported.forEach(one -> lines.add(one.kind().word() + ": " + one.sentence()));
            lines.add(mended.size() + left.size() + " accounts found, " + left.size() + " left as they are; "
                    + stale.size() + " stale in copies" + (repair && !stale.isEmpty() ? ", mended" : "")
                    + (Math.max(staleAtFirst.size(), found.size()) < Audit.MOST
                            ? ""
                            : "; there may be more: run this again"));
            say(new Audited(mended, left, stale, repair, reported), String.join(System.lineSeparator(), lines));
            return left.isEmpty() && (repair || stale.isEmpty()) ? 0 : WRONG;
        });
    }

    @Command(
            description =
                    "Ends that two members believe an account to be theirs: one keeps it, the other one loses it.")
    int repair(
            @Parameters(index = "0", paramLabel = "PLATFORM", description = "As audit says it.") String platform,
            @Parameters(index = "1", paramLabel = "ACCOUNT", description = "As audit says it.") String name,
            @Option(names = "--keep", required = true, paramLabel = "MEMBER", description = "Whose it is from now on.")
                    long keep,
            @Option(names = "--take-from", required = true, paramLabel = "MEMBER", description = "Who has it, too.")
                    long other,
            @Option(names = "--reason", required = true, description = "For the table 'finding'.") String reason)
            throws ShardException, CopyException, IOException, InterruptedException {
        String problem = Account.problem(platform, name);
        if (problem != null || keep == other) {
            throw wrong(problem == null ? "--keep and --take-from " + keep + " (must be two members)" : problem);
        }
        Account account = new Account(platform, name);
        return patiently((settings, shards, bindings, copies) -> {
            for (long member : List.of(keep, other)) {
                if (shards.look(member, account).result() != Result.BOUND) {
                    throw wrong("member " + member + " hasn't " + account + " ('member audit' says who has)");
                }
            }
            Answer unused = bindings.unbind(other, account, UUID.randomUUID().toString());
            if (!shards.restore(account, keep)) {
                throw wrong(account + " belongs to a third member, or is being bound ('member audit' says to whom)");
            }
            shards.unlock(account);
            shards.record(
                    Audit.Kind.HELD_BY_TWO.word(), account, other, true, "member " + keep + " keeps it: " + reason);
            say(account, account + " is member " + keep + "'s alone: " + reason);
            return 0;
        });
    }
}
