package org.haarbiter.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class FindingTest {
    @Test
    void whatToDoAndTheActStandApart() {
        assertThat(Finding.of(List.of(
                        "it has failed over (2 in a row) (hactl ack orders --reason ... ends the wait (at once))",
                        "db-2 is away (hactl why orders says what is awaited)",
                        "b is out (hactl unfence g b --reason ...) (hactl downtime g b --end --reason ...)",
                        "1 replica(s)",
                        "unbalanced)")))
                .containsExactly(
                        new Finding(
                                "it has failed over (2 in a row)",
                                "hactl ack orders --reason ... ends the wait (at once)",
                                "ack orders"),
                        new Finding("db-2 is away", "hactl why orders says what is awaited", ""),
                        new Finding(
                                "b is out (hactl unfence g b --reason ...)",
                                "hactl downtime g b --end --reason ...",
                                "downtime g b --end"),
                        new Finding("1 replica(s)", "", ""),
                        new Finding("unbalanced)", "", ""));
    }
}
