package org.haarbiter.master.codec;

import java.util.TreeMap;
import org.haarbiter.common.protocol.EndpointCheckResultMessage;
import org.haarbiter.common.protocol.EndpointClusterViewMessage;
import org.haarbiter.common.protocol.EndpointGroupMessage;
import org.haarbiter.common.protocol.EndpointsResponse;
import org.haarbiter.master.core.endpoints.EndpointReport;

/** The wire format of a master's report on endpoints to the leader. */
public final class EndpointReportCodec {
    private EndpointReportCodec() {}

    /** Encodes a report as the response to the leader. */
    public static EndpointsResponse toResponse(EndpointReport report) {
        EndpointsResponse.Builder response = EndpointsResponse.newBuilder();
        report.groups().forEach((name, group) -> {
            EndpointGroupMessage.Builder message =
                    EndpointGroupMessage.newBuilder().setGroup(name).setSetIndex(group.setIndex());
            group.results().forEach((endpoint, result) -> message.addResults(toMessage(endpoint, result)));
            response.addGroups(message);
        });
        return response.build();
    }

    private static EndpointCheckResultMessage toMessage(String endpoint, EndpointReport.CheckResult result) {
        EndpointCheckResultMessage.Builder message = EndpointCheckResultMessage.newBuilder()
                .setEndpoint(endpoint)
                .setHealthy(result.healthy())
                .setDetail(result.detail());
        EndpointReport.ClusterView cluster = result.cluster();
        if (cluster != null) {
            message.setCluster(EndpointClusterViewMessage.newBuilder()
                    .setLeader(cluster.leader())
                    .setMembers(cluster.members()));
        }
        return message.build();
    }

    /** Decodes the report in a response. */
    public static EndpointReport fromResponse(EndpointsResponse response) {
        TreeMap<String, EndpointReport.GroupResults> groups = new TreeMap<>();
        for (EndpointGroupMessage group : response.getGroupsList()) {
            TreeMap<String, EndpointReport.CheckResult> results = new TreeMap<>();
            for (EndpointCheckResultMessage result : group.getResultsList()) {
                EndpointReport.ClusterView cluster = result.hasCluster()
                        ? new EndpointReport.ClusterView(
                                result.getCluster().getLeader(),
                                result.getCluster().getMembers())
                        : null;
                results.put(
                        result.getEndpoint(),
                        new EndpointReport.CheckResult(result.getHealthy(), result.getDetail(), cluster));
            }
            groups.put(group.getGroup(), new EndpointReport.GroupResults(group.getSetIndex(), results));
        }
        return new EndpointReport(groups);
    }
}
