package org.haarbiter.member.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

class BindingPlannerTest {
    @Test
    void rebindsFreedAccountsToOtherMembersAndLooksThemUp() {
        BindingPlanner planner = new BindingPlanner("run", List.of(1L, 2L, 3L, 4L), new Random(1));
        List<String> pairs = new ArrayList<>();
        Set<String> freed = new HashSet<>();
        Set<String> rebound = new HashSet<>();
        Set<String> lookedUpAfterRebinding = new HashSet<>();
        for (int i = 0; i < 1_000; i++) {
            BindingPlanner.Write write = planner.nextWrite();
            planner.onAcknowledged(write);
            pairs.add(write.bind() + " " + write.member() + " " + write.accountPath());
            if (!write.bind()) {
                freed.add(write.accountPath());
            } else if (freed.contains(write.accountPath())) {
                rebound.add(write.accountPath());
            }
            String account = planner.accountToLookUp();
            if (rebound.contains(account)) {
                lookedUpAfterRebinding.add(account);
            }
        }
        assertThat(pairs).doesNotHaveDuplicates();
        assertThat(rebound).hasSizeGreaterThan(80);
        assertThat(lookedUpAfterRebinding).hasSizeGreaterThan(50);
    }
}
