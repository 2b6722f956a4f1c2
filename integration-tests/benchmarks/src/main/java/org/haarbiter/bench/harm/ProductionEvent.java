package org.haarbiter.bench.harm;

import java.util.Locale;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;

/** What happens to a healthy group on top of its load, in the order of a run. {@link EventGenerator} causes each. */
public enum ProductionEvent {
    NONE,
    BATCH_JOB,
    SCHEMA_CHANGE,
    BACKUP,
    CONNECTION_STORM,
    SLOW_DISK,
    BUSY_CPU,
    /** The tables stay, so the restarted agents meet them too. */
    MANY_TABLES,
    AGENT_RESTARTS,
    MASTER_RESTARTS;

    /** False for the events that Redis does not have. */
    public boolean appliesTo(Engine engine) {
        return engine.isSql() || (this != SCHEMA_CHANGE && this != MANY_TABLES);
    }

    /** The name on the command line and in the results, such as {@code batch-job}. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
