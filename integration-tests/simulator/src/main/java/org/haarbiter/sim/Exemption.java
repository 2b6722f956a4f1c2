package org.haarbiter.sim;

/**
 * The reasons for which a check accepts what would otherwise be a violation. Each quotes the documented exception that
 * it stands for, and {@code ExemptionTest} finds the quote. A run counts the exemptions that it has needed.
 */
enum Exemption {
    NOT_ADOPTED("The write predates the adoption"),
    NOT_LOSSLESS("the group has since had another policy"),
    ACCEPTED_LOSS("An operator promotes with `--accept-data-loss`"),
    ON_NO_SERVER("All members restart, and the most advanced one is promoted without the proof"),
    SETTINGS_CHANGED("The semi-sync settings are changed manually, and the primary fails before"),
    OUTSIDE_CLIENT("acknowledges a write, and the primary fails before a replica has it"),
    CANCELLED("completes a commit that waits for a replica, and the primary is replaced before"),
    REUSED_GTID("is promoted by force, so equal GTIDs hide different data"),
    UNDETECTED_RESTORE("A server is restored from a snapshot, and no master has seen the newer data"),
    RESTARTED_REDIS("A restarted primary resumes with what it had persisted"),
    RESTORED_MASTERS("explanation/design-notes.md", "A restored log carries no marker"),
    LATE_REPLICA("reference/configuration.md", "how long the leader waits for the remaining reachable ones"),
    NO_PROOF("explanation/guarantees.md", "only with the proof below"),
    MANUAL_REBUILD("explanation/design-notes.md", "has errant transactions after any other failover"),
    ELECTION_EXCEEDS_LAG_LIMIT("explanation/design-notes.md", "Allow a few seconds more for an election");

    /** The page with the quote, relative to {@code docs}. */
    final String page;

    final String quote;

    /** A row of the table of losses. Only such an exemption may excuse the loss of a write in a lossless group. */
    Exemption(String quote) {
        this("explanation/write-loss.md", quote);
    }

    Exemption(String page, String quote) {
        this.page = page;
        this.quote = quote;
    }

    /** True if the masters may not know of the cause, so that a switch may lose the write and still claim no loss. */
    boolean mayBeUndetected() {
        return this == SETTINGS_CHANGED || this == OUTSIDE_CLIENT || this == CANCELLED || this == UNDETECTED_RESTORE;
    }

    /** The name of the count that is 1 if a run has needed this exemption. */
    String usedCount() {
        return "exemption-" + this;
    }

    /** The name of the count that is 1 if a run has lost a write in this way, although the proof claimed no loss. */
    String unadmittedLossCount() {
        return "unadmitted-loss-" + this;
    }
}
