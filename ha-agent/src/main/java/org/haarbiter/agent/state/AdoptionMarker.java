package org.haarbiter.agent.state;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records in the server's data directory that its current process is adopted, so that an agent that has lost its state
 * directory still knows that the server's lease will expire. The file identifies one process, so a marker in a backup
 * or clone has no effect. Confined to the loop thread.
 */
public final class AdoptionMarker {
    private static final Logger LOG = LoggerFactory.getLogger(AdoptionMarker.class);

    static final long RETRY_NANOS = 5_000_000_000L;

    private final String name;
    private final Supplier<@Nullable Path> directory;
    private final Executor diskExecutor;
    private final Ticker ticker;
    private String readInstance = "";
    private String writtenInstance = "";
    private long attemptNanos;

    /** Written on the disk executor's thread. */
    private volatile @Nullable Problem failure;

    /**
     * Creates the marker. No file is accessed before {@link #update}.
     *
     * @param directory the server's data directory; null if there is none
     * @param diskExecutor runs the file operations in order; they may block on the server's disk
     */
    public AdoptionMarker(
            String group, String member, Supplier<@Nullable Path> directory, Executor diskExecutor, Ticker ticker) {
        this.name = fileName(group, member);
        this.directory = directory;
        this.diskExecutor = diskExecutor;
        this.ticker = ticker;
    }

    /** Several Redis servers may share a directory, so the name includes the member. */
    private static String fileName(String group, String member) {
        return ".ha-arbiter-adopted." + group + "." + member;
    }

    /** True if the data directory has this member's marker, for any process; false for a null directory. */
    public static boolean exists(String group, String member, @Nullable Path directory) {
        return directory != null && Files.exists(directory.resolve(fileName(group, member)));
    }

    /**
     * Reads the marker once for each server process, and writes it once if that process is adopted. Retries after a
     * failure.
     *
     * @param instance the running server process
     * @param adopted true if this agent has a goal other than observe
     * @param onFound receives {@code instance} on the disk executor's thread if a previous agent has marked it
     */
    public void update(String instance, boolean adopted, Consumer<String> onFound) {
        boolean retry = failure != null && ticker.nanos() - attemptNanos >= RETRY_NANOS;
        if (instance.equals(adopted ? writtenInstance : readInstance) && !retry) {
            return;
        }
        Path parent = directory.get();
        if (parent == null) {
            return;
        }
        attemptNanos = ticker.nanos();
        readInstance = instance;
        if (adopted) {
            writtenInstance = instance;
        }
        try {
            diskExecutor.execute(() -> readOrWrite(parent.resolve(name), instance, adopted, onFound));
        } catch (RejectedExecutionException e) {
            LOG.debug("the agent is stopping", e);
        }
    }

    /**
     * Deletes the marker, after any write that is still queued. The result fails with an {@link UncheckedIOException}.
     */
    public CompletableFuture<Void> delete() {
        writtenInstance = "";
        return CompletableFuture.runAsync(
                () -> {
                    Path parent = directory.get();
                    try {
                        if (parent != null && Files.exists(parent.resolve(name), LinkOption.NOFOLLOW_LINKS)) {
                            DurableFiles.delete(parent.resolve(name));
                        }
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                diskExecutor);
    }

    /** The problem if the last attempt to read or write the marker failed; otherwise null. */
    public @Nullable Problem problem() {
        return failure;
    }

    private void readOrWrite(Path file, String instance, boolean adopted, Consumer<String> onFound) {
        String text = instance + "\n";
        try {
            if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
                    && Files.size(file) == text.length()
                    && Files.readString(file, StandardCharsets.ISO_8859_1).equals(text)) {
                onFound.accept(instance);
            } else if (adopted) {
                DurableFiles.replace(file, text);
                LOG.info("recorded the adoption in {}", file);
            }
            failure = null;
        } catch (IOException e) {
            Problem problem = Problem.warning(
                    ProblemCode.ADOPTION_NOT_RECORDED,
                    "The agent cannot record the adoption in " + file + ": " + ErrorText.of(e)
                            + ". If it lost its state directory, it would not fence a partitioned primary.",
                    "Check server.data-directory, and list that directory under ReadWritePaths in the agent's unit.");
            if (!problem.equals(failure)) {
                LOG.warn("{}", problem);
            }
            failure = problem;
        }
    }
}
