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

/**
 * Decodes client input into command arguments. Rejects commands that are larger or arrive more slowly than any Sentinel
 * client needs.
 */
final class RespDecoder extends ByteToMessageDecoder {
    private static final int MAX_ARGS = 64;

    /**
     * The maximum size of a command on the wire. The longest commands carry a user and password, or several channels.
     */
    private static final int MAX_COMMAND_BYTES = 2_048;

    /**
     * The maximum time from a command's first byte to its last, so that an incomplete command does not stay in memory.
     */
    private static final int COMMAND_TIMEOUT_MILLIS = 5_000;

    private static final String NON_COMMAND_PREFIXES = "+-:$";
    private static final int CRLF = '\r' << 8 | '\n';

    private final Semaphore partialCommandSlots;
    private @Nullable ScheduledFuture<?> deadline;

    /**
     * Creates a decoder. {@code partialCommandSlots} limits the connections with an incomplete command; all decoders
     * share it.
     */
    RespDecoder(Semaphore partialCommandSlots) {
        this.partialCommandSlots = partialCommandSlots;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
        if (!context.channel().isOpen() && in.readableBytes() > MAX_COMMAND_BYTES) {
            // The rest of a flood.
            in.skipBytes(in.readableBytes());
            return;
        }
        int start = in.readerIndex();
        List<String> args = readCommand(in);
        if ((args == null ? in.writerIndex() : in.readerIndex()) - start > MAX_COMMAND_BYTES) {
            throw new TooLongFrameException("a command of more than " + MAX_COMMAND_BYTES + " bytes");
        }
        if (args == null) {
            in.readerIndex(start);
            return;
        }
        cancelDeadline();
        // Also an empty line, which counts for the rate limit.
        out.add(List.copyOf(args));
    }

    /** Reads the arguments of one command; null while the command is incomplete. */
    private static @Nullable List<String> readCommand(ByteBuf in) {
        char first = (char) in.getByte(in.readerIndex());
        String line = readLine(in);
        if (line == null) {
            return null;
        }
        List<String> args = new ArrayList<>();
        if (first != '*') {
            if (NON_COMMAND_PREFIXES.indexOf(first) >= 0) {
                throw new CorruptedFrameException("a command must be an array of bulk strings, or a line");
            }
            args.addAll(List.of(line.strip().split("\\s+")));
            args.removeIf(String::isEmpty);
            return args;
        }
        int count = parseNumber(line, 1, MAX_ARGS, "invalid argument count");
        for (int i = 0; i < count; i++) {
            String header = readLine(in);
            if (header == null) {
                return null;
            }
            if (!header.startsWith("$")) {
                throw new CorruptedFrameException("a command must be an array of bulk strings");
            }
            int length = parseNumber(header, 0, MAX_COMMAND_BYTES, "invalid argument length");
            if (in.readableBytes() < length + Short.BYTES) {
                return null;
            }
            args.add(in.readCharSequence(length, StandardCharsets.UTF_8).toString());
            if (in.readShort() != CRLF) {
                throw new CorruptedFrameException("an argument is longer than its declared length");
            }
        }
        return args;
    }

    private static @Nullable String readLine(ByteBuf in) {
        int length = in.bytesBefore((byte) '\n');
        if (length < 0) {
            return null;
        }
        String line = in.readCharSequence(length, StandardCharsets.UTF_8).toString();
        in.skipBytes(1);
        return line;
    }

    private static int parseNumber(String line, int min, int max, String description) {
        try {
            int number = Integer.parseInt(line.substring(1).strip());
            if (number >= min && number <= max) {
                return number;
            }
        } catch (NumberFormatException e) {
            throw new CorruptedFrameException(description + " (must be a number)", e);
        }
        throw new TooLongFrameException(description + " (must be " + min + " to " + max + ")");
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) throws Exception {
        if (actualReadableBytes() > 0 && deadline == null) {
            if (partialCommandSlots.tryAcquire()) {
                deadline = context.executor()
                        .schedule(
                                () -> context.fireExceptionCaught(new TooLongFrameException(
                                        "command still incomplete after " + COMMAND_TIMEOUT_MILLIS + " ms")),
                                COMMAND_TIMEOUT_MILLIS,
                                TimeUnit.MILLISECONDS);
            } else {
                context.fireExceptionCaught(new TooLongFrameException("too many clients with incomplete commands"));
            }
        }
        super.channelReadComplete(context);
    }

    @Override
    protected void decodeLast(ChannelHandlerContext context, ByteBuf in, List<Object> out) throws Exception {
        super.decodeLast(context, in, out);
        if (in.isReadable()) {
            context.fireExceptionCaught(
                    new PrematureChannelClosureException("connection closed in the middle of a command"));
        }
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext context) {
        cancelDeadline();
    }

    private void cancelDeadline() {
        if (deadline != null) {
            deadline.cancel(false);
            deadline = null;
            partialCommandSlots.release();
        }
    }
}
