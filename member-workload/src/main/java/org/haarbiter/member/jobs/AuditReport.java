package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.member.jobs.ConsistencyAudit.Finding;
import org.haarbiter.member.jobs.ConsistencyAudit.StaleMember;

/**
 * The result of {@code member audit}.
 *
 * @param fixed the accounts that were repaired
 * @param unresolved the accounts that were not repaired
 * @param stale the members that were stale in derived stores
 * @param repair whether the audit repaired what it could, which includes the stale members
 * @param anomalies the first {@value ConsistencyAudit#MAX_FINDINGS} anomalies
 * @param unchecked the error of each group, derived store or account that could not be checked
 * @param truncated whether the audit stopped at {@value ConsistencyAudit#MAX_FINDINGS} inconsistencies
 */
public record AuditReport(
        List<Finding> fixed,
        List<Finding> unresolved,
        List<StaleMember> stale,
        boolean repair,
        List<Anomaly> anomalies,
        Map<String, String> unchecked,
        boolean truncated) {

    /** Collects the batches of all shards. A resumed audit may repeat a batch. Thread-safe. */
    static final class Builder {
        private final Set<Finding> fixed = new LinkedHashSet<>();
        private final Set<Finding> unresolved = new LinkedHashSet<>();
        private final Set<StaleMember> stale = new LinkedHashSet<>();
        private final Set<Anomaly> anomalies = new LinkedHashSet<>();
        private final Map<String, String> unchecked = new TreeMap<>();
        private final boolean repair;

        Builder(boolean repair) {
            this.repair = repair;
        }

        synchronized void add(AuditBatch batch) {
            fixed.addAll(batch.repaired);
            unresolved.addAll(batch.findings);
            stale.addAll(batch.stale);
            batch.anomalies.stream()
                    .limit(ConsistencyAudit.MAX_FINDINGS - anomalies.size())
                    .forEach(anomalies::add);
            batch.failures.forEach(this::addFailure);
        }

        synchronized void addFindings(AuditReport earlier) {
            fixed.addAll(earlier.fixed());
            unresolved.addAll(earlier.unresolved());
            stale.addAll(earlier.stale());
            anomalies.addAll(earlier.anomalies());
        }

        synchronized void addFailure(String dependency, Exception failure) {
            unchecked.putIfAbsent(dependency, ErrorText.of(failure));
        }

        synchronized boolean isFull() {
            return fixed.size() + unresolved.size() + stale.size() >= ConsistencyAudit.MAX_FINDINGS;
        }

        synchronized AuditReport build() {
            return new AuditReport(
                    List.copyOf(fixed),
                    List.copyOf(unresolved),
                    List.copyOf(stale),
                    repair,
                    List.copyOf(anomalies),
                    new TreeMap<>(unchecked),
                    isFull());
        }
    }

    /** Whether no inconsistency is known to remain. */
    public boolean passed() {
        return unresolved.isEmpty() && (repair || stale.isEmpty()) && !truncated;
    }

    /** One line for each item, and a summary. */
    public String text() {
        List<String> lines = new ArrayList<>();
        for (StaleMember item : stale) {
            lines.add("stale member " + item.member() + " in " + item.store() + ": version " + item.storedVersion()
                    + ", but its shard has "
                    + (item.storedVersion() == item.version() ? "different accounts" : "version " + item.version())
                    + (repair ? ": repaired" : ""));
        }
        fixed.forEach(item -> lines.add(item + ": repaired"));
        unresolved.forEach(item -> lines.add(item + (repair ? ": locked until 'member repair'" : "")));
        anomalies.forEach(item -> lines.add(item.kind().label() + ": " + item.message()));
        unchecked.forEach((name, error) -> lines.add("not checked: " + name + " (" + error + ")"));
        lines.add(fixed.size() + unresolved.size() + " inconsistent accounts, " + unresolved.size() + " unresolved; "
                + stale.size() + " stale in derived stores" + (repair && !stale.isEmpty() ? ", repaired" : "")
                + (truncated || !unchecked.isEmpty() ? "; there may be more: run this again" : ""));
        return String.join(System.lineSeparator(), lines);
    }
}
