package org.haarbiter.common.os;

import com.sun.jna.LastErrorException;
import com.sun.jna.Native;
import com.sun.jna.Pointer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/** Lets a command that root has started work in a service user's directory, whose links root must not follow. */
public final class DirectoryOwner {
    private static final class LibC {
        static {
            Native.register(LibC.class, "c");
        }

        private LibC() {}

        static native int geteuid();

        static native @Nullable Pointer getpwuid(int uid);

        static native int initgroups(String user, int gid) throws LastErrorException;

        static native int setgroups(long size, int[] groups) throws LastErrorException;

        static native int setgid(int gid) throws LastErrorException;

        static native int setuid(int uid) throws LastErrorException;
    }

    private record Owner(int uid, int gid) {}

    private DirectoryOwner() {}

    /**
     * If this process runs as root, all its threads irreversibly become the first other user who owns a part of the
     * path. That user can redirect the rest of it. The process stays root if root owns all parts that exist. In a
     * sticky directory such as /tmp it then creates the first missing part, before another user can take its name.
     *
     * @return the ID of that user; empty if the process keeps its user
     * @throws IOException if the path cannot be examined, others can write a directory of root's in it, or the user
     *     cannot be changed
     */
    public static OptionalInt become(Path directory) throws IOException {
        Owner owner = LibC.geteuid() == 0 ? firstOtherOwner(directory) : null;
        if (owner == null) {
            return OptionalInt.empty();
        }
        try {
            // struct passwd begins with pw_name, pw_passwd, pw_uid and pw_gid. A container may have no entry for the
            // user.
            Pointer entry = LibC.getpwuid(owner.uid());
            int gid = entry == null ? owner.gid() : entry.getInt(2L * Native.POINTER_SIZE + Integer.BYTES);
            if (entry == null) {
                LibC.setgroups(1, new int[] {gid});
            } else {
                LibC.initgroups(entry.getPointer(0).getString(0), gid);
            }
            LibC.setgid(gid);
            LibC.setuid(owner.uid());
            return OptionalInt.of(owner.uid());
        } catch (LastErrorException e) {
            throw new IOException(
                    "cannot become user " + owner.uid() + ", who owns " + directory + " (errno " + e.getErrorCode()
                            + "); run the command as that user",
                    e);
        }
    }

    private static @Nullable Owner firstOtherOwner(Path path) throws IOException {
        PathWalk walk = PathWalk.of(path);
        Path part = walk.part();
        return switch (walk.stop()) {
            case END -> {
                // The command creates files with fixed names in it.
                if (PathWalk.isWritableByOthers(part)) {
                    throw sharedDirectory(part);
                }
                yield null;
            }
            case MISSING -> {
                if (PathWalk.isWritableByOthers(walk.trusted())) {
                    // Fails if another user has taken the name meanwhile.
                    Files.createDirectory(
                            part, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
                }
                yield null;
            }
            case SHARED -> throw sharedDirectory(part);
            case OTHER_OWNER -> {
                Map<String, Object> attributes = Files.readAttributes(part, "unix:uid,gid", LinkOption.NOFOLLOW_LINKS);
                int uid = (Integer) Objects.requireNonNull(attributes.get("uid"));
                if (uid == 0) {
                    throw new IOException(part + " has changed its owner while it was examined");
                }
                yield new Owner(uid, (Integer) Objects.requireNonNull(attributes.get("gid")));
            }
        };
    }

    private static IOException sharedDirectory(Path directory) {
        return new IOException(
                directory
                        + " belongs to root, but other users can write it and place links in it; run the command as the service's user");
    }
}
