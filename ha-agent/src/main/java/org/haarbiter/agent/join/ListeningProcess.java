package org.haarbiter.agent.join;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.process.SocketTable;
import org.haarbiter.common.join.JoinException;
import org.jspecify.annotations.Nullable;

/**
 * A process of this host and its listening sockets, as {@code /proc} shows them to root.
 *
 * @param arguments the command line, beginning with the program; Redis replaces it with a title
 * @param unixSockets the paths on which it listens
 * @param addresses the TCP addresses on which it listens
 * @param user its effective user when it was read; see {@link #requireCredentialsOf}
 * @param group its effective group at that time
 */
record ListeningProcess(
        int pid,
        List<String> arguments,
        List<Path> unixSockets,
        List<InetSocketAddress> addresses,
        String user,
        String group) {
    private static final Pattern SERVICE =
            Pattern.compile("/system\\.slice/(?:[^/\n]+\\.slice/)*([^/\n]+\\.service)$", Pattern.MULTILINE);

    /** Reads a process. Sockets of other network namespaces, such as a container's, are omitted. */
    static ListeningProcess read(int pid) throws IOException {
        Set<Integer> inodes = SocketTable.descriptors(pid).keySet();
        Path tables = Path.of("/proc/net");
        List<Path> unixSockets = SocketTable.unixListeners(tables).stream()
                .filter(listener ->
                        inodes.contains(listener.inode()) && listener.path().startsWith("/"))
                .map(listener -> Path.of(listener.path()))
                .toList();
        List<InetSocketAddress> addresses = SocketTable.tcpListeners(tables).stream()
                .filter(listener -> inodes.contains(listener.inode()))
                .map(SocketTable.TcpListener::address)
                .toList();
        PosixFileAttributes owner = Files.readAttributes(proc(pid, ""), PosixFileAttributes.class);
        return new ListeningProcess(
                pid,
                List.of(Files.readString(proc(pid, "cmdline")).split("\0", -1)),
                unixSockets,
                addresses,
                owner.owner().getName(),
                owner.group().getName());
    }

    private static Path proc(int pid, String name) {
        return Path.of("/proc", Integer.toString(pid), name);
    }

    List<Integer> ports() {
        return addresses.stream()
                .map(InetSocketAddress::getPort)
                .distinct()
                .sorted()
                .toList();
    }

    boolean listensOn(InetAddress host, int port) {
        return addresses.stream()
                .anyMatch(bound -> bound.getPort() == port
                        && (bound.getAddress().isAnyLocalAddress()
                                || bound.getAddress().equals(host)));
    }

    /** The value of {@code NAME=VALUE} on the command line; null if there is none. */
    @Nullable
    String option(String name) {
        return arguments.stream()
                .filter(argument -> argument.startsWith(name + "="))
                .map(argument -> argument.substring(name.length() + 1))
                .findFirst()
                .orElse(null);
    }

    /**
     * Throws unless the unit could have given the process its user and group. The agent gets both, and a hostile server
     * can borrow others by executing a setuid or setgid program.
     *
     * @param unitUser the unit's {@code User}; empty if the server changes its user itself
     * @param allowedGroups the unit's {@code Group}, and the groups of that user
     */
    void requireCredentialsOf(String unit, String unitUser, List<String> allowedGroups) throws JoinException {
        if (unitUser.isEmpty() ? user.equals("root") : !unitUser.equals(user)) {
            throw new JoinException(
                    this + " runs as " + user + " (must be the user that " + unit + " names with User=).");
        }
        if (!allowedGroups.contains(group)) {
            throw new JoinException(
                    this + " runs with the group " + group + " (must be one of " + allowedGroups + ").");
        }
    }

    /** Any local user can take a stopped server's name and port, and would be sent the administrator's password. */
    void requireUser(String expected) throws JoinException {
        if (!user().equals(expected)) {
            throw new JoinException(
                    this + " runs as " + user() + " (must be " + expected + ", like the server that has joined).");
        }
    }

    /** Throws unless the process is in the unit's control group, which no other user's process can enter. */
    void requireControlGroup(String unit, String controlGroup) throws IOException, JoinException {
        if (controlGroup.isEmpty()
                || Files.readAllLines(proc(pid, "cgroup")).stream()
                        .noneMatch(line -> (line.split(":", 3)[2] + "/").startsWith(controlGroup + "/"))) {
            throw new JoinException(
                    "--unit must name the server's service, but " + this + " is not part of " + unit + ".");
        }
    }

    /**
     * The service that exists to run this process. A service that merely started it, such as cron, does not count.
     *
     * @param given the value of {@code --unit}, which is checked; null to find the service
     */
    String unit(@Nullable String given) throws IOException, JoinException {
        if (given != null) {
            if (!HostChanges.unitProperty(given, "ActiveState").equals("active")) {
                throw new JoinException("--unit must name the server's service, but " + given + " is not active.");
            }
            requireControlGroup(given, HostChanges.unitProperty(given, "ControlGroup"));
            return HostChanges.unitProperty(given, "Id");
        }
        Matcher service = SERVICE.matcher(Files.readString(proc(pid, "cgroup")));
        if (service.find()
                && HostChanges.unitProperty(service.group(1), "MainPID").equals(Integer.toString(pid))) {
            return service.group(1);
        }
        throw new JoinException(this + " is not the main process of a systemd service. Name its service with --unit.");
    }

    @Override
    public String toString() {
        return arguments.get(0) + " (pid " + pid + ", ports " + ports() + ")";
    }
}
