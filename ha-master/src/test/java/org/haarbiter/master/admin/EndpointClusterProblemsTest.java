package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.codec.EndpointReportCodec;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.endpoints.EndpointReport.CheckResult;
import org.haarbiter.master.core.endpoints.EndpointReport.ClusterView;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class EndpointClusterProblemsTest {
    /** L leads, F does not, 1 and 2 are lists of members, and ? has no stable view. */
    private static final Map<Character, CheckResult> RESULTS = Map.of(
            'L', new CheckResult(true, "", ClusterView.LEADER),
            'F', new CheckResult(true, "", ClusterView.NONE),
            '1', new CheckResult(true, "", new ClusterView(false, "one")),
            '2', new CheckResult(true, "", new ClusterView(false, "two")),
            '?', new CheckResult(true, ""));

    /** Each string has one endpoint's result from each master: a key of {@link #RESULTS}, or - for none. */
    private static List<Problem> problems(CheckKind kind, String a, String b) {
        CheckedEndpoint endpoint = new CheckedEndpoint(
                "10.0.0.1", "", 1, 0, 0, new CheckedEndpoint.State(CheckedEndpoint.Health.HEALTHY, "", 0, true, null));
        EndpointCheck check = new EndpointCheck(kind, 1, "", "", 0, "", "", false, false, 1_000, 500, 2, 3);
        EndpointGroup group = new EndpointGroup(
                "g",
                5,
                EndpointGroup.Mode.ALL,
                1,
                check,
                new TreeMap<>(),
                0,
                0,
                new TreeMap<>(Map.of("a", endpoint, "b", endpoint)));
        return EndpointClusterProblems.of(group, name -> {
            TreeMap<String, @Nullable CheckResult> results = new TreeMap<>();
            for (int i = 0; i < a.length(); i++) {
                results.put("m" + i, RESULTS.get((name.equals("a") ? a : b).charAt(i)));
            }
            return results;
        });
    }

    @Test
    void noLeaderNeedsAMajorityForEveryEndpoint() {
        assertThat(problems(CheckKind.KAFKA_CONTROLLER, "FFL", "FF-"))
                .extracting(Problem::code)
                .containsExactly(ProblemCode.ENDPOINT_NO_LEADER);
        assertThat(problems(CheckKind.KAFKA_CONTROLLER, "FLL", "FFF")).isEmpty();
        assertThat(problems(CheckKind.KAFKA_CONTROLLER, "F?-", "FFF")).isEmpty();
        assertThat(problems(CheckKind.ZOOKEEPER, "FFF", "FFF")).isEmpty();
    }

    @Test
    void differentMembersNeedAMajorityForBothEndpoints() {
        assertThat(problems(CheckKind.KAFKA, "111", "221"))
                .extracting(Problem::message)
                .containsExactly("The endpoints disagree about their cluster: one according to a; two according to b.");
        assertThat(problems(CheckKind.KAFKA, "111", "211")).isEmpty();
        assertThat(problems(CheckKind.KAFKA, "111", "FFF")).isEmpty();
    }

    @Test
    void viewsReachTheLeader() {
        TreeMap<String, CheckResult> results = new TreeMap<>();
        RESULTS.forEach((key, result) -> results.put(key.toString(), result));
        EndpointReport report =
                new EndpointReport(new TreeMap<>(Map.of("g", new EndpointReport.GroupResults(1, results))));
        assertThat(EndpointReportCodec.fromResponse(EndpointReportCodec.toResponse(report)))
                .isEqualTo(report);
    }
}
