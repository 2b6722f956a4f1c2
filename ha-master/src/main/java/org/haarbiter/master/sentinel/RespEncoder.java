package org.haarbiter.master.sentinel;

import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Encodes replies in version 2 or 3 of the Redis protocol (RESP). */
final class RespEncoder {
    private RespEncoder() {}

    /**
     * Writes a reply to the buffer.
     *
     * @param version the protocol version: 2 or 3
     */
    static void write(RespReply reply, int version, ByteBuf out) {
        switch (reply) {
            case RespReply.SimpleString simple -> writeLine(out, '+', simple.text());
            case RespReply.Failure failure -> writeLine(out, '-', failure.text());
            case RespReply.Int integer -> writeLine(out, ':', Long.toString(integer.value()));
            case RespReply.BulkString text -> {
                byte[] bytes = text.value().getBytes(StandardCharsets.UTF_8);
                writeLine(out, '$', Integer.toString(bytes.length));
                out.writeBytes(bytes);
                out.writeBytes(CRLF);
            }
            case RespReply.NullArray _ -> writeLine(out, version == 3 ? '_' : '*', version == 3 ? "" : "-1");
            case RespReply.Array array -> writeItems(out, '*', array.items(), version);
            case RespReply.Push push -> writeItems(out, version == 3 ? '>' : '*', push.items(), version);
            case RespReply.Fields fields -> {
                int size = fields.values().size();
                writeLine(out, version == 3 ? '%' : '*', Integer.toString(version == 3 ? size : 2 * size));
                fields.values().forEach((name, value) -> {
                    write(new RespReply.BulkString(name), version, out);
                    write(value, version, out);
                });
            }
        }
    }

    private static final byte[] CRLF = {'\r', '\n'};

    private static void writeItems(ByteBuf out, char kind, List<RespReply> items, int version) {
        writeLine(out, kind, Integer.toString(items.size()));
        items.forEach(item -> write(item, version, out));
    }

    private static void writeLine(ByteBuf out, char kind, String text) {
        out.writeByte(kind);
        // An error may echo client input, which must not terminate the line.
        out.writeCharSequence(text.replace('\r', ' ').replace('\n', ' '), StandardCharsets.UTF_8);
        out.writeBytes(CRLF);
    }
}
