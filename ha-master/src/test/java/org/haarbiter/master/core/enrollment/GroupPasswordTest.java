package org.haarbiter.master.core.enrollment;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.common.model.PasswordTask.Step;
import org.haarbiter.master.core.enrollment.GroupPassword.Progress;
import org.junit.jupiter.api.Test;

class GroupPasswordTest {
    private static final List<String> ALL = List.of("a", "b", "c");

    private GroupPassword password = new GroupPassword(7, Step.CREATE, "", new TreeMap<>());

    @Test
    void membersSwitchOneAtATimeOnceAllHaveTheAccount() {
        confirm("a", Step.CREATE);
        confirm("b", Step.CREATE);
        assertThat(password.advance(ALL)).isNull();
        confirm("c", Step.CREATE);
        for (String member : ALL) {
            password = Objects.requireNonNull(password.advance(ALL));
            assertThat(password.step()).isEqualTo(Step.SWITCH);
            assertThat(password.unconfirmed(ALL)).containsExactly(member);
            assertThat(password.advance(ALL)).isNull();
            confirm(member, Step.SWITCH);
        }
        password = Objects.requireNonNull(password.advance(ALL));
        assertThat(ALL).allMatch(member -> password.taskOf(member).step() == Step.DROP);
    }

    @Test
    void agentCannotConfirmAnotherGenerationOrALaterStep() {
        assertThat(password.withProgress("a", new Progress(6, Step.CREATE))).isEqualTo(password);
        assertThat(password.withProgress("a", new Progress(7, Step.DROP))).isEqualTo(password);
    }

    @Test
    void memberThatTheGroupReliesOnAgainDelaysTheDrop() {
        confirm("b", Step.CREATE);
        password = Objects.requireNonNull(password.advance(List.of("b")));
        confirm("b", Step.SWITCH);
        assertThat(password.advance(List.of("b"))).isNotNull();
        assertThat(password.advance(List.of("a", "b"))).isNull();
        assertThat(password.advance(List.of())).as("a released group").isNull();
    }

    private void confirm(String member, Step step) {
        password = password.withProgress(member, new Progress(7, step));
    }
}
