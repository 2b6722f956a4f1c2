package org.haarbiter.master.core.rules.membership;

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
    private HarmlessErrantRule() {}

    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        for (String name : group.members().keySet()) {
            ReceivedReport member = snapshot.runningReport(name);
            if (member == null
                    || member.report().checks().errant().harmless().isEmpty()
                    || name.equals(group.primary())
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
            if (!harmless.isEmpty()) {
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

    /** False if the member reports no UUID, or another member's. It could otherwise mask that member's writes. */
    private static boolean hasOwnId(GroupSnapshot snapshot, ReceivedReport member) {
        String id = member.report().serverId();
        return MysqlGtidSet.isUuid(id)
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
