package org.haarbiter.dns.zonefile;

import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.haarbiter.common.model.Problem;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.haarbiter.dns.VerificationResult;
import org.haarbiter.dns.client.AuthoritativeServers;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.haarbiter.dns.client.GroupRecords;
import org.haarbiter.dns.client.GroupRecords.PublishedState;
import org.haarbiter.dns.client.RecordComparison;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Name;

/**
 * Publishes records to a local file. The file is replaced atomically, so a reader sees either the old or the new
 * records, and it never reverts to an older epoch. Concurrent writer processes each see the previous writer's changes.
 * Only the leader publishes, so masters that do not share the file update their own only while they lead.
 *
 * <p>Thread-safe. Calls block for at most their timeout plus the reload timeout.
 */
public final class ZoneFileProvider implements DnsProvider {

    private static final int EPOCH_TTL_SECONDS = 1;

    private final ZoneFileSettings settings;
    private final Name zone;
    private final ManagedFile file;
    private final ReloadCommand reload;
    private final AuthoritativeServers servers;

    /** Set while a write, possibly by an earlier process, has not been followed by a successful reload. */
    private final AtomicBoolean reloadPending = new AtomicBoolean(true);

    private volatile boolean closed;

    /** Creates the provider without accessing the file. */
    public ZoneFileProvider(ZoneFileSettings settings) {
        this(settings, Clock.systemUTC());
    }

    ZoneFileProvider(ZoneFileSettings settings, Clock clock) {
        this.settings = settings;
        this.zone = DnsNameSyntax.parse(settings.zone());
        this.file = new ManagedFile(settings, zone, clock);
        this.reload = new ReloadCommand(settings.reloadCommand(), Duration.ofMillis(settings.reloadTimeoutMillis()));
        this.servers = new AuthoritativeServers(zone, settings.authoritativeServers(), EPOCH_TTL_SECONDS);
    }

    @Override
    public String name() {
        return "file " + settings.file();
    }

    /**
     * {@inheritDoc}
     *
     * <p>All groups share one write and one run of the reload command. If the command fails, the records are in the
     * file but the outcome is {@link Result#UNKNOWN}; the next call retries the command.
     */
    @Override
    public List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
        if (closed) {
            PublishOutcome closedOutcome =
                    new PublishOutcome(Result.UNKNOWN, name() + " is closed: this process is stopping");
            return Collections.nCopies(desired.size(), closedOutcome);
        }
        long deadline = System.nanoTime() + timeout.toNanos();
        List<PublishOutcome> outcomes = new ArrayList<>();
        try {
            file.update(block -> put(desired, block, outcomes), deadline);
        } catch (IOException e) {
            // The rename may or may not have happened; a retry finds out.
            return Collections.nCopies(desired.size(), new PublishOutcome(Result.UNKNOWN, file.describe(e)));
        }
        String error = reload();
        if (error == null) {
            return outcomes;
        }
        PublishOutcome notReloaded = new PublishOutcome(
                Result.UNKNOWN, settings.file() + " was written, but " + error + ". The command will be retried");
        return outcomes.stream()
                .map(outcome -> outcome.result() == Result.PUBLISHED ? notReloaded : outcome)
                .toList();
    }

    private boolean put(List<DesiredRecords> desired, ManagedBlock block, List<PublishOutcome> outcomes) {
        boolean changed = false;
        for (DesiredRecords group : desired) {
            GroupRecords records;
            try {
                records = new GroupRecords(zone, group, EPOCH_TTL_SECONDS);
            } catch (IllegalArgumentException e) {
                outcomes.add(new PublishOutcome(Result.REJECTED, String.valueOf(e.getMessage())));
                continue;
            }
            RecordComparison comparison = block.compare(records);
            PublishedState published = comparison.published();
            if (published == null) {
                outcomes.add(new PublishOutcome(Result.REJECTED, settings.file() + ": " + comparison.detail()));
            } else if (published.isNewerThan(records.epoch())) {
                outcomes.add(new PublishOutcome(
                        Result.NEWER_EPOCH,
                        settings.file() + ": " + records.epochName() + " holds epoch " + published.epoch()
                                + ", newer than " + records.epoch() + " of group " + group.group()
                                + ": another leader has published a later switch. Nothing was changed",
                        published.epoch()));
            } else {
                if (comparison.state() != VerificationResult.State.MATCHES) {
                    block.put(records);
                    changed = true;
                }
                outcomes.add(new PublishOutcome(Result.PUBLISHED, ""));
            }
        }
        if (changed) {
            reloadPending.set(true);
        }
        return changed;
    }

    @Override
    public boolean hasUnfinishedUpdate() {
        return reloadPending.get();
    }

    private @Nullable String reload() {
        if (!reloadPending.getAndSet(false)) {
            return null;
        }
        String error = reload.run();
        if (error != null) {
            reloadPending.set(true);
        }
        return error;
    }

    /**
     * {@inheritDoc}
     *
     * <p>The file is reported as the first server, followed by any configured authoritative servers.
     */
    @Override
    public List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
        List<List<VerificationResult>> results =
                servers.readBack(desired, timeout, (server, epochName, published) -> {});
        ManagedBlock block = null;
        String error = "not read: this process is stopping";
        try {
            block = closed ? null : file.read();
        } catch (IOException e) {
            error = file.describe(e);
        }
        for (int i = 0; i < desired.size(); i++) {
            results.get(i).add(0, verifyFile(block, error, desired.get(i)));
        }
        return results;
    }

    /** {@inheritDoc} The file must match, and does not stand in for the servers. */
    @Override
    public boolean isServed(List<VerificationResult> results) {
        return results.get(0).state() == VerificationResult.State.MATCHES
                && (results.size() == 1 || DnsProvider.super.isServed(results.subList(1, results.size())));
    }

    private VerificationResult verifyFile(@Nullable ManagedBlock block, String error, DesiredRecords desired) {
        String location = settings.file().toString();
        if (block == null) {
            return new VerificationResult(location, VerificationResult.State.UNREACHABLE, error);
        }
        try {
            RecordComparison comparison = block.compare(new GroupRecords(zone, desired, EPOCH_TTL_SECONDS));
            return new VerificationResult(location, comparison.state(), comparison.detail(), comparison.differences());
        } catch (IllegalArgumentException e) {
            return new VerificationResult(
                    location, VerificationResult.State.DIFFERS, "invalid records: " + e.getMessage());
        }
    }

    /** Checks that the file is writable and the reload command is executable, without side effects. */
    @Override
    public List<Problem> warnings(DesiredRecords desired, Duration timeout) {
        List<Problem> warnings = new ArrayList<>();
        for (String error : Arrays.asList(file.checkWritable(), reload.checkExecutable())) {
            if (error != null) {
                warnings.add(DnsProvider.checkFailed(error));
            }
        }
        return warnings;
    }

    /** Closes the provider without changing the file. */
    @Override
    public void close() {
        closed = true;
        servers.close();
    }
}
