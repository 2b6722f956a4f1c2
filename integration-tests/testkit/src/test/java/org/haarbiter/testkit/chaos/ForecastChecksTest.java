package org.haarbiter.testkit.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.common.api.SiteLossView.GroupForecast;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ForecastChecksTest {
    @ParameterizedTest
    @CsvSource({
        // predicted outcome, candidates and acks; promoted members and acks; matches as an outcome, and as a beginning
        "fails-over, b c, local, c, local, true, true",
        "fails-over, b c, local, d, local, false, false",
        "fails-over, b c, local, b c, local, false, true",
        "fails-over, b c, local, , local, false, true",
        "fails-over, b c, local, b, none, false, true",
        "fails-over, b c, local, b, '', false, true",
        "continues, , remote, , remote, true, true",
        "continues, , remote, b, remote, false, false",
        "stops, , '', b, '', true, true",
        "stops, , '', , none, false, true"
    })
    void outcomeMustEqualForecast(
            String outcome,
            @Nullable String candidates,
            String predictedAcks,
            @Nullable String promoted,
            String acks,
            boolean matchesOutcome,
            boolean matchesBeginning) {
        GroupForecast forecast =
                new GroupForecast("g", 5, "a", outcome, predictedAcks, names(candidates), List.of(), null, "", "", "");
        assertThat(ForecastChecks.checkOutcome("north", forecast, names(promoted), acks)
                        .isEmpty())
                .isEqualTo(matchesOutcome);
        assertThat(ForecastChecks.checkBeginning("north", forecast, names(promoted))
                        .isEmpty())
                .isEqualTo(matchesBeginning);
    }

    private static List<String> names(@Nullable String text) {
        return text == null ? List.of() : List.of(text.split(" ", -1));
    }
}
