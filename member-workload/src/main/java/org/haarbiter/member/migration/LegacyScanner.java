package org.haarbiter.member.migration;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.LegacyMember;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.ScanProgress;

/**
 * Reads all legacy members and records their findings. In the phases {@code copy} and {@code compare} it also copies or
 * compares them, and saves a checkpoint after each page, so it can be killed anywhere. The reverse phases do the
 * same from the shards to the legacy database.
 */
final class LegacyScanner {
    private static final int PAGE_SIZE = 2_000;

    private final MigrationContext context;

    LegacyScanner(MigrationContext context) {
        this.context = context;
    }

    /** Whether this phase has a scan that must finish before the next step. */
    static boolean isRequired(MigrationPhase phase) {
        return phase == MigrationPhase.COPY || phase == MigrationPhase.COMPARE || phase.isReverse();
    }

    /** Scans from the checkpoint to the end. Throws {@link MigrationException} as soon as the state changes. */
    void run(MigrationState state, Consumer<ScanProgress> listener) throws ShardException, InterruptedException {
        ScanProgress progress = context.metadata.progress(state.phase()).orElse(null);
        if (progress == null) {
            progress = ScanProgress.start(context.legacy.countMembers());
        }
        listener.accept(progress);
        while (!progress.done()) {
            progress = state.phase().isReverse() ? scanPageInReverse(state, progress) : scanPage(state, progress);
            if (isRequired(state.phase())) {
                context.metadata.saveProgress(state, progress);
            }
            MigrationState current = context.metadata.state();
            if (!current.equals(state)) {
                throw new MigrationException("Stopped, because another command has "
                        + (current.paused() ? "paused the migration." : "changed the state."));
            }
            listener.accept(progress);
        }
    }

    private ScanProgress scanPage(MigrationState state, ScanProgress from) throws ShardException, InterruptedException {
        long startNanos = System.nanoTime();
        int rate = context.settings.copyRate();
        List<LegacyMember> page = context.legacy.page(from.lastMember(), Math.min(PAGE_SIZE, rate));
        long readNanos = System.nanoTime() - startNanos;
        if (!page.isEmpty() && page.get(0).id() <= from.lastMember()) {
            throw new MigrationException("select-page must return IDs above " + from.lastMember() + ", got "
                    + page.get(0).id() + ".");
        }
        long last = page.isEmpty() ? Long.MAX_VALUE : page.getLast().id();
        context.metadata.addFindings(
                page.stream().flatMap(member -> member.findings().stream()).toList());
        List<MemberProfile> members = page.stream().map(LegacyMember::storable).toList();
        if (state.phase() == MigrationPhase.COPY) {
            context.protocol.copy(state, members);
        } else if (state.phase() == MigrationPhase.COMPARE) {
            compare(state, members, from.lastMember(), last);
        }
        if (page.isEmpty()) {
            finish(state, from);
        }
        long elapsedMillis = from.elapsedMillis() + throttle(page.size(), startNanos, readNanos);
        return new ScanProgress(last, from.members() + page.size(), from.total(), elapsedMillis, page.isEmpty());
    }

    /** Waits until the next page is due, and returns the milliseconds since the start of this one. */
    private long throttle(int members, long startNanos, long readNanos) throws InterruptedException {
        // Besides the rate limit, leave a slow legacy database idle for at least as long as the query took.
        long minNanos = Math.max(TimeUnit.SECONDS.toNanos(members) / context.settings.copyRate(), 2 * readNanos);
        TimeUnit.NANOSECONDS.sleep(minNanos - (System.nanoTime() - startNanos));
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
    }

    /**
     * Either database may have members that the other lacks, so the page ends where the first of them has filled it.
     */
    private ScanProgress scanPageInReverse(MigrationState state, ScanProgress from)
            throws ShardException, InterruptedException {
        long startNanos = System.nanoTime();
        long after = from.lastMember();
        int size = Math.min(PAGE_SIZE, context.settings.copyRate());
        List<LegacyMember> page = context.legacy.page(after, size);
        long readNanos = System.nanoTime() - startNanos;
        long last = context.shards.pageEnd(
                after, page.isEmpty() ? Long.MAX_VALUE : page.getLast().id(), size);
        List<MemberProfile> known = page.stream()
                .filter(member -> member.id() <= last)
                .map(LegacyMember::storable)
                .toList();
        int members = state.phase() == MigrationPhase.REVERSE_COPY
                ? context.protocol.copyBack(state, after, last, known)
                : compareInReverse(state, known, after, last);
        long elapsedMillis = from.elapsedMillis() + throttle(members, startNanos, readNanos);
        return new ScanProgress(last, from.members() + members, from.total(), elapsedMillis, last == Long.MAX_VALUE);
    }

    /** Returns the number of members. A difference is not a finding, because decisions need the legacy authority. */
    private int compareInReverse(MigrationState state, List<MemberProfile> known, long after, long last)
            throws ShardException {
        Set<Long> ids = new TreeSet<>(context.shards.memberIds(after, last, Integer.MAX_VALUE));
        known.forEach(member -> ids.add(member.id()));
        List<MigrationFinding> differences = new MemberComparator(context)
                .confirmDifferences(state, MemberComparator.unequal(ids, known, context.shards.read(ids)));
        if (!differences.isEmpty()) {
            throw new MigrationException(
                    "The legacy database differs from the shards for the members "
                            + differences.stream().map(MigrationFinding::member).toList()
                            + ", because another application has written to it or a constraint rejects a change. Give them the"
                            + " shards' versions and accounts there, or delete those that the shards lack. Then run 'member migrate resume'.");
        }
        return ids.size();
    }

    /** Includes the shards' own IDs in the range, to find members that the legacy database does not have. */
    private void compare(MigrationState state, List<MemberProfile> members, long after, long last)
            throws ShardException {
        Set<Long> ids = new TreeSet<>(context.shards.memberIds(after, last, 2 * PAGE_SIZE));
        members.forEach(member -> ids.add(member.id()));
        MemberComparator comparator = new MemberComparator(context);
        context.metadata.addFindings(comparator.confirmDifferences(state, comparator.mismatches(ids, members)));
    }

    private void finish(MigrationState state, ScanProgress progress) throws ShardException {
        // The service never deletes members. The comparison would miss the same ones as the copy.
        if (isRequired(state.phase()) && progress.members() < progress.total()) {
            context.metadata.resetProgress(state.phase());
            throw new MigrationException("select-page returned " + progress.members() + " members, but count-members"
                    + " returned " + progress.total() + ". Correct the statements, then run 'member migrate resume'.");
        }
        List<MigrationFinding> findings = new ArrayList<>();
        for (LegacyDatabase.Holder holder : context.legacy.duplicates()) {
            findings.addAll(context.legacy.conflicts(holder));
        }
        context.metadata.addFindings(findings);
    }
}
