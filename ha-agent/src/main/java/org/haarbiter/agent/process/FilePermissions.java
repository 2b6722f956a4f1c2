package org.haarbiter.agent.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Whether a process may write into a directory, by the directory's owner and mode. Stateless. */
public final class FilePermissions {
    private static final int WRITE_AND_EXECUTE = 3;

    private FilePermissions() {}

    /**
     * Why a process cannot create files in a directory.
     *
     * @param cause the directory's owner and mode, and the process's user
     * @param remedy the shell command that grants access
     */
    public record Denial(String cause, String remedy) {}

    /**
     * Returns why a process cannot create files in a directory; null if it can.
     *
     * @param pid the process's pid on this host
     * @param directory an absolute path, as the process sees it
     * @throws IOException if the agent cannot see the directory
     */
    public static @Nullable Denial checkWriteAccess(int pid, Path directory) throws IOException {
        List<String> status = Files.readAllLines(Path.of("/proc/" + pid + "/status"));
        long user = ids(status, "Uid:").get(1);
        if (user == 0) {
            return null;
        }
        Path root = Path.of("/proc/" + pid + "/root");
        // A sandbox with PrivateUsers hides the process's root.
        Path resolved = Files.isDirectory(root) ? Path.of(root.toString() + directory) : directory;
        long owner = attribute(resolved, "unix:uid");
        long group = attribute(resolved, "unix:gid");
        int mode = (int) attribute(resolved, "unix:mode");
        int permissions = owner == user
                ? mode >> 6
                : ids(status, "Gid:").get(1) == group || ids(status, "Groups:").contains(group) ? mode >> 3 : mode;
        return (permissions & WRITE_AND_EXECUTE) == WRITE_AND_EXECUTE
                ? null
                : new Denial(
                        "it belongs to user " + owner + " with mode " + Integer.toOctalString(mode & 0777)
                                + ", and the server runs as user " + user,
                        (owner == user ? "chmod u+rwx " : "chown " + user + " ") + directory);
    }

    private static long attribute(Path file, String name) throws IOException {
        return Long.parseLong(String.valueOf(Files.getAttribute(file, name)));
    }

    private static List<Long> ids(List<String> status, String name) {
        return status.stream()
                .filter(line -> line.startsWith(name))
                .flatMap(line ->
                        Arrays.stream(line.substring(name.length()).strip().split("\\s+")))
                .filter(id -> !id.isEmpty())
                .map(Long::valueOf)
                .toList();
    }
}
