package org.haarbiter.member.migration;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationFinding.Kind;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.ScanProgress;
import org.haarbiter.member.store.MigrationMetadata;
import org.haarbiter.member.store.MigrationMetadata.OpenFinding;
import org.jspecify.annotations.Nullable;

/**
 * The output of {@code member migrate status}.
 *
 * @param pendingChanges the entries in the authority's change log; null if it is unreachable
 * @param scans the checkpoints of the copy and the comparison, by phase
 * @param openFindings the number of findings without a decision
 * @param findings the first of them
 * @param history the latest states, newest first
 * @param blockers why {@code next}, or {@code back} in a reverse phase, would be rejected
 */
public record MigrationStatus(
        MigrationState state,
        List<MigrationMetadata.Instance> instances,
        @Nullable Long pendingChanges,
        Map<MigrationPhase, ScanProgress> scans,
        long openFindings,
        List<OpenFinding> findings,
        List<MigrationMetadata.HistoryEntry> history,
        List<String> blockers) {
    private static final Pattern INVISIBLE = Pattern.compile("[\\p{C}\\p{Z}&&[^ ]]");

    /** The phase, the share of reads and whether the migration is paused. */
    public static String describe(MigrationState state) {
        return state.phase()
                + (state.phase() == MigrationPhase.SHIFT_READS ? " " + state.readPercent() + "%" : "")
                + (state.paused() ? " (paused)" : "");
    }

    /** The status as human-readable lines. */
    public String text() {
        List<String> lines = new ArrayList<>();
        lines.add("phase:      " + describe(state) + ", epoch " + state.epoch());
        lines.add("authority:  " + (state.phase().legacyDecides() ? "the legacy database" : "the shards"));
        lines.add("change log: " + (pendingChanges == null ? "unreachable" : pendingChanges + " not yet mirrored"));
        scans.forEach((phase, progress) -> lines.add(String.format("%-11s %s", phase + ":", progress.bar())));
        lines.add("instances:  " + instances.size());
        instances.forEach(instance -> lines.add("  " + instance.name() + ", epoch " + instance.epoch()));
        lines.add("findings:   " + openFindings + (findings.size() < openFindings ? " (--limit lists more)" : ""));
        for (OpenFinding open : findings) {
            MigrationFinding finding = open.finding();
            String account = INVISIBLE
                    .matcher(finding.account().toString())
                    .replaceAll(match -> String.format("<U+%04X>", match.group().codePointAt(0)));
            lines.add(String.format("  %4d  %-14s  member %d", open.id(), finding.kind(), finding.member())
                    + (finding.kind() == Kind.DIFFERENCE ? "" : "  '" + account + "'"));
        }
        lines.add("history:");
        history.forEach(
                entry -> lines.add("  " + entry.time() + "  " + describe(entry.state()) + ": " + entry.reason()));
        blockers.forEach(blocker -> lines.add("blocked:    " + blocker));
        return String.join(System.lineSeparator(), lines);
    }
}
