package org.haarbiter.agent.join;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Objects;
import org.haarbiter.common.join.JoinException;

/**
 * Checks that only root can change a file, or redirect its path. The check goes from the root directory down, so no other user can
 * invalidate a part that has passed, and the result stays true while the caller uses it. Stateless.
 */
final class TrustedPaths {
    /** The kernel's limit; see path_resolution(7). */
    private static final int MAX_LINKS = 40;

    private static final int STICKY = 01000;
    private static final int WRITABLE_BY_OTHERS = 022;

    private TrustedPaths() {}

    /**
     * The path without links. Root can also safely create files in it if it is a directory, and otherwise beside it.
     *
     * @throws JoinException if another user owns or can write a part of it
     * @throws IOException if it does not exist
     */
    static Path resolve(Path path) throws IOException, JoinException {
        Path real = resolve(path.toAbsolutePath(), MAX_LINKS);
        // In a sticky directory, other users cannot replace root's files, but they can take the names of new ones.
        Path directory = Files.isDirectory(real) ? real : Objects.requireNonNull(real.getParent());
        if ((mode(directory) & WRITABLE_BY_OTHERS) != 0) {
            throw untrusted(directory);
        }
        return real;
    }

    private static Path resolve(Path path, int linksLeft) throws IOException, JoinException {
        Path real = path.getRoot();
        for (Path name : path) {
            Path next = real.resolve(name).normalize();
            String owner = Files.getOwner(next, LinkOption.NOFOLLOW_LINKS).getName();
            if (!owner.equals("root") && !owner.equals(System.getProperty("user.name"))) {
                throw untrusted(next);
            }
            if (Files.isSymbolicLink(next)) {
                if (linksLeft == 0) {
                    throw new JoinException(path + " has too many levels of symbolic links.");
                }
                next = resolve(real.resolve(Files.readSymbolicLink(next)), linksLeft - 1);
            } else if ((mode(next) & WRITABLE_BY_OTHERS) != 0
                    && !(Files.isDirectory(next) && (mode(next) & STICKY) != 0)) {
                throw untrusted(next);
            }
            real = next;
        }
        return real;
    }

    private static int mode(Path path) throws IOException {
        return (Integer) Files.getAttribute(path, "unix:mode", LinkOption.NOFOLLOW_LINKS);
    }

    private static JoinException untrusted(Path part) {
        return new JoinException(part
                + " must be writable only by root, because root installs the server's settings there."
                + " Move the settings to another directory, or run: chown -h root " + part + " && chmod go-w " + part);
    }
}
