package org.haarbiter.master.core.rules.membership;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.master.core.observed.ErrantGtids;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.history.ErrantHistory;

/** {@code Rule.ACCEPT_HARMLESS_ERRANT}. Stateless. */
public final class HarmlessErrantRule {
    /** An update writes one transaction. The limits keep a lying agent from filling the log and the primary's GTIDs. */
    private static final int MAX_AT_ONCE = 5;

    private static final int MAX_PER_SERVER = 200;

    /** The length of the group's accepted set at which the rule stops. It holds about a hundred UUIDs. */
    private static final int MAX_ACCEPTED_CHARS = 4_096;

    private static final String ALL_NUMBERS = ":1-999999999999999999";

    private HarmlessErrantRule() {}

    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        for (String name : group.members().keySet()) {
            ReceivedReport member = snapshot.runningReport(name);
            if (member == null
                    || member.report().checks().errant().harmless().isEmpty()
                    || name.equals(group.primary())
                    || snapshot.reports().values().stream().anyMatch(ErrantGtids::hasExternalChannel)
                    || !hasOwnId(snapshot, member)) {
                continue;
            }
            Position errant = ErrantGtids.of(snapshot, member);
            ErrantInspection inspection = ErrantGtids.inspection(errant, member);
            if (inspection == null) {
                continue;
            }
            // An agent can vouch only for what its own server wrote.
            Position harmless = ErrantHistory.writtenBy(
                    member.report().serverId(),
                    ErrantGtids.toInspect(errant, member)
                            .intersect(group.protocol().parse(inspection.harmless())));
            // What another member has too was replicated, so it is not the statement of a package.
            if (!harmless.isEmpty()
                    && isWithinLimits(group, member.report().serverId(), harmless)
                    && leavesNoGap(snapshot, member.report().serverId(), harmless)
                    && ErrantGtids.holders(snapshot, harmless).equals(List.of(name))) {
                String reason = "an update of its MySQL package has written them";
                return new Verdict.Fire(
                        new MemberEntries.ErrantAccepted(
                                group.name(),
                                group.epoch(),
                                name,
                                harmless.toString(),
                                "rule ACCEPT_HARMLESS_ERRANT",
                                reason,
                                String.join("; ", inspection.statements()),
                                snapshot.timestampMillis()),
                        "the errant transactions " + harmless + " of " + name + " are harmless: " + reason);
            }
        }
        return new Verdict.Skip("no member has errant transactions that are known to be harmless");
    }

    private static boolean isWithinLimits(Group group, String id, Position harmless) {
        String accepted = group.history().errant().accepted();
        Position ofServer = ErrantHistory.writtenBy(id, MysqlGtidSet.parse(accepted));
        return harmless.transactions() <= MAX_AT_ONCE
                && ofServer.transactions() + harmless.transactions() <= MAX_PER_SERVER
                && accepted.length() < MAX_ACCEPTED_CHARS;
    }

    /** True if these are the server's first GTIDs that the group has neither committed nor accepted. */
    private static boolean leavesNoGap(GroupSnapshot snapshot, String id, Position harmless) {
        Group group = snapshot.adopted();
        List<String> next = MysqlGtidSet.parse(id + ALL_NUMBERS)
                .minus(Objects.requireNonNull(snapshot.reportOf(group.primary()))
                        .received())
                .minus(MysqlGtidSet.parse(group.history().errant().accepted()))
                .first((int) harmless.transactions());
        return MysqlGtidSet.parse(String.join(",", next)).covers(harmless);
    }

    /**
     * False unless the member reports the UUID that the log has for it, and no other member has that one. It could
     * otherwise mask another server's writes.
     */
    private static boolean hasOwnId(GroupSnapshot snapshot, ReceivedReport member) {
        String id = member.report().serverId();
        String loggedId = snapshot.adopted().member(member.report().member()).serverId();
        return MysqlGtidSet.isUuid(id)
                && id.equalsIgnoreCase(loggedId)
                && snapshot.adopted().members().values().stream()
                        .filter(other -> !other.name().equals(member.report().member()))
                        .noneMatch(other -> {
                            ReceivedReport otherReport = snapshot.reportOf(other.name());
                            return id.equalsIgnoreCase(other.serverId())
                                    || (otherReport != null
                                            && id.equalsIgnoreCase(
                                                    otherReport.report().serverId()));
                        });
    }
}
