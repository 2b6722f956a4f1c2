package org.haarbiter.system.client;

import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.TestAccount;

/** Runs an application of {@code src/test/clients} that keeps one connection until it is lost. Not thread-safe. */
public final class ScriptedSqlClient implements AutoCloseable {
    private final Process process;
    private final BufferedWriter requests;
    private final BufferedReader responses;

    /** Starts PyMySQL with its defaults. */
    public ScriptedSqlClient() throws IOException {
        this("/usr/bin/python3", "py_mysql.py", 0);
    }

    /** Starts a script with this timeout for connections and statements; 0 for the default. */
    ScriptedSqlClient(String interpreter, String script, int timeoutSeconds) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(
                interpreter,
                "src/test/clients/" + script,
                TestAccount.APPLICATION.user(),
                TestAccount.APPLICATION.password(),
                String.valueOf(timeoutSeconds));
        builder.environment().put("NODE_PATH", ServerBinaries.clientModules().toString());
        process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        requests = process.outputWriter(StandardCharsets.UTF_8);
        responses = process.inputReader(StandardCharsets.UTF_8);
    }

    /**
     * Inserts a row.
     *
     * @param address where the client connects if it has no connection
     * @return 0 if the row was written, the server's error code if it was rejected, or -1 if the connection was lost
     */
    public int write(HostPort address, long id) throws IOException {
        requests.write(address.host() + " " + address.port() + " " + id + "\n");
        requests.flush();
        String response = responses.readLine();
        if (response == null) {
            throw new IOException(
                    "the script has exited. If its library is missing, run scripts/install-servers.sh clients");
        }
        return Integer.parseInt(response);
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }
}
