package org.haarbiter.agent.engine.mysql.truncation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.zip.CRC32;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Uses a real server's log; {@code crashed.sql} lists its transactions. */
@Tag("ci")
class BinlogTailTest {
    static final String SERVER = "aaaaaaaa-bbbb-cccc-dddd-0123456789ab";
    private static final int FLAGS = 21;
    private static final int TAGGED_GTID = 42;

    @TempDir
    Path directory;

    /** The log as it was after this many transactions. */
    static byte[] logUpTo(int transactions) throws IOException {
        try (InputStream input = Objects.requireNonNull(BinlogTailTest.class.getResourceAsStream("crashed.binlog"))) {
            byte[] log = input.readAllBytes();
            return events(log).stream()
                    .filter(at -> log[at + 4] == BinlogReader.GTID || log[at + 4] == TAGGED_GTID)
                    .skip(transactions)
                    .findFirst()
                    .map(end -> Arrays.copyOf(log, end))
                    .orElse(log);
        }
    }

    private static List<Integer> events(byte[] log) {
        List<Integer> offsets = new ArrayList<>();
        for (int at = 4; at < log.length; at += length(log, at)) {
            offsets.add(at);
        }
        return offsets;
    }

    private static int length(byte[] log, int event) {
        return ByteBuffer.wrap(log).order(ByteOrder.LITTLE_ENDIAN).getInt(event + 9);
    }

    private static void repairChecksum(byte[] log, int event, int length) {
        byte[] copy = log.clone();
        copy[FLAGS] = 0;
        CRC32 crc = new CRC32();
        crc.update(copy, event, length - 4);
        ByteBuffer.wrap(log).order(ByteOrder.LITTLE_ENDIAN).putInt(event + length - 4, (int) crc.getValue());
    }

    private static MysqlGtidSet gtids(String numbers) {
        return MysqlGtidSet.parse(SERVER + ":" + numbers);
    }

    private @Nullable BinlogTail find(byte[] log, String primaryHas) throws IOException {
        return BinlogTail.find(Files.write(directory.resolve("binlog"), log), gtids(primaryHas));
    }

    @Test
    void findsDmlDdlAndXa() throws IOException {
        assertThat(find(logUpTo(8), "1"))
                .isEqualTo(new BinlogTail(events(logUpTo(0)).get(1), logUpTo(1).length, gtids("2-8")));
    }

    /** Transaction 15 is compressed, and 16 is an XA transaction whose XID it might have hidden. */
    @Test
    void findsCompressedTransactionAndLooksInsideEarlierOnes() throws IOException {
        assertThat(find(logUpTo(17), "1-14")).extracting(BinlogTail::gtids).isEqualTo(gtids("15-17"));
        assertThat(find(logUpTo(17), "1-15")).extracting(BinlogTail::gtids).isEqualTo(gtids("16-17"));
    }

    @Test
    void rejectsDamagedCompressedTransactionWithValidChecksum() throws IOException {
        byte[] log = logUpTo(15);
        List<Integer> events = events(log);
        int payload = events.getLast();
        Arrays.fill(log, payload + 40, log.length, (byte) 0xff);
        repairChecksum(log, payload, length(log, payload));
        assertThatThrownBy(() -> find(log, "1-14")).hasMessageContaining("compressed transaction is damaged");
    }

    @Test
    void findsNothingIfPrimaryHasEverythingOrServerClosedTheFile() throws IOException {
        byte[] log = logUpTo(8);
        assertThat(find(log, "1-8")).isNull();
        log[FLAGS] = 0;
        assertThat(find(log, "1-7")).isNull();
    }

    @ParameterizedTest
    @CsvSource({
        "1, 99, :1 is a statement that crash recovery cannot undo",
        "8, 1-2:8, but is missing an earlier",
        "9, 1-8, may reuse the XID",
        "10, 1-9, :10 is a statement that",
        "11, 1-10, :11 is a statement that",
        "12, 1-11, :12 is not a row-based InnoDB",
        "13, 1-12, :13 is a statement that",
        "14, 1-13, :14 is not a row-based InnoDB",
        "18, 1-16, expected a GTID without a tag"
    })
    void rejectsWhatRecoveryWouldNotUndo(int transactions, String primaryHas, String reason) {
        assertThatThrownBy(() -> find(logUpTo(transactions), primaryHas))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(reason);
    }

    @Test
    void rejectsXaOfServersThatDoNotRecoverIt() throws IOException {
        byte[] log = logUpTo(5);
        System.arraycopy(new byte[] {'8', '.', '0', '.', '2', '9', 0}, 0, log, 25, 7);
        repairChecksum(log, 4, length(log, 4));
        assertThatThrownBy(() -> find(log, "1-4")).hasMessageContaining(":5 is a statement that");
    }

    @Test
    void excludesTornTransactionFromGtids() throws IOException {
        byte[] log = logUpTo(3);
        for (int size = logUpTo(2).length; size < log.length; size++) {
            byte[] torn = Arrays.copyOf(log, size);
            assertThat(find(torn, "1")).extracting(BinlogTail::gtids).isEqualTo(gtids("2"));
            assertThat(find(torn, "1-2")).isNull();
        }
    }

    /** Byte 0 differs in an encrypted file. */
    @Test
    void rejectsEveryDamagedByte() throws IOException {
        byte[] log = logUpTo(4);
        for (int i = 0; i < log.length; i++) {
            byte[] damaged = log.clone();
            damaged[i] = (byte) (log[i] ^ 0x40);
            assertThatThrownBy(() -> find(damaged, "1")).as("byte " + i).isInstanceOf(IOException.class);
        }
    }

    @Test
    void reportsMalformedEventsWithValidChecksumsAsIoErrors() throws IOException {
        byte[] log = logUpTo(8);
        List<Integer> events = events(log);
        Random random = new Random(1);
        int rejected = 0;
        for (int i = 0; i < 3_000; i++) {
            byte[] damaged = log.clone();
            int event = events.get(random.nextInt(events.size()));
            for (int n = 0; n < 3; n++) {
                damaged[event + random.nextInt(length(log, event))] = (byte) random.nextInt();
            }
            repairChecksum(damaged, event, length(log, event));
            try {
                find(damaged, "1");
            } catch (IOException e) {
                rejected++;
            }
        }
        assertThat(rejected).isPositive();
    }
}
