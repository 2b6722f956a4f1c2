package org.haarbiter.common.settings;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Set;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.PathWalk;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads files that contain secrets, provided that only their owner can read them. */
public final class OwnerOnlyFile {
    private static final Logger LOG = LoggerFactory.getLogger(OwnerOnlyFile.class);
    private static final Set<PosixFilePermission> OWNER_PERMISSIONS =
            EnumSet.of(PosixFilePermission.OWNER_READ, PosixFilePermission.OWNER_WRITE);

    private static final Set<PosixFilePermission> OTHERS_PERMISSIONS = EnumSet.of(
            PosixFilePermission.OTHERS_READ, PosixFilePermission.OTHERS_WRITE, PosixFilePermission.OTHERS_EXECUTE);

    private OwnerOnlyFile() {}

    /** Restricts a file or directory to its owner and group. This is for paths that an operator created. */
    public static void removeWorldAccess(Path path) {
        try {
            Set<PosixFilePermission> permissions = EnumSet.copyOf(Files.getPosixFilePermissions(path));
            if (permissions.removeAll(OTHERS_PERMISSIONS)) {
                Files.setPosixFilePermissions(path, permissions);
                LOG.info("{}: removed the permissions for other users", path);
            }
        } catch (IOException e) {
            LOG.warn(
                    "{}: cannot remove the permissions for other users (run: chmod o= {}): {}",
                    path,
                    path,
                    ErrorText.of(e));
        }
    }

    /**
     * Reads the file in UTF-8. For a symbolic link, the target's permissions apply.
     *
     * @throws SettingsException if the file is missing, unreadable, or accessible to anyone but its owner
     */
    public static String read(Path file) {
        check(file);
        return SettingsReader.readContent(file);
    }

    /**
     * As {@link #read}, for a file in a service user's directory that root reads too. That user must not be able to
     * make root use another of the host's keys.
     *
     * @throws SettingsException also if the path has a link that another user may have placed
     */
    public static String readWithoutForeignLinks(Path file) {
        check(file);
        try (FileChannel channel = PathWalk.of(file).open(StandardOpenOption.READ)) {
            return new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new SettingsException(
                    file + ": cannot be read (" + ErrorText.of(e)
                            + "); must be a readable file, and not a link in another user's directory",
                    e);
        }
    }

    /** As {@link #read}, but the file's group may have access too. */
    public static String readAllowingGroup(Path file) {
        try {
            if (!Collections.disjoint(Files.getPosixFilePermissions(file), OTHERS_PERMISSIONS)) {
                throw new SettingsException(
                        file + ": all users have access (must not be so: it contains a secret; run: chmod o= " + file
                                + ")",
                        null);
            }
        } catch (IOException e) {
            throw new SettingsException(file + ": cannot read its permissions (" + ErrorText.of(e) + ")", e);
        }
        return SettingsReader.readContent(file);
    }

    static void check(Path file) {
        Set<PosixFilePermission> permissions;
        try {
            permissions = Files.getPosixFilePermissions(file);
        } catch (NoSuchFileException e) {
            throw new SettingsException(file + ": not found (must be a file that only its owner can read)", e);
        } catch (IOException e) {
            throw new SettingsException(file + ": cannot read its permissions (" + ErrorText.of(e) + ")", e);
        }
        if (!OWNER_PERMISSIONS.containsAll(permissions)) {
            throw new SettingsException(
                    file + ": permissions " + PosixFilePermissions.toString(permissions)
                            + " (must be rw------- or r--------: it contains a secret; run: chmod 600 " + file + ")",
                    null);
        }
    }
}
