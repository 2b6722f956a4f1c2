package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.entity.LogId;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;

/**
 * Stores the term and index of one log entry. Writes alternate between two pages, so a torn write leaves the previous
 * value. They change no metadata of the file, and so need no commit of the file system's journal. Not thread-safe.
 */
final class LastEntryFile implements Closeable {
    private static final int PAGE_BYTES = 4096;
    private static final int PAGES = 2;

    /** The number of the write, the term and the index. Their CRC32C follows. */
    private static final int VALUE_BYTES = 3 * Long.BYTES;

    private final FileChannel channel;
    private long writes = -1;
    private LogId entry = new LogId();

    /**
     * Opens an existing file.
     *
     * @throws IOException also if both pages are damaged
     */
    LastEntryFile(Path file) throws IOException {
        ByteBuffer content = ByteBuffer.wrap(Files.readAllBytes(file));
        for (int offset = 0;
                offset < PAGES * PAGE_BYTES && offset + PAGE_BYTES <= content.limit();
                offset += PAGE_BYTES) {
            ByteBuffer page = content.slice(offset, PAGE_BYTES);
            if (page.getInt(VALUE_BYTES) == checksum(page) && page.getLong(0) > writes) {
                writes = page.getLong(0);
                entry = new LogId(page.getLong(2 * Long.BYTES), page.getLong(Long.BYTES));
            }
        }
        if (writes < 0) {
            throw new IOException("both pages of " + file + " are damaged");
        }
        this.channel = FileChannel.open(file, StandardOpenOption.WRITE);
    }

    /** The content of a new file, which has term 0 and index 0. */
    static byte[] initialContent() {
        return ByteBuffer.allocate(PAGES * PAGE_BYTES).put(page(0, new LogId())).array();
    }

    LogId entry() {
        return entry;
    }

    /** Replaces the entry durably. */
    void write(LogId newEntry) throws IOException {
        ByteBuffer page = page(writes + 1, newEntry);
        while (page.hasRemaining()) {
            channel.write(page, (writes + 1) % PAGES * PAGE_BYTES + page.position());
        }
        channel.force(false);
        writes++;
        entry = newEntry;
    }

    private static ByteBuffer page(long write, LogId id) {
        ByteBuffer page = ByteBuffer.allocate(PAGE_BYTES);
        page.putLong(write).putLong(id.getTerm()).putLong(id.getIndex());
        return page.putInt(checksum(page)).rewind();
    }

    private static int checksum(ByteBuffer page) {
        CRC32C crc = new CRC32C();
        crc.update(page.slice(0, VALUE_BYTES));
        return (int) crc.getValue();
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
