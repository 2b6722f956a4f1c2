package org.haarbiter.system.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.system.SharedResources;
import org.haarbiter.system.client.SequenceChecker.Outcome;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.BankApplication;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/**
 * A connection behaves as the bare driver's would, or fails with a connection error. {@link SequenceChecker} has the
 * exact rule. The properties {@code differential.sequences} and {@code differential.seed} give the number of sequences
 * for each driver, and the first seed.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // JUnit sets the fields up.
abstract class DifferentialContract {
    private static final int DEFAULT_SEQUENCES = 300;
    private static final int SEQUENCES = Integer.getInteger("differential.sequences", DEFAULT_SEQUENCES);
    private static final long FIRST_SEED = Long.getLong("differential.seed", 1);

    /** They would log each of the many lost connections. The references keep the levels in effect. */
    private static final List<Logger> QUIET = Stream.of(
                    "com.zaxxer.hikari",
                    "org.apache.tomcat",
                    "org.apache.commons.dbcp2",
                    "org.mariadb.jdbc",
                    "org.haarbiter.client")
            .map(Logger::getLogger)
            .toList();

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("differential");

    /** Defects that the test must find. */
    enum Defect {
        RECONNECTS_SILENTLY,
        REPORTS_LOST_COMMIT_AS_DONE,
        REPORTS_LOST_COMMIT_AS_ROLLED_BACK
    }

    private final Function<ServerSpec, SqlServer> factory;
    private SqlServer server;

    DifferentialContract(Function<ServerSpec, SqlServer> factory) {
        this.factory = factory;
    }

    @BeforeAll
    void start() throws Exception {
        QUIET.forEach(logger -> logger.setLevel(Level.OFF));
        server = RESOURCES.add(
                factory.apply(ServerSpec.of("db", new HostPort("127.0.1.98", 23306), 1, RESOURCES.workDir())
                        .withSettings(List.of("sync_binlog=0", "innodb_flush_log_at_trx_commit=0"))));
        server.start();
        server.awaitReady(Duration.ofSeconds(90));
        server.enableWritesManually();
        BankApplication.createTables(server, 0);
        server.executeAsRoot(JdbcStep.SCHEMA.toArray(String[]::new));
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void behavesAsTheBareDriverOrFails(String driver) throws Exception {
        try (SequenceChecker checker = new SequenceChecker(server, driver, UnaryOperator.identity())) {
            for (long seed = FIRST_SEED; seed < FIRST_SEED + SEQUENCES; seed++) {
                String difference;
                try {
                    difference = checker.check(seed);
                } catch (Exception e) {
                    throw new AssertionError(report(driver, seed, e.toString(), checker), e);
                }
                if (difference != null) {
                    throw new AssertionError(report(driver, seed, difference, checker));
                }
            }
            System.out.printf(
                    "%d sequences from seed %d with the driver %s: %s%n",
                    SEQUENCES, FIRST_SEED, driver, checker.outcomes());
            if (SEQUENCES >= DEFAULT_SEQUENCES) {
                assertThat(checker.outcomes()).containsOnlyKeys(Outcome.values());
            }
        }
    }

    @ParameterizedTest
    @EnumSource
    void findsADefect(Defect defect) throws Exception {
        try (SequenceChecker checker = new SequenceChecker(server, "mariadb", source -> withDefect(source, defect))) {
            String difference = null;
            for (long seed = 1; difference == null && seed <= DEFAULT_SEQUENCES; seed++) {
                difference = checker.check(seed);
            }
            assertThat(difference).contains("but with the bare driver");
            System.out.println(defect + " is found: " + difference);
        }
    }

    private String report(String driver, long seed, String difference, SequenceChecker checker) {
        return """
                Seed %d with the driver %s: %s
                %s
                To reproduce it: mvn -pl integration-tests/system-tests -am -DskipITs=false -Dit.test='%s#behaves*' \
                -Ddifferential.seed=%d -Ddifferential.sequences=1 -Dtest=None -Dsurefire.failIfNoSpecifiedTests=false \
                -Dfailsafe.failIfNoSpecifiedTests=false verify""".formatted(
                        seed, driver, difference, checker.trace(), getClass().getSimpleName(), seed);
    }

    private static DataSource withDefect(DataSource source, Defect defect) {
        return new DelegatingDataSource(source) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection[] current = {source.getConnection()};
                return (Connection) Proxy.newProxyInstance(
                        getClass().getClassLoader(), new Class<?>[] {Connection.class}, (proxy, method, arguments) -> {
                            if (defect == Defect.RECONNECTS_SILENTLY
                                    && method.getName().equals("createStatement")
                                    && !current[0].isValid(0)) {
                                SequenceChecker.giveBack(current[0]);
                                current[0] = source.getConnection();
                            }
                            try {
                                return method.invoke(current[0], arguments);
                            } catch (InvocationTargetException e) {
                                boolean lostCommit = method.getName().equals("commit")
                                        && e.getCause() instanceof SQLException error
                                        && String.valueOf(error.getSQLState()).startsWith("08");
                                if (!lostCommit || defect == Defect.RECONNECTS_SILENTLY) {
                                    throw e.getCause();
                                }
                                if (defect == Defect.REPORTS_LOST_COMMIT_AS_ROLLED_BACK) {
                                    throw new SQLTransactionRollbackException("a guess", "40001", e);
                                }
                                return null;
                            }
                        });
            }
        };
    }
}
