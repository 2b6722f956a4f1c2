package org.haarbiter.sim;

/**
 * The reasons for which the checker lets an acknowledged write disappear from a lossless group. Each quotes the exception in
 * {@code docs/explanation/guarantees.md} that it stands for, and {@code ExemptionTest} finds the quote there.
 */
enum Exemption {
    NOT_ADOPTED("The guarantee begins with the adoption"),
    NOT_LOSSLESS("and ends for all writes when the group gets another policy"),
    ACCEPTED_LOSS("or `--accept-data-loss`"),
    ON_NO_SERVER("a comparison of all members after a restart"),
    SETTINGS_CHANGED(
            "No proof relies on those commits, unless the primary fails, or is fenced or promoted again, before they are recorded."),
    OUTSIDE_CLIENT("A write that it acknowledged is then lost if the primary fails before the replicas have"),
    CANCELLED("A cancelled commit is lost only if it escapes both"),
    REUSED_GTID("If you promote such a member with `--accept-data-loss`, rebuild all other members."),
    UNDETECTED_RESTORE("writes after the primary's last report that");

    final String quote;

    Exemption(String quote) {
        this.quote = quote;
    }
}
