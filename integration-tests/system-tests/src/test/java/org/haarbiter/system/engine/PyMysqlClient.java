package org.haarbiter.system.engine;

import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.TestAccount;

/**
 * Runs {@code src/test/clients/py_mysql.py}, an application that keeps one PyMySQL connection until it is lost. Not
 * thread-safe.
 */
final class PyMysqlClient implements AutoCloseable {
    private final Process process;
    private final BufferedWriter requests;
    private final BufferedReader responses;

    PyMysqlClient() throws IOException {
        process = new ProcessBuilder(
                        "/usr/bin/python3",
                        "src/test/clients/py_mysql.py",
                        TestAccount.APPLICATION.user(),
                        TestAccount.APPLICATION.password())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        requests = process.outputWriter(StandardCharsets.UTF_8);
        responses = process.inputReader(StandardCharsets.UTF_8);
    }

    /**
     * Inserts a row.
     *
     * @param address where the client connects if it has no connection
     * @return 0 if the row was written, the server's error code if it was rejected, or -1 if the connection was lost
     */
    int write(HostPort address, long id) throws IOException {
        requests.write(address.host() + " " + address.port() + " " + id + "\n");
        requests.flush();
        String response = responses.readLine();
        if (response == null) {
            throw new IOException(
                    "py_mysql.py has exited. If PyMySQL is missing, run scripts/install-servers.sh clients");
        }
        return Integer.parseInt(response);
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }
}
