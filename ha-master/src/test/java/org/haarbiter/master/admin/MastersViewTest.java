package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

class MastersViewTest {
    private static List<Problem> problems(int count) {
        List<MasterView> masters = IntStream.rangeClosed(1, count)
                .mapToObj(n -> new MasterView(
                        "m" + n, "", "10.0.0." + n + ":7101", "", "", n == 1 ? "leader" : "follower", ""))
                .toList();
        return Views.masters(new MasterInfo(
                        "test",
                        "m1",
                        "m1",
                        1,
                        1,
                        masters,
                        new MastersView.Timestamps(0, 0),
                        MasterInfo.Zone.NONE,
                        "",
                        group -> null,
                        group -> List.of(),
                        List.of()))
                .problems();
    }

    @Test
    void reportsEvenMasterCount() {
        assertThat(problems(3)).isEmpty();
        assertThat(problems(4)).extracting(Problem::code).containsExactly(ProblemCode.MASTER_COUNT_EVEN);
    }
}
