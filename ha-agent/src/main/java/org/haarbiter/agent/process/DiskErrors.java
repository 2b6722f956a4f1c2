package org.haarbiter.agent.process;

import java.io.IOException;
import java.util.stream.IntStream;

/** Classifies the errors of file operations. */
public final class DiskErrors {
    private static final int EIO = 5;
    private static final int EROFS = 30;
    /** What ext4 and XFS return for corrupt metadata. */
    private static final int EUCLEAN = 117;

    private DiskErrors() {}

    /**
     * True if the device has failed, or its file system is corrupt or read-only. False for a full disk, and for the errors that concern only
     * this process, such as a lack of file descriptors.
     */
    public static boolean isFailedDisk(IOException e) {
        // Java exposes the errno only as the C library's text, in the language of this process.
        String message = String.valueOf(e.getMessage());
        return IntStream.of(EIO, EROFS, EUCLEAN).anyMatch(errno -> message.endsWith(LibC.strerror(errno)));
    }
}
