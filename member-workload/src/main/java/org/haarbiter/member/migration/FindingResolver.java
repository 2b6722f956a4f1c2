package org.haarbiter.member.migration;

import java.util.List;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.LegacyMember;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationFinding.Kind;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.store.MigrationMetadata.OpenFinding;
import org.jspecify.annotations.Nullable;

/** Applies operators' decisions on findings. Rejections are {@link MigrationException}s. Not thread-safe. */
public final class FindingResolver {
    private static final int PAGE_SIZE = 500;

    /** What to do about a finding. */
    public enum Action {
        /** Unbinds the account from the member. */
        DROP,
        /** Gives the account another name or platform. */
        RENAME,
        /** Removes whitespace around the account's name and platform. */
        TRIM,
        /** Accepts a similar name; for a difference, overwrites the shards with the legacy data. */
        KEEP
    }

    /**
     * An operator's decision.
     *
     * @param renamed the new account for {@link Action#RENAME}; otherwise null
     */
    public record Resolution(Action action, @Nullable Account renamed, String reason) {}

    private final MigrationContext context;
    private final MigrationState state;

    /** Creates a resolver for the current state, in which the legacy database must take writes. */
    public FindingResolver(MigrationContext context) throws ShardException {
        this.context = context;
        this.state = context.metadata.state();
        if (!state.phase().legacyDecides() || state.phase().isHold()) {
            throw new MigrationException(
                    "Findings must be resolved before the cut-over, got phase " + state.phase() + ".");
        }
    }

    /** Resolves the finding with this number. */
    public void resolve(long id, Resolution resolution) throws ShardException {
        List<OpenFinding> found = context.metadata.openFindings(id - 1, 1);
        if (found.isEmpty() || found.get(0).id() != id) {
            throw new MigrationException("There is no open finding " + id + ". 'member migrate status' lists them.");
        }
        apply(found.get(0), resolution);
        closeObsolete();
    }

    /** Resolves every open finding of a kind, in order, and stops at the first one that is rejected. */
    public void resolveAll(Kind kind, Resolution resolution) throws ShardException {
        if (resolution.action() == Action.RENAME || (resolution.action() == Action.DROP && kind != Kind.INVALID_NAME)) {
            throw new MigrationException("This decision needs a finding's number: with --all " + kind
                    + ", the order of the findings would decide who keeps an account.");
        }
        List<OpenFinding> page = context.metadata.openFindings(0, PAGE_SIZE);
        while (!page.isEmpty()) {
            for (OpenFinding open : page) {
                boolean applies = resolution.action() != Action.TRIM
                        || isTrimmable(open.finding().account());
                if (open.finding().kind() == kind && applies) {
                    apply(open, resolution);
                }
            }
            page = context.metadata.openFindings(page.getLast().id(), PAGE_SIZE);
        }
        closeObsolete();
    }

    private void apply(OpenFinding open, Resolution resolution) throws ShardException {
        MigrationFinding finding = open.finding();
        Action action = resolution.action();
        boolean keep = action == Action.KEEP;
        if (finding.kind() != Kind.SIMILAR_NAME && keep != (finding.kind() == Kind.DIFFERENCE)) {
            throw new MigrationException("Finding " + open.id() + " (" + finding.kind() + ") must be resolved with "
                    + (keep ? "--drop, --rename or --trim." : "--keep."));
        }
        if (action == Action.TRIM && !isTrimmable(finding.account())) {
            throw new MigrationException(
                    "Trimming does not resolve finding " + open.id() + ". Use --drop or --rename.");
        }
        boolean accepted = keep && finding.kind() == Kind.SIMILAR_NAME;
        // A user may have resolved it meanwhile. Dropping a shared account from its last member would then lose it.
        if (persists(finding)) {
            Account added = action == Action.TRIM ? trim(finding.account()) : resolution.renamed();
            context.metadata.recordDecision(
                    open.id(),
                    EnumLabels.kebab(action) + (added == null ? "" : " to " + added) + ": " + resolution.reason());
            if (!accepted) {
                long shardVersion = context.shards.read(List.of(finding.member())).stream()
                        .mapToLong(MemberProfile::version)
                        .sum();
                context.legacy.correct(
                        state.epoch(), finding.member(), keep ? null : finding.account(), added, shardVersion);
            }
        }
        if (accepted || !persists(finding)) {
            context.metadata.closeFinding(open.id(), accepted);
        }
    }

    private static Account trim(Account account) {
        return new Account(account.platform().strip(), account.name().strip());
    }

    private static boolean isTrimmable(Account account) {
        return !LegacyMember.isValid(account) && LegacyMember.isValid(trim(account));
    }

    /** Closes findings whose data has changed, up to the first page on which one persists. */
    void closeObsolete() throws ShardException {
        boolean allClosed = true;
        while (allClosed) {
            List<OpenFinding> page = context.metadata.openFindings(0, PAGE_SIZE);
            allClosed = !page.isEmpty();
            for (OpenFinding open : page) {
                if (persists(open.finding())) {
                    allClosed = false;
                } else {
                    context.metadata.closeFinding(open.id(), false);
                }
            }
        }
    }

    private boolean persists(MigrationFinding finding) throws ShardException {
        List<MigrationFinding> current = switch (finding.kind()) {
            case INVALID_NAME, SAME_PLATFORM ->
                context.legacy
                        .member(finding.member())
                        .map(LegacyMember::findings)
                        .orElse(List.of());
            case SHARED_ACCOUNT, SIMILAR_NAME ->
                context.legacy.conflicts(new LegacyDatabase.Holder(finding.member(), finding.account()));
            case DIFFERENCE -> new MemberComparator(context).confirmDifferences(state, List.of(finding.member()));
        };
        return current.contains(finding);
    }
}
