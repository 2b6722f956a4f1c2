package org.haarbiter.agent.engine.mysql.truncation;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.LoggerFactory;

/**
 * The durable record of a truncation, from before the log is changed until the member has rejoined.
 *
 * @param gtids the removed transactions
 * @param savedFile where they are saved
 * @param log the truncated binary log
 */
record TruncationMarker(State state, MysqlGtidSet gtids, String savedFile, String log) {
    static final TruncationMarker NONE = of(State.NONE);

    enum State {
        NONE,
        /** The log may have been truncated, and the server has not been checked since. */
        UNVERIFIED,
        /** Crash recovery has rolled back all removed transactions. */
        ROLLED_BACK,
        /** The server has some of the removed transactions, or may have. */
        FAILED,
        /** The truncation failed, and a rebuild has replaced the data since. */
        REBUILT,
        /** The file is damaged, so a truncation cannot be verified. */
        UNREADABLE
    }

    private static TruncationMarker of(State state) {
        return new TruncationMarker(state, MysqlGtidSet.parse(""), "", "");
    }

    static TruncationMarker read(Path file) {
        try {
            List<String> lines = Files.readAllLines(file);
            if (!lines.get(3).matches(".+\\.\\d{1,18}") && lines.get(0).equals(State.UNVERIFIED.name())) {
                throw new IOException("it names no binary log");
            }
            return new TruncationMarker(
                    State.valueOf(lines.get(0)), MysqlGtidSet.parse(lines.get(1)), lines.get(2), lines.get(3));
        } catch (NoSuchFileException e) {
            return NONE;
        } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException e) {
            LoggerFactory.getLogger(TruncationMarker.class).error("cannot read {}: {}", file, ErrorText.of(e));
            return of(State.UNREADABLE);
        }
    }

    void write(Path file) throws IOException {
        DurableFiles.replace(file, state + "\n" + gtids + "\n" + savedFile + "\n" + log + "\n");
    }

    TruncationMarker with(State newState) {
        return new TruncationMarker(newState, gtids, savedFile, log);
    }

    /** True if the server has begun exactly one log since the truncated one. It purges the oldest logs first. */
    boolean hasOneLaterLog() {
        return Files.exists(laterLog(1)) && Files.notExists(laterLog(2));
    }

    private Path laterLog(int distance) {
        int start = log.lastIndexOf('.') + 1;
        return Path.of(log.substring(0, start)
                + String.format(Locale.ROOT, "%06d", Long.parseLong(log.substring(start)) + distance));
    }

    boolean needsVerification() {
        return state == State.UNVERIFIED || state == State.UNREADABLE;
    }

    String summary() {
        return gtids.isEmpty()
                ? ""
                : (state == State.FAILED || state == State.REBUILT ? "" : "its binary log was truncated: ")
                        + gtids.transactions() + " transactions missing on the primary (" + gtids + ") are saved in "
                        + savedFile;
    }
}
