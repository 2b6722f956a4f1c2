package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.os.PathWalk;

/**
 * Checks that only root can change a file, or redirect its path. The result stays true while the caller uses it.
 * Stateless.
 */
final class TrustedPaths {
    private TrustedPaths() {}

    /**
     * The path without links. Root can also safely create files in it if it is a directory, and otherwise beside it.
     *
     * @throws JoinException if another user owns or can write a part of it
     * @throws IOException if it does not exist
     */
    static Path resolve(Path path) throws IOException, JoinException {
        PathWalk walk = PathWalk.of(path);
        Path real = switch (walk.stop()) {
            case END -> walk.trusted();
            case MISSING -> throw new NoSuchFileException(walk.part().toString());
            case OTHER_OWNER, SHARED -> throw untrusted(walk.part());
        };
        Path directory = Files.isDirectory(real) ? real : Objects.requireNonNull(real.getParent());
        if (PathWalk.isWritableByOthers(directory)) {
            throw untrusted(directory);
        }
        return real;
    }

    private static JoinException untrusted(Path part) {
        return new JoinException(part
                + " must be writable only by root, because root installs the server's settings there."
                + " Move the settings to another directory, or run: chown -h root " + part + " && chmod go-w " + part);
    }
}
