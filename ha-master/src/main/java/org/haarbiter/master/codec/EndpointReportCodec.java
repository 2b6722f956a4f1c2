package org.haarbiter.master.codec;

import java.util.TreeMap;
import org.haarbiter.common.protocol.EndpointCheckResultMessage;
import org.haarbiter.common.protocol.EndpointGroupMessage;
import org.haarbiter.common.protocol.EndpointsResponse;
import org.haarbiter.master.core.observed.EndpointReport;

/** The wire format of a master's report on endpoints to the leader. */
public final class EndpointReportCodec {
    private EndpointReportCodec() {}

    /** Encodes a report as the response to the leader. */
    public static EndpointsResponse toResponse(EndpointReport report) {
        EndpointsResponse.Builder response = EndpointsResponse.newBuilder();
        report.groups().forEach((name, group) -> {
            EndpointGroupMessage.Builder message =
                    EndpointGroupMessage.newBuilder().setGroup(name).setSetIndex(group.setIndex());
            group.findings()
                    .forEach((endpoint, finding) -> message.addResults(EndpointCheckResultMessage.newBuilder()
                            .setEndpoint(endpoint)
                            .setHealthy(finding.healthy())
                            .setDetail(finding.detail())));
            response.addGroups(message);
        });
        return response.build();
    }

    /** Decodes the report in a response. */
    public static EndpointReport fromResponse(EndpointsResponse response) {
        TreeMap<String, EndpointReport.GroupFindings> groups = new TreeMap<>();
        for (EndpointGroupMessage group : response.getGroupsList()) {
            TreeMap<String, EndpointReport.CheckResult> findings = new TreeMap<>();
            for (EndpointCheckResultMessage finding : group.getResultsList()) {
                findings.put(
                        finding.getEndpoint(),
                        new EndpointReport.CheckResult(finding.getHealthy(), finding.getDetail()));
            }
            groups.put(group.getGroup(), new EndpointReport.GroupFindings(group.getSetIndex(), findings));
        }
        return new EndpointReport(groups);
    }
}
