package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.MastersView;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.Test;

class MastersViewTest {
    private static List<Problem> problems(int count) {
        List<MasterView> masters = IntStream.rangeClosed(1, count)
                .mapToObj(n ->
                        new MasterView("m" + n, "10.0.0." + n + ":7101", "", "", n == 1 ? "leader" : "follower", ""))
                .toList();
        return Views.masters(new MasterFacts(
                        "test",
                        "m1",
                        "m1",
                        1,
                        1,
                        masters,
                        new MastersView.Dates(0, 0),
                        MasterFacts.Zone.NONE,
                        group -> null,
                        group -> List.of(),
                        List.of()))
                .problems();
    }

    @Test
    void anEvenNumberOfMastersIsReported() {
        assertThat(problems(3)).isEmpty();
        assertThat(problems(4)).extracting(Problem::code).containsExactly(ProblemCode.MASTER_COUNT_EVEN);
    }
}
