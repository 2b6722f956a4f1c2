package org.haarbiter.common.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.ZoneId;
import java.util.List;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

class ReportDocumentTest {
    private static final long DAY = 86_400_000;

    @Test
    void availabilityIsNeverRoundedUp() {
        assertThat(ReportDocument.percent(0.999_999_999)).isEqualTo("99.99999 %");
        assertThat(ReportDocument.percent(1)).isEqualTo("100 %");
        assertThat(ReportDocument.nines(0.999)).isEqualTo("3");
        assertThat(ReportDocument.nines(0.9989)).isEqualTo("2");
        assertThat(ReportDocument.nines(0.5)).isEqualTo("0");
        assertThat(ReportDocument.nines(1)).isEqualTo("all");
    }

    @Test
    void pageHasTableChartsAndEscapesWhatAgentsReport() {
        ReportView report = new ReportView(
                "main",
                "m1",
                0,
                DAY,
                false,
                99.99,
                List.of(
                        new ReportView.Row("orders", 0.999975, DAY, 2_160, 8_640, true, 1, 0, 2_160, false),
                        new ReportView.Row("users", 0.9998, DAY, 17_280, 8_640, false, 1, 0, 17_280, false)),
                List.of(),
                List.of(),
                List.of(),
                List.of(new ReportView.OpenProblem("users", Problem.warning(ProblemCode.DISK_FULL, "<img src=x>", ""))),
                List.of(new ReportView.Capacity("users", "db-1", "disk", 6L << 30, 10L << 30, 5, 0.02, 21 * DAY)));

        assertThat(ReportHtml.render(ReportDocument.of(report, 0, ZoneId.of("UTC"))))
                .contains("1 of 2 groups met the target of 99.99 %", "&lt;img src=x&gt;")
                .containsPattern(
                        "(?s)users.*width=\"100%\" bgcolor.*17.3 s of 8.6 s, target missed.*orders.*width=\"25%\" bgcolor")
                .contains("60 %, exhausted on 1970-01-22", "<td>6.0 GiB</td><td>10.0 GiB</td>", "<td>+2.00 %</td>")
                .doesNotContain("<img", "<svg", "<script");
    }
}
