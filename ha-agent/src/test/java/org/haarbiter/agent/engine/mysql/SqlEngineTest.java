package org.haarbiter.agent.engine.mysql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.mysql.client.MysqlSettingsSamples;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;
import org.haarbiter.agent.process.ServerProcess;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The checks that need no server. */
class SqlEngineTest {
    @Test
    void rejectsPromotionDuringAPlannedShutdown(@TempDir Path directory) {
        try (SqlEngine engine = new MysqlEngine(MysqlSettingsSamples.inDirectory(directory))) {
            CompletableFuture.runAsync(engine.local.shutdownLock()::lock, task -> new Thread(task).start())
                    .join();
            assertThatThrownBy(() -> engine.promote(new PromoteRequest(2, "", 0), () -> true, Duration.ofSeconds(1)))
                    .hasMessage("enabling writes: the server is being restarted, or its accounts are being changed");
        }
    }

    /**
     * The child stands in for a server whose socket file is gone. Its Python statements leave it with the sockets of
     * one stage.
     */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a TCP listener          | l = tcp()                                                | true
            a TCP client            | l = tcp(); c = serve(l); l.close()                       | true
            a Unix listener         | l = unix()                                               | true
            a local client          | l = unix(); c = serve(l); l.close()                      | true
            a disconnected client   | l = tcp(); c = serve(l); l.close(); c.shutdown(SHUT_RDWR) | false
            only a log connection   | p = socketpair()                                         | false
            """)
    void fenceKillsOnlyServerThatClientsCanReach(
            String stage, String statements, boolean killed, @TempDir Path directory) throws Exception {
        String script = """
                import os, sys
                from socket import *
                def tcp(): return create_server(('127.0.0.1', 0))
                def unix():
                    s = socket(AF_UNIX); s.bind(sys.argv[1]); s.listen(); return s
                def serve(listener):
                    if os.fork() == 0:
                        s = socket(listener.family); s.connect(listener.getsockname()); sys.stdin.read(); os._exit(0)
                    return listener.accept()[0]
                %s
                print(flush=True)
                sys.stdin.read()
                """.formatted(statements);
        for (SqlDialect dialect : SqlDialect.values()) {
            Process child = startPython(script, directory.resolve(dialect.name()));
            try (SqlEngine engine = dialect == SqlDialect.MYSQL
                    ? new MysqlEngine(MysqlSettingsSamples.inDirectory(directory))
                    : new MariadbEngine(MysqlSettingsSamples.inDirectory(directory))) {
                assertThat(child.inputReader().readLine()).isEmpty();
                try (ServerProcess server = ServerProcess.of((int) child.pid())) {
                    engine.local.monitor().attach(server);

                    Throwable failure = catchThrowable(() -> engine.fence(Duration.ofSeconds(1), GracePeriod.NONE));

                    assertThat(server.pollExit() != null)
                            .as("%s with %s is killed", dialect, stage)
                            .isEqualTo(killed);
                    if (killed) {
                        assertThat(failure).isNull();
                    } else {
                        assertThat(failure).hasMessageContaining("has no clients");
                    }
                }
            } finally {
                child.getOutputStream().close();
                child.destroyForcibly();
            }
        }
    }

    private static Process startPython(String script, Path argument) {
        try {
            return new ProcessBuilder("python3", "-c", script, argument.toString())
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start();
        } catch (IOException e) {
            return Assumptions.abort("needs python3: " + e.getMessage());
        }
    }
}
