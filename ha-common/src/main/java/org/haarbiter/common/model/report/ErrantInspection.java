package org.haarbiter.common.model.report;

import java.util.List;

/**
 * What an agent has found in the errant transactions that its goal names.
 *
 * @param gtids those transactions; empty if the goal names none
 * @param finished false while the agent is reading them
 * @param failure why they could not be read; empty if they could
 * @param statements describes the first {@value #MAX_STATEMENTS} changes, without values or passwords
 * @param changedData true if one of them may have changed rows, tables or accounts
 * @param harmless those that consist of the statement that a known package runs on each host when it is updated
 */
public record ErrantInspection(
        String gtids, boolean finished, String failure, List<String> statements, boolean changedData, String harmless) {
    /** The most {@link #statements} of one inspection. */
    public static final int MAX_STATEMENTS = 20;

    /** No inspection. */
    public static final ErrantInspection NONE = running("");

    public ErrantInspection {
        statements = statements.stream().limit(MAX_STATEMENTS).toList();
    }

    /** An inspection that has not finished. */
    public static ErrantInspection running(String gtids) {
        return new ErrantInspection(gtids, false, "", List.of(), false, "");
    }

    /** An inspection that has found nothing out. */
    public static ErrantInspection failed(String gtids, String failure) {
        return new ErrantInspection(gtids, true, failure, List.of(), false, "");
    }

    /** True while the agent is reading transactions. */
    public boolean isRunning() {
        return !gtids.isEmpty() && !finished;
    }
}
