package org.haarbiter.master.sentinel;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.CorruptedFrameException;
import io.netty.handler.codec.PrematureChannelClosureException;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.util.concurrent.ScheduledFuture;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Turns what clients send into the words of a command, and refuses what is longer, or comes more slowly, than any client of Sentinel needs. */
final class RequestDecoder extends ByteToMessageDecoder {
    private static final int WORDS_LIMIT = 64;

    /** The largest command, in bytes as it is sent. The longest commands have a user with its password, or some channels. */
    private static final int COMMAND_BYTES_LIMIT = 2_048;

    /** The longest time from a command's first byte to its last: half a command must not stay in memory. */
    private static final int COMMAND_MILLIS = 5_000;

    private static final String OTHERS = "+-:$";
    private static final int LINE_END = '\r' << 8 | '\n';

    private final Semaphore halves;
    private @Nullable ScheduledFuture<?> deadline;

    /** Creates a decoder. {@code halves} limits how many connections may have sent half a command; all decoders share it. */
    RequestDecoder(Semaphore halves) {
        this.halves = halves;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
        int start = in.readerIndex();
        List<String> words = command(in);
        if ((words == null ? in.writerIndex() : in.readerIndex()) - start > COMMAND_BYTES_LIMIT) {
            throw new TooLongFrameException("a command of more than " + COMMAND_BYTES_LIMIT + " bytes");
        }
        if (words == null) {
            in.readerIndex(start);
            return;
        }
        endDeadline();
        if (!words.isEmpty()) {
            out.add(List.copyOf(words));
        }
    }

    /** Reads the words of one command; null while the command is incomplete. */
    private static @Nullable List<String> command(ByteBuf in) {
        char first = (char) in.getByte(in.readerIndex());
        String line = line(in);
        if (line == null) {
            return null;
        }
        List<String> words = new ArrayList<>();
        if (first != '*') {
            if (OTHERS.indexOf(first) >= 0) {
                throw new CorruptedFrameException("a command must be an array of bulk strings, or a line");
            }
            words.addAll(List.of(line.strip().split("\\s+")));
            words.removeIf(String::isEmpty);
            return words;
        }
        int count = number(line, 1, WORDS_LIMIT, "a command's number of words");
        for (int i = 0; i < count; i++) {
            String header = line(in);
            if (header == null) {
                return null;
            }
            if (!header.startsWith("$")) {
                throw new CorruptedFrameException("a command must be an array of bulk strings");
            }
            int length = number(header, 0, COMMAND_BYTES_LIMIT, "a word's length");
            if (in.readableBytes() < length + Short.BYTES) {
                return null;
            }
            words.add(in.readCharSequence(length, StandardCharsets.UTF_8).toString());
            if (in.readShort() != LINE_END) {
                throw new CorruptedFrameException("a word is longer than it says");
            }
        }
        return words;
    }

    private static @Nullable String line(ByteBuf in) {
        int length = in.bytesBefore((byte) '\n');
        if (length < 0) {
            return null;
        }
        String line = in.readCharSequence(length, StandardCharsets.UTF_8).toString();
        in.skipBytes(1);
        return line;
    }

    private static int number(String line, int least, int most, String what) {
        try {
            int number = Integer.parseInt(line.substring(1).strip());
            if (number >= least && number <= most) {
                return number;
            }
        } catch (NumberFormatException e) {
            throw new CorruptedFrameException(what + " (must be a number)", e);
        }
        throw new TooLongFrameException(what + " (must be " + least + " to " + most + ")");
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) throws Exception {
        if (actualReadableBytes() > 0 && deadline == null) {
            if (halves.tryAcquire()) {
                deadline = context.executor()
                        .schedule(
                                () -> context.fireExceptionCaught(new TooLongFrameException(
                                        "a command that isn't whole after " + COMMAND_MILLIS + " ms")),
                                COMMAND_MILLIS,
                                TimeUnit.MILLISECONDS);
            } else {
                context.fireExceptionCaught(
                        new TooLongFrameException("half a command, and too many others have sent half a command"));
            }
        }
        super.channelReadComplete(context);
    }

    @Override
    protected void decodeLast(ChannelHandlerContext context, ByteBuf in, List<Object> out) throws Exception {
        super.decodeLast(context, in, out);
        if (in.isReadable()) {
            context.fireExceptionCaught(new PrematureChannelClosureException("gone in the middle of a command"));
        }
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext context) {
        endDeadline();
    }

    private void endDeadline() {
        if (deadline != null) {
            deadline.cancel(false);
            deadline = null;
            halves.release();
        }
    }
}
