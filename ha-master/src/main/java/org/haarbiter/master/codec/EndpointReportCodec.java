package org.haarbiter.master.codec;

import java.util.TreeMap;
import org.haarbiter.master.core.hearing.EndpointReport;
import org.haarbiter.wire.EndpointFindingMessage;
import org.haarbiter.wire.EndpointGroupMessage;
import org.haarbiter.wire.EndpointsAnswer;

/** The wire format of a master's report on endpoints to the leader. */
public final class EndpointReportCodec {
    private EndpointReportCodec() {}

    /** The answer to a leader. */
    public static EndpointsAnswer answer(EndpointReport report) {
        EndpointsAnswer.Builder answer = EndpointsAnswer.newBuilder();
        report.groups().forEach((name, group) -> {
            EndpointGroupMessage.Builder message =
                    EndpointGroupMessage.newBuilder().setGroup(name).setSetIndex(group.setIndex());
            group.found()
                    .forEach((endpoint, finding) -> message.addFound(EndpointFindingMessage.newBuilder()
                            .setEndpoint(endpoint)
                            .setHealthy(finding.healthy())
                            .setDetail(finding.detail())));
            answer.addGroups(message);
        });
        return answer.build();
    }

    /** The report that the answer contains. */
    public static EndpointReport report(EndpointsAnswer answer) {
        TreeMap<String, EndpointReport.OfGroup> groups = new TreeMap<>();
        for (EndpointGroupMessage group : answer.getGroupsList()) {
            TreeMap<String, EndpointReport.Finding> found = new TreeMap<>();
            for (EndpointFindingMessage finding : group.getFoundList()) {
                found.put(finding.getEndpoint(), new EndpointReport.Finding(finding.getHealthy(), finding.getDetail()));
            }
            groups.put(group.getGroup(), new EndpointReport.OfGroup(group.getSetIndex(), found));
        }
        return new EndpointReport(groups);
    }
}
