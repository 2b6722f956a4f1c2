package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.disk.Durable;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records in the server's data directory that its current process is adopted. An agent that has lost its state directory still knows
 * then that the server's lease is running out. The file names one process, so a backup or clone of the data is no evidence. For the
 * loop's thread.
 */
final class AdoptionMarker {
    private static final Logger LOG = LoggerFactory.getLogger(AdoptionMarker.class);

    private final String name;
    private final Supplier<@Nullable Path> directory;
    private final Executor disk;
    private String read = "";
    private String written = "";

    /**
     * Touches no file before {@link #update}.
     *
     * @param directory the server's data directory; null if there is none
     * @param disk runs the file operations in order; they may block on the server's disk
     */
    AdoptionMarker(String group, String member, Supplier<@Nullable Path> directory, Executor disk) {
        this.name = fileName(group, member);
        this.directory = directory;
        this.disk = disk;
    }

    /** Several Redis servers may share a directory, so the name includes the member. */
    private static String fileName(String group, String member) {
        return ".ha-arbiter-adopted." + group + "." + member;
    }

    /** True if the data directory has this member's marker, whichever process it names; false for a null directory. */
    static boolean exists(String group, String member, @Nullable Path directory) {
        return directory != null && Files.exists(directory.resolve(fileName(group, member)));
    }

    /**
     * Reads the marker once for each server process, and writes it once if that process is adopted.
     *
     * @param instance the running server process
     * @param adopted true if this agent has a goal other than observe
     * @param found receives {@code instance} on the disk's thread if an earlier agent has marked it
     */
    void update(String instance, boolean adopted, Consumer<String> found) {
        if (instance.equals(adopted ? written : read)) {
            return;
        }
        Path parent = directory.get();
        if (parent == null) {
            return;
        }
        read = instance;
        if (adopted) {
            written = instance;
        }
        try {
            disk.execute(() -> access(parent.resolve(name), instance, adopted, found));
        } catch (RejectedExecutionException e) {
            LOG.debug("the agent is stopping", e);
        }
    }

    private static void access(Path file, String instance, boolean adopted, Consumer<String> found) {
        String text = instance + "\n";
        try {
            if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
                    && Files.size(file) == text.length()
                    && Files.readString(file, StandardCharsets.ISO_8859_1).equals(text)) {
                found.accept(instance);
            } else if (adopted) {
                Durable.replace(file, text);
                LOG.info("recorded the adoption in {}", file);
            }
        } catch (IOException e) {
            LOG.warn(
                    "cannot access {}: {}. An agent that loses its state directory will not fence this server"
                            + " until a leader responds",
                    file,
                    e.toString());
        }
    }
}
