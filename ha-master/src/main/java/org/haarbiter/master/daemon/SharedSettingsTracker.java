package org.haarbiter.master.daemon;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.settings.SettingsDocument;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.master.admin.AccessRole;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.ConfigEntries;
import org.haarbiter.master.core.state.Configuration;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.dns.EmbeddedDnsSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The shared settings as this master uses them. The log always wins over the file, and no value stops a master. One
 * that it cannot use becomes a problem, and is read again every few seconds. Meanwhile a number has its default, a hook
 * or a report fails, and DNS is off.
 *
 * <p>{@link #refresh} is for the decision thread, so that the rules change exactly at their log entry. It reads small
 * local files, but only after a change or an error. The other methods are thread-safe.
 */
final class SharedSettingsTracker {
    private static final Logger LOG = LoggerFactory.getLogger(SharedSettingsTracker.class);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final int MAX_DETAIL_LENGTH = 500;

    private record Applied(MasterSettings local, Configuration config, SharedSettings settings, List<String> errors) {}

    private final SortedMap<String, String> leaseSettings;
    private volatile Applied applied;
    private long readNanos;

    /** Starts with the file's initial settings. */
    SharedSettingsTracker(MasterSettings local, long nowNanos) {
        SettingsReader.Checked<SharedSettings> initial = read(local.initial(), local);
        this.leaseSettings = local.leaseSettings();
        this.applied = new Applied(local, Configuration.NONE, initial.settings(), initial.errors());
        this.readNanos = nowNanos;
    }

    SharedSettings current() {
        return applied.settings();
    }

    /** Follows the log and the list of masters. Returns true if {@link #current} has changed. */
    boolean refresh(MasterSettings local, Configuration config, long nowNanos) {
        Applied before = applied;
        boolean sameMasters = local.masters().equals(before.local().masters());
        boolean sameVersion = config.version() == before.config().version();
        if (sameMasters && sameVersion && (before.errors().isEmpty() || nowNanos - readNanos < RETRY_NANOS)) {
            return false;
        }
        readNanos = nowNanos;
        SettingsReader.Checked<SharedSettings> read =
                read(config.version() == 0 ? local.initial() : new SettingsDocument(config.settings()), local);
        SharedSettings settings = read.settings();
        SharedSettings.Dns dns = settings.dns();
        if (dns != null
                && dns.provider() == null
                && (sameMasters || !isEmbedded(before.settings().dns()))
                && config.dnsSettings().equals(before.config().dnsSettings())) {
            // A key that is already loaded stays in use if its file has gone.
            settings = settings.withDns(before.settings().dns());
        }
        if (lacksAdmin(settings, local)) {
            settings =
                    settings.withAccess(read(local.initial(), local).settings().access());
        }
        if (!sameVersion) {
            LOG.info("using version {} of the shared settings", config.version());
            String superseded = differences(local.initial().values(), config.settings());
            if (!superseded.isEmpty()) {
                LOG.info("they override the {} of this master's file: {}", MasterSettings.INITIAL, superseded);
            }
        }
        if (!read.errors().isEmpty() && !read.errors().equals(before.errors())) {
            LOG.warn("this master cannot use some shared settings: {}", String.join("; ", read.errors()));
        }
        applied = new Applied(local, config, settings, read.errors());
        return !settings.equals(before.settings());
    }

    private static boolean isEmbedded(SharedSettings.@Nullable Dns dns) {
        return dns != null && dns.embedded() != null;
    }

    /** Masters that get TLS later would lock everyone out, because their log names no admin. Their file then has to. */
    private static boolean lacksAdmin(SharedSettings settings, MasterSettings local) {
        return local.security().tls() != null
                && local.tlsDirectory() == null
                && !settings.access().certificates().containsValue(AccessRole.ADMIN);
    }

    private static SettingsReader.Checked<SharedSettings> read(SettingsDocument document, MasterSettings local) {
        SettingsReader.Checked<SharedSettings> read;
        try {
            read = SettingsReader.text("settings", document.toYaml())
                    .readLeniently(root -> SharedSettings.read(root, local));
        } catch (RuntimeException | StackOverflowError e) {
            // The entry is committed, so every master would stop here at every start.
            return new SettingsReader.Checked<>(
                    read(SettingsDocument.EMPTY, local).settings(), List.of(ErrorText.of(e)), List.of());
        }
        SharedSettings.Dns dns = read.settings().dns();
        // An unknown key is from a later release, and must not turn DNS off during an upgrade or after a rollback.
        return dns != null && read.invalidKeys().stream().anyMatch(key -> key.startsWith("dns."))
                ? new SettingsReader.Checked<>(
                        read.settings().withDns(dns.withoutProvider()), read.errors(), read.invalidKeys())
                : read;
    }

    /**
     * The entry that a leader owes the log; null if there is none.
     *
     * @param initialFormat gives the format version of a new log
     */
    @Nullable
    LongFunction<LogEntry> leaderEntry(Configuration config, IntSupplier initialFormat) {
        MasterSettings local = applied.local();
        if (config.version() == 0) {
            return millis -> new ConfigEntries.Initialized(
                    initialFormat.getAsInt(), local.initial().values(), millis);
        }
        return config.leaderSettings().equals(leaseSettings)
                ? null
                : millis -> new ConfigEntries.LeaderSettingsRecorded(leaseSettings, millis);
    }

    /**
     * Validates a change against this state and this master's files. Errors that the current settings have too are
     * allowed, so that a lost file blocks no other change. A change of DNS is the exception, because it makes every
     * master load the provider again.
     *
     * @return the command in the form of the log, bound to the version that was validated
     * @throws SettingsException with every error
     */
    AdminCommand.SetConfig validate(AdminCommand.SetConfig command, ClusterState state) {
        MasterSettings local = applied.local();
        if (state.config().version() == 0) {
            throw new SettingsException("the leader has not logged its initial settings yet (retry in a second)", null);
        }
        SettingsDocument before = new SettingsDocument(state.config().settings());
        SettingsDocument after = before;
        for (Map.Entry<String, String> change : command.settings().entrySet()) {
            after = after.with(change.getKey(), change.getValue());
        }
        SettingsReader.Checked<SharedSettings> current = read(before, local);
        SettingsReader.Checked<SharedSettings> next = read(after, local);
        List<String> errors = new ArrayList<>(next.errors());
        boolean changesDns = before.changesTo(after).keySet().stream().anyMatch(key -> key.startsWith("dns."));
        errors.removeIf(error -> current.errors().contains(error) && !(changesDns && error.startsWith("dns.")));
        SharedSettings.Dns dns = next.settings().dns();
        if (dns != null && !dns.equals(current.settings().dns())) {
            errors.addAll(nameConflicts(dns, state));
            longName(dns, state).ifPresent(errors::add);
            EmbeddedDnsSettings embedded = dns.embedded();
            String regionsError = embedded == null ? null : embedded.server().regionsFileError();
            if (regionsError != null) {
                errors.add("dns.server." + regionsError);
            }
        }
        if (!errors.isEmpty()) {
            throw new SettingsException(errors, null);
        }
        return new AdminCommand.SetConfig(
                before.changesTo(after),
                command.expectedVersion() == 0 ? state.config().version() : command.expectedVersion(),
                command.actor(),
                command.reason());
    }

    /**
     * The zone would lose all records of such a group. A label has at most 63 characters, and a name 253 (RFC 1035,
     * 2.3.4).
     */
    private static Optional<String> longName(SharedSettings.Dns dns, ClusterState state) {
        return state.groups().keySet().stream()
                .flatMap(group -> Stream.of(
                                dns.planner().writeName(), dns.planner().readName())
                        .map(template -> template.replace("{group}", group) + "." + dns.zone()))
                .filter(name -> name.length() > 254 || name.matches(".*[^.]{64}.*"))
                .findFirst()
                .map(name -> "dns: a group would get the name '" + name
                        + "' (must have at most 63 characters in each label, and 253 in all)");
    }

    private static List<String> nameConflicts(SharedSettings.Dns dns, ClusterState state) {
        TreeSet<String> groups = new TreeSet<>(state.groups().keySet());
        return Stream.concat(
                        state.endpoints().keySet().stream(),
                        state.groups().values().stream().flatMap(group -> group.dns().classes().keySet().stream()))
                .filter(name -> dns.planner().nameConflict(name, groups) != null)
                .map(name -> "dns: a group would get the name '" + name
                        + "', which a traffic class or an endpoint group has")
                .toList();
    }

    /**
     * This master's problems with the settings, without a subject.
     *
     * @param dnsFailure why the embedded DNS server does not run; null if there is no such failure
     */
    List<Problem> problems(Configuration config, @Nullable String dnsFailure) {
        Applied current = applied;
        List<Problem> problems = new ArrayList<>();
        String errors = Stream.concat(current.errors().stream(), Stream.ofNullable(dnsFailure))
                .collect(Collectors.joining("; "));
        if (!errors.isEmpty()) {
            problems.add(
                    Problem.warning(
                            ProblemCode.SETTINGS_NOT_APPLIED,
                            Problem.withPeriod("This master cannot use a shared setting: " + abbreviate(errors)),
                            "Fix that on its host, or change the setting with 'hactl config set'. The master retries automatically."));
        }
        // A value that the log began with is not reported: 'hactl config set' has replaced it on purpose.
        TreeMap<String, String> edited = new TreeMap<>(current.local().initial().values());
        edited.entrySet().removeAll(config.initialSettings().entrySet());
        String ignored = config.version() == 0 ? "" : differences(edited, config.settings());
        if (!ignored.isEmpty()) {
            problems.add(Problem.warning(
                    ProblemCode.SETTINGS_DIFFER,
                    "The " + MasterSettings.INITIAL
                            + " in this master's file have no effect, because the log has others: " + ignored + ".",
                    "Change them with 'hactl config set', or remove them from the file and restart this master."));
        }
        // A leader of another release may have other keys.
        TreeMap<String, String> own = new TreeMap<>(leaseSettings);
        own.keySet().retainAll(config.leaderSettings().keySet());
        String unlikeLeader = differences(own, config.leaderSettings());
        if (!unlikeLeader.isEmpty()) {
            problems.add(Problem.warning(
                    ProblemCode.SETTINGS_DIFFER,
                    "This master's file differs from the leader's in settings that leases depend on: " + unlikeLeader
                            + ".",
                    "Give every master's file the same values, and restart those that you change."));
        }
        return problems;
    }

    private static String differences(Map<String, String> file, Map<String, String> log) {
        return abbreviate(file.entrySet().stream()
                .filter(entry -> !entry.getValue().equals(log.get(entry.getKey())))
                .map(entry -> entry.getKey() + " is " + entry.getValue() + " instead of "
                        + log.getOrDefault(entry.getKey(), "unset"))
                .collect(Collectors.joining(", ")));
    }

    private static String abbreviate(String text) {
        return TextSanitizer.truncate(text.replace('\n', ' '), MAX_DETAIL_LENGTH);
    }
}
