package org.haarbiter.agent.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProcStatTest {

    private static ProcStat parse(String name, String state, long flags, long pending) {
        String line = "4711 (" + name + ") " + state + " 1 2 3 0 -1 " + flags
                + " 10 11 12 13 14 15 16 17 20 0 38 0 987654 1000 2000 18446744073709551615 1 1 0 0 0 " + pending
                + " 0 0 0 0 0 0 17 1 0 0\n";
        ByteBuffer text = ByteBuffer.wrap(line.getBytes(StandardCharsets.UTF_8));
        ProcStat stat = new ProcStat();
        assertThat(stat.parse(text, line.length())).isTrue();
        return stat;
    }

    @Test
    void runningProcessHasNoExitReason() {
        ProcStat stat = parse("mysqld", "S", 0x400040, 0);
        // 0x400000 is PF_RANDOMIZE and 0x40 is PF_FORKNOEXEC; neither indicates an exit.
        assertThat(stat.exitReason()).isNull();
        assertThat(stat.startTicks()).isEqualTo(987654);
    }

    @Test
    void parsesNameWithSpacesAndParentheses() {
        ProcStat stat = parse("a) Z (b", "S", 0, 0);
        assertThat(stat.exitReason()).isNull();
        assertThat(stat.startTicks()).isEqualTo(987654);
    }

    @ParameterizedTest
    @CsvSource({"Z,0,0,zombie", "X,0,0,zombie", "R,4,0,exiting", "D,1024,0,signal", "T,0,256,SIGKILL"})
    void detectsEveryExitIndicator(String state, long flags, long pending, String exitReason) {
        assertThat(parse("mysqld", state, flags, pending).exitReason()).contains(exitReason);
    }

    @Test
    void otherPendingSignalsDoNotIndicateExit() {
        assertThat(parse("mysqld", "T", 0, 1L << 14 | 1L << 18).exitReason()).isNull();
    }

    @Test
    void rejectsTruncatedLine() {
        ByteBuffer text = ByteBuffer.wrap("4711 (mysqld) S 1 2".getBytes(StandardCharsets.UTF_8));
        assertThat(new ProcStat().parse(text, 19)).isFalse();
    }
}
