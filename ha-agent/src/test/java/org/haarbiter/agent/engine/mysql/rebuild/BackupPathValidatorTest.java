package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BackupPathValidatorTest {
    private static final String CONTENT = "XBSTCK01 is content here, and no head";

    @Test
    void acceptsValidStreamAtAnyChunkSize() {
        ByteBuffer stream = newStream();
        for (String name : new String[] {
            "ibdata1",
            "aria_log.00000001",
            "aria_log_control",
            "undo001",
            "backup-my.cnf",
            "xtrabackup_binlog_info",
            "a@002db/t#P#p0.new",
            "mysql/db.opt",
            "#rocksdb/000012.sst"
        }) {
            putHeader(stream, 'P', name)
                    .putLong(CONTENT.length())
                    .putLong(0)
                    .putInt(0)
                    .put(CONTENT.getBytes(StandardCharsets.US_ASCII));
            putHeader(stream, 'S', name).putLong(7);
            putHeader(stream, 'E', name);
        }
        putName(putHeader(stream, 'R', "shop/t.frm"), "shop/u.frm");
        putHeader(stream, 'D', "shop/u.frm");
        for (int chunkSize : new int[] {1, 13, stream.position()}) {
            assertThatCode(() -> validate(stream, chunkSize))
                    .as("chunks of %d", chunkSize)
                    .doesNotThrowAnyException();
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                ".my.cnf",
                "my.cnf",
                "server.key",
                "binlog.index",
                "../x",
                "/etc/cron.d/x",
                "shop/../../x",
                "shop/.ssh",
                "./ibdata1",
                "shop/",
                "a/b/c",
                "shop/a\nb"
            })
    void rejectsUnsafePaths(String name) {
        assertThatThrownBy(() -> validate(putHeader(newStream(), 'E', name), 5))
                .isInstanceOf(IOException.class)
                .hasMessageStartingWith("the donor sent a file that does not belong in a backup: '");
        assertThatThrownBy(() -> validate(putName(putHeader(newStream(), 'R', "ibdata1"), name), 5))
                .as("a file is renamed to that path later")
                .isInstanceOf(IOException.class);
    }

    @Test
    void rejectsMalformedStream() {
        assertThatThrownBy(() -> validate(putHeader(newStream(), 'X', "ibdata1"), 100))
                .isInstanceOf(IOException.class);
        assertThatThrownBy(() -> validate(putHeader(newStream(), 'E', "a".repeat(512)), 100))
                .hasMessageContaining("a file name of 512 bytes (must be 1 to 511)");
    }

    private static ByteBuffer newStream() {
        return ByteBuffer.allocate(1 << 14).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static ByteBuffer putHeader(ByteBuffer stream, char kind, String name) {
        stream.put("XBSTCK01".getBytes(StandardCharsets.US_ASCII)).put((byte) 0).put((byte) kind);
        return putName(stream, name);
    }

    private static ByteBuffer putName(ByteBuffer stream, String name) {
        return stream.putInt(name.length()).put(name.getBytes(StandardCharsets.US_ASCII));
    }

    private static void validate(ByteBuffer stream, int chunkSize) throws IOException {
        BackupPathValidator validator = new BackupPathValidator();
        for (int offset = 0; offset < stream.position(); offset += chunkSize) {
            byte[] chunk = new byte[Math.min(chunkSize, stream.position() - offset)];
            stream.get(offset, chunk);
            validator.validate(chunk, chunk.length);
        }
    }
}
