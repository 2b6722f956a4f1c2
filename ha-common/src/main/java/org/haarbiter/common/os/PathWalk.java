package org.haarbiter.common.os;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * How far a path is controlled only by root and this process's user. The walk goes from the root directory down, so no
 * other user can invalidate a part that has passed, and the result stays true while the caller uses it. Immutable.
 *
 * @param trusted the beginning of the path that has passed, with its links resolved
 * @param rest the names that follow it; empty if the whole path has passed
 */
public record PathWalk(Path trusted, List<Path> rest, Stop stop) {
    /** The kernel's limit; see path_resolution(7). */
    private static final int MAX_LINKS = 40;

    private static final int STICKY = 01000;
    private static final int WRITABLE_BY_OTHERS = 022;

    /** Why the walk has stopped at {@link #part}. */
    public enum Stop {
        /** The whole path has passed. */
        END,
        /** The part does not exist. */
        MISSING,
        /** It belongs to another user. */
        OTHER_OWNER,
        /** Other users can write it. A sticky directory passes, because they cannot replace its existing entries. */
        SHARED
    }

    public PathWalk {
        rest = List.copyOf(rest);
    }

    /**
     * Walks a path, and follows only the links that have passed.
     *
     * @throws IOException if a part cannot be examined, or the links form a loop
     */
    public static PathWalk of(Path path) throws IOException {
        List<Path> rest = names(path.toAbsolutePath());
        Path real = Path.of("/");
        int links = 0;
        while (!rest.isEmpty()) {
            Path next = real.resolve(rest.get(0)).normalize();
            PosixFileAttributes attributes;
            try {
                attributes = Files.readAttributes(next, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            } catch (NoSuchFileException e) {
                return new PathWalk(real, rest, Stop.MISSING);
            }
            String owner = attributes.owner().getName();
            if (!owner.equals("root") && !owner.equals(System.getProperty("user.name"))) {
                return new PathWalk(real, rest, Stop.OTHER_OWNER);
            }
            if (attributes.isSymbolicLink()) {
                if (++links > MAX_LINKS) {
                    throw new FileSystemException(path.toString(), null, "too many levels of symbolic links");
                }
                Path target = Files.readSymbolicLink(next);
                real = target.isAbsolute() ? Path.of("/") : real;
                rest.remove(0);
                rest.addAll(0, names(target));
            } else if (isWritableByOthers(next) && !(attributes.isDirectory() && (mode(next) & STICKY) != 0)) {
                return new PathWalk(real, rest, Stop.SHARED);
            } else {
                real = next;
                rest.remove(0);
            }
        }
        return new PathWalk(real, rest, Stop.END);
    }

    /** The file at which the walk has stopped. */
    public Path part() {
        return rest.isEmpty() ? trusted : trusted.resolve(rest.get(0));
    }

    /** True also for a sticky directory, in which other users can take the name of a new file. */
    public static boolean isWritableByOthers(Path file) throws IOException {
        return (mode(file) & WRITABLE_BY_OTHERS) != 0;
    }

    /**
     * Opens the file, and follows no link that another user may have placed.
     *
     * @throws IOException if there is such a link, or the file cannot be opened
     */
    public FileChannel open(OpenOption... options) throws IOException {
        return rest.isEmpty() ? FileChannel.open(trusted, options) : open(trusted, rest, options);
    }

    /**
     * Opens a file by its absolute path, and follows no link at all.
     *
     * @throws IOException if a part is a link, or the file cannot be opened
     */
    public static FileChannel openWithoutLinks(Path file, OpenOption... options) throws IOException {
        return open(Path.of("/"), names(file), options);
    }

    private static FileChannel open(Path directory, List<Path> names, OpenOption... options) throws IOException {
        Set<OpenOption> all = new HashSet<>(List.of(options));
        all.add(LinkOption.NOFOLLOW_LINKS);
        try (DirectoryStream<Path> start = Files.newDirectoryStream(directory)) {
            return open((SecureDirectoryStream<Path>) start, names, all);
        }
    }

    private static FileChannel open(SecureDirectoryStream<Path> directory, List<Path> names, Set<OpenOption> options)
            throws IOException {
        if (names.size() == 1) {
            return (FileChannel) directory.newByteChannel(names.get(0), options);
        }
        try (SecureDirectoryStream<Path> next = directory.newDirectoryStream(names.get(0), LinkOption.NOFOLLOW_LINKS)) {
            return open(next, names.subList(1, names.size()), options);
        }
    }

    private static List<Path> names(Path path) {
        List<Path> names = new ArrayList<>();
        path.forEach(names::add);
        return names;
    }

    private static int mode(Path file) throws IOException {
        return (Integer) Files.getAttribute(file, "unix:mode", LinkOption.NOFOLLOW_LINKS);
    }
}
