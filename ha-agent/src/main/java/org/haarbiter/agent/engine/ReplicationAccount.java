package org.haarbiter.agent.engine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.TlsDirectory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The account with which this member logs in to the others. It is either the operator's, from a credentials file, or
 * managed: then the masters issue its password, and its name ends in the password's generation, as in
 * {@code ha_repl_1798761600}. Thread-safe.
 */
public final class ReplicationAccount {
    /** The setting with a managed account's name, without the generation. */
    public static final String MANAGED_KEY = "managed-replication-user";

    /** The setting with the operator's account. */
    public static final String FILE_KEY = "replication-credentials-file";

    private static final Logger LOG = LoggerFactory.getLogger(ReplicationAccount.class);
    private static final Pattern STORED = Pattern.compile("(\\d{1,10}) (\\S{0,64})\n");

    private final String baseName;
    private final @Nullable TlsDirectory directory;

    /** Null until a managed account's file is first needed: a root process that reads the settings must not open it. */
    private volatile @Nullable Credentials current;

    /** The account of the leader's latest task; null until this process has fetched one. */
    private volatile @Nullable Credentials announced;

    private ReplicationAccount(String baseName, @Nullable TlsDirectory directory, @Nullable Credentials current) {
        this.baseName = baseName;
        this.directory = directory;
        this.current = current;
    }

    /** The operator's account. */
    public static ReplicationAccount of(Credentials credentials) {
        return new ReplicationAccount(credentials.user(), null, credentials);
    }

    /** A managed account, whose password is stored beside the agent's key. */
    public static ReplicationAccount managed(String baseName, TlsDirectory directory) {
        return new ReplicationAccount(baseName, directory, null);
    }

    /** Reads either setting of the {@code server} section, and records each error in it. */
    public static ReplicationAccount read(SettingsSection section, EngineContext context) {
        String name = section.string(MANAGED_KEY, "");
        if (name.isEmpty()) {
            return of(Credentials.read(section, FILE_KEY, section.path(FILE_KEY)));
        }
        TlsDirectory directory = context.tls() == null ? null : context.tls().directory();
        section.check(
                directory != null && !section.has(FILE_KEY),
                MANAGED_KEY,
                name,
                "must be given with tls.directory, and without " + FILE_KEY);
        return managed(name, directory == null ? new TlsDirectory(context.stateDirectory()) : directory);
    }

    /** The generation in the name of a managed account with this base name; -1 for any other user. */
    public static long generationOf(String baseName, String user) {
        return user.matches(Pattern.quote(baseName) + "_\\d{10}")
                ? Long.parseLong(user.substring(baseName.length() + 1))
                : -1;
    }

    /** The generation in a user's name; -1 unless it is one of the managed accounts. */
    public long generationOf(String user) {
        return isManaged() ? generationOf(baseName, user) : -1;
    }

    /** The beginning of {@code USER@HOST} for this account in every generation. */
    public String namePrefix() {
        return baseName + (isManaged() ? "_" : "@");
    }

    public boolean isManaged() {
        return directory != null;
    }

    /**
     * False for a managed account whose password the agent has not received. No server accepts {@link #current} then.
     */
    public boolean hasPassword() {
        return generation() != 0;
    }

    /** The generation of {@link #current}; 0 without a password, and -1 for the operator's account. */
    public long generation() {
        return generationOf(current().user());
    }

    /** True for a managed account that a replica must replace with {@link #current}. */
    public boolean isOutdated(String user) {
        return isReplacedBy(user, generation());
    }

    /**
     * True for a managed account that this generation replaces: an older one, or one from the future that the leader
     * does not know. A compromised arbiter cluster can leave such an account behind, and no rotation would ever
     * overtake it.
     */
    public boolean isReplacedBy(String user, long generation) {
        long own = generationOf(user);
        boolean planted = announced != null
                && own > generationOf(newest().user())
                && own > Instant.now().getEpochSecond();
        return own >= 0 && (own < generation || planted);
    }

    /** The managed account of a generation. */
    public Credentials credentials(long generation, String password) {
        return new Credentials(String.format(Locale.ROOT, "%s_%010d", baseName, generation), password);
    }

    /** The account to log in with. */
    public Credentials current() {
        Credentials known = current;
        return known != null ? known : load();
    }

    /** Records, in memory, the account of the leader's task. A rotation may still be creating it. */
    public void announce(Credentials account) {
        announced = account;
    }

    /** The account that a rotation is creating, or else {@link #current}. Only this one may clone a MySQL server. */
    public Credentials newest() {
        Credentials next = announced;
        return next != null && generationOf(next.user()) > generation() ? next : current();
    }

    private synchronized Credentials load() {
        Credentials loaded = current;
        if (loaded != null) {
            return loaded;
        }
        // Unguessable, because the backup port accepts this password.
        loaded = credentials(0, UUID.randomUUID().toString().replace("-", ""));
        try {
            Matcher stored = STORED.matcher(Files.readString(file()));
            if (!stored.matches()) {
                LOG.warn("{} is damaged; the agent fetches the password again", file());
            } else if (!stored.group(2).isEmpty()) {
                loaded = credentials(Long.parseLong(stored.group(1)), stored.group(2));
            }
        } catch (NoSuchFileException e) {
            LOG.debug("no replication password is stored yet", e);
        } catch (IOException e) {
            LOG.warn("cannot read {} ({}); the agent fetches the password again", file(), ErrorText.of(e));
        }
        current = loaded;
        return loaded;
    }

    /** Durably replaces the password of a managed account; an empty one removes it. */
    public void store(long generation, String password) throws IOException {
        Objects.requireNonNull(directory).write(file(), generation + " " + password + "\n");
        synchronized (this) {
            current = password.isEmpty() ? null : credentials(generation, password);
        }
    }

    /** Accounts are equal if their settings are. The password of a managed account is not a setting. */
    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof ReplicationAccount account
                && baseName.equals(account.baseName)
                && Objects.equals(directory, account.directory)
                && (isManaged() || Objects.equals(current, account.current));
    }

    @Override
    public int hashCode() {
        return Objects.hash(baseName, directory);
    }

    private Path file() {
        return Objects.requireNonNull(directory).path().resolve("replication-password");
    }
}
