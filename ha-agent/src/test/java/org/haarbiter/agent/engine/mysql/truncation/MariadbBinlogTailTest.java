package org.haarbiter.agent.engine.mysql.truncation;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MariadbBinlogTailTest {
    private static final int QUERY = 2;
    private static final int FORMAT_DESCRIPTION = 15;
    private static final int XID = 16;
    private static final int GTID = 162;
    private static final int MAGIC_BYTES = 4;
    private static final int EVENT_BYTES = 31;
    private static final int TAIL = MAGIC_BYTES + EVENT_BYTES;

    @TempDir
    private Path directory = Path.of("");

    private Path log(int... types) throws IOException {
        ByteBuffer bytes =
                ByteBuffer.allocate(TAIL + types.length * EVENT_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        for (int i = -1; i < types.length; i++) {
            int at = TAIL + i * EVENT_BYTES;
            bytes.put(at + 4, (byte) (i < 0 ? FORMAT_DESCRIPTION : types[i])).putInt(at + 9, EVENT_BYTES);
        }
        return Files.write(directory.resolve("log"), bytes.array());
    }

    @Test
    void onlyTransactionsWithAnXidAreRemovable() throws IOException {
        assertThat(MariadbBinlogTail.isRemovable(log(GTID, QUERY, XID, GTID, QUERY, XID), TAIL))
                .isTrue();
        assertThat(MariadbBinlogTail.isRemovable(log(GTID, QUERY, XID, GTID, QUERY), TAIL))
                .isFalse();
    }

    @Test
    void commitsBeforeTheOffsetAreNotKnownToBeRemovable() throws IOException {
        assertThat(MariadbBinlogTail.isRemovable(log(), TAIL)).isFalse();
        assertThat(MariadbBinlogTail.isRemovable(log(GTID, XID), 1_000)).isFalse();
    }
}
