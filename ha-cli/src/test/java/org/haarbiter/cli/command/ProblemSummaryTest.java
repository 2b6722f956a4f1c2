package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

class ProblemSummaryTest {
    @Test
    void informationWithOneRemedyTakesOneLine() {
        StringWriter out = new StringWriter();
        List<Problem> problems = List.of(
                Problem.warning(ProblemCode.GROUP_OBSERVED, "No failover.", "Adopt it."),
                Problem.info(ProblemCode.STARTS_WRITABLE, "First.", "Adopt it.").withSubject("db-1"),
                Problem.info(ProblemCode.STARTS_WRITABLE, "First.", "Adopt it.").withSubject("db-2"),
                Problem.info(ProblemCode.UNSAFE_SERVER_SETTING, "Second.", "Adopt it.")
                        .withSubject("db-2"));
        new ProblemPrinter(new PrintWriter(out), new TablePrinter(false)).printSummary(problems, 10);
        assertThat(out.toString().lines())
                .containsExactly(
                        "PROBLEMS",
                        "  warning GROUP_OBSERVED: No failover.",
                        "      Adopt it.",
                        "  info 2 STARTS_WRITABLE, 1 UNSAFE_SERVER_SETTING: Adopt it.",
                        "");
    }
}
