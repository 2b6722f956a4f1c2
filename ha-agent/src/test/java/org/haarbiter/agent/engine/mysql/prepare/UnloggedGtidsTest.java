package org.haarbiter.agent.engine.mysql.prepare;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnloggedGtidsTest {
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            an outdated GTID is corrected     | 0-1-900,0-2-700 | 0-1-900,0-2-749
            a newer GTID stays                | 0-1-900,0-2-800 | 0-1-900,0-2-800
            an unknown source is not added    | 0-1-900         | 0-1-900
            a restored server is not advanced | 0-1-500,0-2-700 | 0-1-500,0-2-700
            """)
    void correctsPositionAfterAgentRestart(String name, String reported, String expected, @TempDir Path state)
            throws Exception {
        new UnloggedGtids(state).add("0-2-749");
        assertThat(new UnloggedGtids(state).correct(MariadbGtidSet.parse(reported)))
                .as(name)
                .hasToString(expected);
    }
}
