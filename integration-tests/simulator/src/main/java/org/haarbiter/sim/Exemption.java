package org.haarbiter.sim;

/**
 * The reasons for which the checker lets an acknowledged write disappear from a lossless group. Each quotes the exception in
 * {@code docs/explanation/write-loss.md} that it stands for, and {@code ExemptionTest} finds the quote there.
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
    UNDETECTED_RESTORE("A server is restored from a snapshot, and no master has seen the newer data");

    final String quote;

    Exemption(String quote) {
        this.quote = quote;
    }
}
