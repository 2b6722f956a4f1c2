package org.haarbiter.agent.join;

import java.io.IOException;
import java.io.InputStream;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.model.text.ErrorText;

/**
 * Lets the unprivileged agent stop, start and configure its own server. systemd runs one root process for each
 * connection to a socket that only the server's user can open. A request is a verb, its input lines, and an end marker;
 * it names no unit and no file.
 */
final class RootHelper {
    private static final int MAX_BYTES = 64 * 1024;
    private static final String OK = "ok";

    /** Without it, a truncated request could remove the settings that fence the server. */
    private static final String END = "\n\0";

    private RootHelper() {}

    /** The agent's side: sends a request and waits for its completion. Only {@code configure} reads the input. */
    static void request(Path socket, String verb, InputStream input) throws IOException, JoinException {
        String request = verb + "\n" + (verb.equals("configure") ? read(input) : "") + END;
        String response;
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            Channels.newOutputStream(channel).write(request.getBytes(StandardCharsets.UTF_8));
            channel.shutdownOutput();
            response = read(Channels.newInputStream(channel)).strip();
        } catch (IOException e) {
            throw new JoinException("Cannot reach the root helper at " + socket + ": " + ErrorText.of(e), e);
        }
        // The JVM may print warnings before the response.
        if (!("\n" + response).endsWith("\n" + OK)) {
            throw new JoinException(
                    response.isEmpty() ? "The root helper failed. Run: journalctl -u 'ha-helper-*'" : response);
        }
    }

    /** Root's side: executes one request, logs it to standard error, and returns the response. */
    static String serve(String unit, ConfigInstaller installer, InputStream input) {
        try {
            String request = read(input);
            if (!request.endsWith(END)) {
                throw new JoinException("The request is incomplete.");
            }
            List<String> lines = request.lines().map(String::strip).toList();
            String verb = lines.get(0);
            switch (verb) {
                case "stop", "start" -> HostChanges.run("systemctl", verb, "--", unit);
                case "configure" ->
                    installer.install(lines.subList(1, lines.size() - 1).stream()
                            .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                            .toList());
                default -> throw new JoinException("Unknown request (must be stop, start or configure).");
            }
            System.err.println("completed: " + verb + " " + unit);
            return OK;
        } catch (IOException | JoinException e) {
            String response = "The root helper failed: " + ErrorText.of(e);
            System.err.println(response);
            return response;
        }
    }

    private static String read(InputStream input) throws IOException, JoinException {
        byte[] bytes = input.readNBytes(MAX_BYTES + 1);
        if (bytes.length > MAX_BYTES) {
            throw new JoinException("The message is longer than " + MAX_BYTES + " bytes.");
        }
        return new String(bytes, StandardCharsets.UTF_8);
    }

    static void install(AgentLayout layout, String user, HostChanges changes) throws IOException, JoinException {
        changes.write(
                AgentLayout.UNITS.resolve(layout.helperSocketUnit()),
                AgentJoin.HEADER + """
                [Unit]
                Description=HA Arbiter root helper socket (%s)

                [Socket]
                ListenStream=%s
                SocketUser=%s
                SocketMode=0600
                RemoveOnStop=yes
                Accept=yes
                MaxConnections=4
                """.formatted(layout.group(), layout.helperSocket(), user));
        changes.write(
                layout.helperServiceFile(),
                AgentJoin.HEADER + """
                [Unit]
                Description=HA Arbiter root helper (%s)
                CollectMode=inactive-or-failed

                [Service]
                EnvironmentFile=-/etc/default/ha-arbiter-agent
                ExecStart=%s
                StandardInput=socket
                StandardError=journal
                RuntimeMaxSec=1h
                NoNewPrivileges=yes
                ProtectSystem=yes
                PrivateTmp=yes
                RestrictAddressFamilies=AF_UNIX
                """.formatted(layout.group(), layout.helperCommand("serve")));
    }
}
