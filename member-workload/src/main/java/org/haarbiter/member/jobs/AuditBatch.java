package org.haarbiter.member.jobs;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.jobs.ConsistencyAudit.Finding;
import org.haarbiter.member.jobs.ConsistencyAudit.StaleMember;
import org.haarbiter.member.store.AuditCursor;

/** The state and the results of auditing consecutive rows of one shard. Confined to one thread. */
final class AuditBatch {
    /** A step that needs another group or a derived store. */
    interface Check {
        void run() throws ShardException, DerivedStoreException;
    }

    final Shard shard;
    final List<Finding> findings = new ArrayList<>();
    final List<Finding> repaired = new ArrayList<>();
    final List<StaleMember> stale = new ArrayList<>();
    final List<Anomaly> anomalies = new ArrayList<>();

    /** The first failure of each dependency: a group, a derived store or the rows of one account. */
    final Map<String, Exception> failures = new TreeMap<>();

    AuditCursor cursor;
    int rows;
    int skippedRows;

    AuditBatch(Shard shard, AuditCursor cursor) {
        this.shard = shard;
        this.cursor = cursor;
    }

    /**
     * Runs a check of this many rows, or counts them as skipped if the dependency fails or has failed in this batch.
     */
    void attempt(String dependency, int rowCount, Check check) {
        if (failures.containsKey(dependency)) {
            skippedRows += rowCount;
            return;
        }
        try {
            check.run();
        } catch (ShardException | DerivedStoreException e) {
            failures.put(dependency, e);
            skippedRows += rowCount;
        }
    }

    /** Throws a failure of this type, if there was one. */
    <E extends Exception> void rethrow(Class<E> type) throws E {
        for (Exception failure : failures.values()) {
            if (type.isInstance(failure)) {
                throw type.cast(failure);
            }
        }
    }
}
