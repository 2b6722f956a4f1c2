package org.haarbiter.agent.engine.mysql.prepare;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UnloggedGtidsTest {
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            an outdated GTID is corrected     | 0-1-900 | 0-2-700 | 0-1-900,0-2-749
            a newer GTID stays                | 0-1-900 | 0-2-800 | 0-1-900,0-2-800
            a forgotten source is added       | 0-1-900 | 0-1-900 | 0-1-900,0-2-749
            a restored server is not advanced | 0-1-500 | 0-2-700 | 0-1-500,0-2-700
            nor after writes of its own       | 0-1-500 | 0-4-900 | 0-1-500,0-4-900
            another history with that number  | 0-1-749 | 0-4-900 | 0-1-749,0-4-900
            another domain proves nothing     | 1-1-900 | 0-4-900 | 0-4-900,1-1-900
            """)
    void correctsPositionAfterAgentRestart(
            String name, String slavePosition, String binlogState, String expected, @TempDir Path state)
            throws Exception {
        // From an earlier adoption, since which the data may have been replaced.
        new UnloggedGtids(state).add("0-3-20");
        new UnloggedGtids(state).add("0-2-749");
        assertThat(new UnloggedGtids(state).position(slavePosition, binlogState))
                .as(name)
                .hasToString(expected);
    }

    @Test
    void rebuiltServerKeepsNothing(@TempDir Path state) throws Exception {
        UnloggedGtids gtids = new UnloggedGtids(state);
        gtids.add("0-2-749");
        gtids.clear();
        assertThat(gtids.position("0-1-900", "0-2-700")).hasToString("0-1-900,0-2-700");
        assertThat(new UnloggedGtids(state).position("0-1-900", "0-2-700")).hasToString("0-1-900,0-2-700");
    }
}
