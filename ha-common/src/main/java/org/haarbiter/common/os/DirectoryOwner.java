package org.haarbiter.common.os;

import com.sun.jna.LastErrorException;
import com.sun.jna.Native;
import com.sun.jna.Pointer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/** Lets a command that root has started work in a service user's directory, whose links root must not follow. */
public final class DirectoryOwner {
    /** The kernel's limit; see path_resolution(7). */
    private static final int MAX_LINKS = 40;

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
     * If this process runs as root, all its threads irreversibly become the first other user who owns a part of the path. That user can
     * redirect the rest of it. Nothing happens if root owns all parts that exist.
     *
     * @return the ID of that user; empty if the process keeps its user
     * @throws IOException if the path cannot be examined, others can write a directory of root's in it, or the user cannot be changed
     */
    public static OptionalInt become(Path directory) throws IOException {
        Owner owner = LibC.geteuid() == 0 ? firstOtherOwner(directory.toAbsolutePath(), MAX_LINKS) : null;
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

    private static IOException sharedDirectory(Path directory) {
        return new IOException(
                directory
                        + " belongs to root, but other users can write it and place links in it; run the command as the service's user");
    }

    /** True if users other than root can replace the entries of a directory of root's. The sticky bit prevents that. */
    private static boolean isShared(int mode, int gid) {
        return (mode & (gid == 0 ? 002 : 022)) != 0 && (mode & 01000) == 0;
    }

    private static @Nullable Owner firstOtherOwner(Path path, int linksLeft) throws IOException {
        Path part = path.getRoot();
        for (Path name : path) {
            part = part.resolve(name);
            Map<String, Object> attributes;
            try {
                attributes = Files.readAttributes(part, "unix:uid,gid,mode", LinkOption.NOFOLLOW_LINKS);
            } catch (NoSuchFileException e) {
                // The caller creates the rest. Even the sticky bit does not keep another user from taking the name
                // first.
                if (((Integer) Files.getAttribute(part.resolveSibling(""), "unix:mode") & 002) != 0) {
                    throw sharedDirectory(part.resolveSibling(""));
                }
                return null;
            }
            Owner owner = new Owner((Integer) Objects.requireNonNull(attributes.get("uid")), (Integer)
                    Objects.requireNonNull(attributes.get("gid")));
            if (owner.uid() != 0) {
                return owner;
            }
            if (Files.isSymbolicLink(part)) {
                if (linksLeft == 0) {
                    throw new IOException(path + " has too many levels of symbolic links");
                }
                Owner target = firstOtherOwner(part.resolveSibling(Files.readSymbolicLink(part)), linksLeft - 1);
                if (target != null) {
                    return target;
                }
            } else if (isShared((Integer) Objects.requireNonNull(attributes.get("mode")), owner.gid())) {
                throw sharedDirectory(part);
            }
        }
        return null;
    }
}
