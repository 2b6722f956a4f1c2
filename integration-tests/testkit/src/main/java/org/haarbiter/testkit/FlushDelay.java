package org.haarbiter.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Adds a fixed time to each {@code fsync}, {@code fdatasync} and {@code msync} of a process and its descendants, so
 * that files in memory commit like files on a disk. Writes to a file opened with {@code O_SYNC} are not delayed.
 * Thread-safe.
 */
public final class FlushDelay {
    /**
     * The delay of every {@link ChildProcess}: {@code HA_FLUSH_MILLIS}, which the scripts' {@code --flush-millis} sets.
     */
    public static final FlushDelay CONFIGURED = new FlushDelay(System.getenv().getOrDefault("HA_FLUSH_MILLIS", "0"));

    private final BigDecimal millis;
    private @Nullable Path library;

    /**
     * Creates a delay from a decimal number of milliseconds.
     *
     * @throws IllegalArgumentException unless the number is 0 to 999.999
     */
    public FlushDelay(String millis) {
        if (!millis.matches("\\d{1,3}(\\.\\d{1,3})?")) {
            throw new IllegalArgumentException("The delay of a flush must be 0 to 999.999 ms, got '" + millis + "'.");
        }
        this.millis = new BigDecimal(millis);
    }

    /** The delay in milliseconds. */
    public BigDecimal millis() {
        return millis;
    }

    /**
     * The value for {@code LD_PRELOAD}; empty without a delay. The first call compiles the library.
     *
     * @throws IOException if the library cannot be compiled or loaded
     */
    public synchronized String preload() throws IOException {
        if (millis.signum() == 0) {
            return "";
        }
        if (library == null) {
            library = compile();
        }
        return library.toString();
    }

    private Path compile() throws IOException {
        Path file = Files.createTempFile("ha-arbiter-flush-", ".so");
        file.toFile().deleteOnExit();
        try (InputStream source = Objects.requireNonNull(FlushDelay.class.getResourceAsStream("flush_delay.c"))) {
            Shell.run(
                    List.of(
                            ServerBinaries.onPath("cc").toString(),
                            "-shared",
                            "-fPIC",
                            "-DDELAY_NANOS=" + millis.movePointRight(6).toPlainString(),
                            "-o",
                            file.toString(),
                            "-xc",
                            "-"),
                    new String(source.readAllBytes(), StandardCharsets.UTF_8));
        }
        // Elasticsearch and PostgreSQL run as other users.
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
        // The loader only warns if it cannot use a library, for example on a file system with noexec.
        String warning = Shell.run(List.of("env", "LD_PRELOAD=" + file, "true"), "");
        if (!warning.isEmpty()) {
            throw new IOException("Flushes cannot be delayed: " + warning.strip());
        }
        return file;
    }
}
