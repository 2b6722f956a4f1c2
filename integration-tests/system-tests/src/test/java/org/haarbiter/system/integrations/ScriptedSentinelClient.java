package org.haarbiter.system.integrations;

import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.TestAccount;

/** A non-Java application: a script in {@code src/test/clients} that sets one key for each input line. */
final class ScriptedSentinelClient implements SentinelClient {
    private static final long EXIT_TIMEOUT_SECONDS = 5;

    private final Process process;
    private final BufferedWriter keys;
    private final BufferedReader responses;

    private ScriptedSentinelClient(Process process) {
        this.process = process;
        this.keys = new BufferedWriter(new OutputStreamWriter(process.getOutputStream(), StandardCharsets.UTF_8));
        this.responses = new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    }

    /** Uses ioredis on Node.js. */
    static SentinelClient ioredis(List<HostPort> sentinels, String group) throws IOException {
        return start(ServerBinaries.onPath("node"), "ioredis.cjs", sentinels, group);
    }

    /** Uses redis-py on Debian's Python. */
    static SentinelClient redisPy(List<HostPort> sentinels, String group) throws IOException {
        return start(Path.of("/usr/bin/python3"), "redis_py.py", sentinels, group);
    }

    private static SentinelClient start(Path interpreter, String script, List<HostPort> sentinels, String group)
            throws IOException {
        List<String> command = new ArrayList<>(List.of(
                interpreter.toString(),
                Checkout.root()
                        .resolve("integration-tests/system-tests/src/test/clients")
                        .resolve(script)
                        .toString(),
                group,
                TestAccount.APPLICATION.user(),
                TestAccount.APPLICATION.password(),
                Long.toString(TIMEOUT.toMillis())));
        sentinels.forEach(sentinel -> command.add(sentinel.toString()));
        ProcessBuilder builder = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
        builder.environment().put("NODE_PATH", ServerBinaries.clientModules().toString());
        return new ScriptedSentinelClient(builder.start());
    }

    @Override
    public void write(String key) throws IOException {
        keys.write(key);
        keys.newLine();
        keys.flush();
        String response = responses.readLine();
        if (!"ok".equals(response)) {
            throw new IOException(response == null ? "the script has exited" : response);
        }
    }

    /** Stops the script. An in-flight write fails. */
    @Override
    public void close() throws IOException {
        process.destroyForcibly();
        try {
            if (!process.waitFor(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                throw new IOException("the script, process " + process.pid() + ", did not exit");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for the script to exit", e);
        }
    }
}
