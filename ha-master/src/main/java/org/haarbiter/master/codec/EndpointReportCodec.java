package org.haarbiter.master.codec;

import java.util.TreeMap;
import org.haarbiter.common.protocol.EndpointFindingMessage;
import org.haarbiter.common.protocol.EndpointGroupMessage;
import org.haarbiter.common.protocol.EndpointsAnswer;
import org.haarbiter.master.core.observed.EndpointReport;

/** The wire format of a master's report on endpoints to the leader. */
public final class EndpointReportCodec {
    private EndpointReportCodec() {}

    /** The answer to a leader. */
    public static EndpointsAnswer toResponse(EndpointReport report) {
        EndpointsAnswer.Builder response = EndpointsAnswer.newBuilder();
        report.groups().forEach((name, group) -> {
            EndpointGroupMessage.Builder message =
                    EndpointGroupMessage.newBuilder().setGroup(name).setSetIndex(group.setIndex());
            group.findings()
                    .forEach((endpoint, finding) -> message.addFound(EndpointFindingMessage.newBuilder()
                            .setEndpoint(endpoint)
                            .setHealthy(finding.healthy())
                            .setDetail(finding.detail())));
            response.addGroups(message);
        });
        return response.build();
    }

    /** The report that the answer contains. */
    public static EndpointReport fromResponse(EndpointsAnswer response) {
        TreeMap<String, EndpointReport.GroupFindings> groups = new TreeMap<>();
        for (EndpointGroupMessage group : response.getGroupsList()) {
            TreeMap<String, EndpointReport.CheckResult> findings = new TreeMap<>();
            for (EndpointFindingMessage finding : group.getFoundList()) {
                findings.put(
                        finding.getEndpoint(),
                        new EndpointReport.CheckResult(finding.getHealthy(), finding.getDetail()));
            }
            groups.put(group.getGroup(), new EndpointReport.GroupFindings(group.getSetIndex(), findings));
        }
        return new EndpointReport(groups);
    }
}
