package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.testkit.Checkout;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Installing the master package starts a temporary master as the user who can read the real master's key. */
@Tag("packages")
class CdsArchiveIT {
    private static final Pattern ADMIN_PORT = Pattern.compile("admin: \"127.0.0.1:([0-9]+)\"");

    @Test
    void trainingMasterRejectsOtherLocalUsers(@TempDir Path workDir) throws Exception {
        Path archive = workDir.resolve("ha-master.jsa");
        Path log = workDir.resolve("log");
        Process script = new ProcessBuilder(Checkout.launcher("archive-classes.sh"), archive.toString())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        List<String> responses = new ArrayList<>();
        // The script has its own timeouts.
        while (!script.waitFor(200, TimeUnit.MILLISECONDS)) {
            String response = requestWithoutTls(script);
            if (response != null) {
                responses.add(response);
            }
        }
        assertThat(script.exitValue()).as(Files.readString(log)).isZero();
        assertThat(archive).isNotEmptyFile();
        assertThat(responses).isNotEmpty().noneMatch(response -> response.startsWith("HTTP/1.1 200"));
    }

    /** The start of the master's response, or null if it is not listening. */
    private static @Nullable String requestWithoutTls(Process script) {
        Path settings = script.descendants()
                .flatMap(process -> process.info().arguments().stream().flatMap(Arrays::stream))
                .filter(argument -> argument.endsWith("/master"))
                .map(directory -> Path.of(directory, "ha-master.yaml"))
                .findAny()
                .orElse(null);
        try {
            Matcher port = ADMIN_PORT.matcher(settings == null ? "" : Files.readString(settings));
            if (!port.find()) {
                return null;
            }
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), Integer.parseInt(port.group(1)))) {
                socket.setSoTimeout(5_000);
                socket.getOutputStream()
                        .write("GET /v1/status?local=true HTTP/1.1\r\nHost: localhost\r\n\r\n"
                                .getBytes(StandardCharsets.US_ASCII));
                return new String(socket.getInputStream().readNBytes(12), StandardCharsets.US_ASCII);
            }
        } catch (IOException e) {
            return null; // the master is starting or has exited
        }
    }
}
