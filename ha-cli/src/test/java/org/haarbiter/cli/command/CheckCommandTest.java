package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.command.groups.StatusCommand;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ServerState;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("ci")
class CheckCommandTest {
    private static final Problem INFO = Problem.info(ProblemCode.SCHEMA_DRIFT, "An info.", "");
    private static final Problem WARNING =
            Problem.warning(ProblemCode.UNSAFE_SERVER_SETTING, "A warning\nin two lines.", "Change it.");
    private static final Problem CRITICAL = Problem.critical(ProblemCode.DISK_FULL, "It is full.", "Free space.");

    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    @BeforeEach
    void start() throws IOException {
        arbiter = SingleNodeArbiter.withOrders();
        arbiter.allMastersReachable = true;
        arbiter.addGroup("carts", 2);
        arbiter.converge();
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private HactlResult hactl(String... arguments) {
        return HactlResult.run(directory, Map.of("HA_MASTERS", arbiter.address()), "", false, arguments);
    }

    @Test
    void healthyFleetPasses() throws IOException {
        HactlResult result = hactl("check");

        assertThat(result.code()).as(result.toString()).isZero();
        assertThat(result.out())
                .containsPattern("carts +ok +db-2, db-3\norders +ok +db-2, db-3\n")
                .endsWith("No problems.\n");
        assertThat(hactl("check", "-o", "json").json().at("/severity").isNull()).isTrue();
    }

    @Test
    void exitCodeReflectsWorstSeverity() {
        arbiter.server("carts/db-2").problems = List.of(INFO);
        assertThat(hactl("check").code()).isZero();
        arbiter.server("carts/db-3").problems = List.of(WARNING);
        assertThat(hactl("check").code()).isEqualTo(8);
        arbiter.server("orders/db-1").problems = List.of(CRITICAL);
        assertThat(hactl("check").code()).isEqualTo(9);

        assertThat(hactl("check", "carts").code()).isEqualTo(8);
        assertThat(hactl("check", "missing").code()).isEqualTo(ExitCode.NOT_FOUND);
    }

    @Test
    void allProblemsAreListedWorstFirstAcrossGroups() throws IOException {
        arbiter.server("carts/db-2").problems = List.of(INFO, WARNING);
        arbiter.server("orders/db-1").problems = List.of(CRITICAL);

        assertThat(hactl("check").out()).startsWith("""
                PROBLEMS
                  critical DISK_FULL orders/db-1: It is full.
                      Free space.
                  warning UNSAFE_SERVER_SETTING carts/db-2: A warning in two lines.
                      Change it.
                  info SCHEMA_DRIFT carts/db-2: An info.

                """).contains("1 critical, 1 warning, 1 info.");
        JsonNode json = hactl("check", "-o", "json").json();
        assertThat(json.at("/severity").asText()).isEqualTo("critical");
        assertThat(json.at("/groups/0/severity").asText()).isEqualTo("warning");
        assertThat(json.at("/groups/1/problems/0"))
                .hasToString("{\"code\":\"DISK_FULL\",\"severity\":\"critical\",\"subject\":\"db-1\","
                        + "\"message\":\"It is full.\",\"remedy\":\"Free space.\",\"command\":\"\"}");
    }

    @Test
    void masterAndFleetProblemsApplyToEveryGroup() {
        arbiter.allMastersReachable = false;
        HactlResult oneGroup = hactl("check", "orders");
        assertThat(oneGroup.code()).isEqualTo(ExitCode.WARNING);
        assertThat(oneGroup.out()).contains("MASTER_UNREACHABLE m3: ").doesNotContain("carts");

        arbiter.dnsProblem = "no answer";
        hactl("pause", "--fleet", "--reason=a test");
        assertThat(hactl("check").out()).contains("MASTER_UNREACHABLE", "FAILOVER_PAUSED", "DNS_PENDING orders: ");
    }

    @Test
    void sitePauseAffectsOnlyPausedGroups() {
        arbiter.addGroup("mail", 3);
        arbiter.server("mail/db-1").site = "south";
        arbiter.converge();
        assertThat(hactl("pause", "--site", "south", "--reason=a test").code()).isZero();

        assertThat(hactl("check", "mail").code()).isEqualTo(ExitCode.CRITICAL);
        assertThat(hactl("check", "orders").out()).endsWith("No problems.\n");
    }

    @Test
    void reportsCooldown() {
        arbiter.server("orders/db-1").state = ServerState.DEAD;
        arbiter.converge();
        arbiter.server("orders/db-1").state = ServerState.RUNNING;
        arbiter.converge();

        assertThat(hactl("check", "orders").out()).contains("FAILOVER_COOLDOWN orders: ");
        hactl("clear-cooldown", "orders", "--reason=a test");
        assertThat(hactl("check", "orders").out()).endsWith("No problems.\n");
    }

    @Test
    void unreadableGroupDoesNotHideProblems() {
        arbiter.unreadableGroup = "carts";
        assertThat(hactl("check").code()).isEqualTo(ExitCode.WARNING);

        arbiter.server("carts/db-2").problems = List.of(INFO);
        arbiter.server("orders/db-1").problems = List.of(CRITICAL);
        HactlResult result = hactl("check");

        assertThat(result.code()).isEqualTo(ExitCode.CRITICAL);
        assertThat(result.out())
                .containsSubsequence("DISK_FULL orders/db-1", "CHECK_INCOMPLETE carts", "SCHEMA_DRIFT carts/db-2")
                .containsPattern("carts +warning +-\norders +critical +db-2, db-3\n");
    }

    @Test
    void reportsLocalStateWithoutLeader() {
        arbiter.isLeader = false;
        HactlResult result = hactl("check", "--timeout", "3");

        assertThat(result.code()).isEqualTo(ExitCode.NO_LEADER);
        assertThat(result.out()).contains("critical NO_LEADER", "orders").doesNotContain("CHECK_INCOMPLETE");
    }

    @Test
    void statusFoldsRepeatedProblemsAndShowsFailuresFirst() {
        for (int i = 0; i < 10; i++) {
            arbiter.addGroup("g" + i, 10 + i);
            arbiter.server("g" + i + "/db-2").problems =
                    List.of(WARNING, Problem.warning(ProblemCode.SECURE_FILE_PRIV_UNSET, "Path " + i + ".", ""));
        }
        arbiter.converge();
        arbiter.server("orders/db-3").state = ServerState.UNKNOWN;
        arbiter.server("carts/db-1").problems = List.of(CRITICAL);

        assertThat(hactl("status").out())
                .startsWith("PROBLEMS\n  critical DISK_FULL carts/db-1: ")
                .containsSubsequence(
                        "warning SERVER_STATE_UNKNOWN orders/db-3: ",
                        "warning UNSAFE_SERVER_SETTING g0/db-2, g1/db-2, g2/db-2, g3/db-2, g4/db-2 and 5 more: A warning",
                        "g4/db-2 and 5 more (the first of 10; 'hactl check' lists all): Path 0.")
                .containsOnlyOnce("UNSAFE_SERVER_SETTING");
        assertThat(hactl("check").out()).contains("g9/db-2", "Path 9.");
    }

    @Test
    void statusOmitsNoCriticalProblemAndNoFailure() {
        List<Problem> problems = new ArrayList<>(List.of(WARNING, INFO, CRITICAL.withSeverity(Severity.WARNING)));
        Stream.of(ProblemCode.values())
                .filter(code -> code.name().matches("(ES|REDIS)_.*"))
                .forEach(code -> problems.add(Problem.critical(code, "Bad.", "")));
        assertThat(problems).hasSizeGreaterThan(StatusCommand.MAX_PROBLEMS + 3);
        arbiter.server("orders/db-2").problems = problems;

        assertThat(hactl("status").out())
                .contains("critical ES_INDEX_BLOCKED", "warning DISK_FULL")
                .contains("  ... and 2 more: 1 UNSAFE_SERVER_SETTING, 1 SCHEMA_DRIFT.");
    }

    @Test
    void acknowledgedWarningIsOnlyCountedUntilItIsClearedOrCritical() {
        Problem standing = Problem.warning(ProblemCode.SERVER_NOT_SUPERVISED, "No restart.", "Change it.");
        arbiter.server("orders/db-2").problems = List.of(standing);
        arbiter.server("carts/db-2").problems = List.of(standing);

        assertThat(ack("orders").out())
                .isEqualTo("the warning SERVER_NOT_SUPERVISED is acknowledged for group 'orders'\n");
        assertThat(hactl("status").out())
                .contains("warning SERVER_NOT_SUPERVISED carts/db-2: ", "  1 acknowledged: 1 SERVER_NOT_SUPERVISED.")
                .containsPattern("orders +mysql +ok")
                .doesNotContain("orders/db-2");
        HactlResult check = hactl("check", "orders");
        assertThat(check.code()).isZero();
        assertThat(check.out())
                .contains("acknowledged SERVER_NOT_SUPERVISED orders/db-2", "Acknowledged by alice@desk: known.")
                .contains("hactl ack-warning SERVER_NOT_SUPERVISED orders --clear", "0 info, 1 acknowledged.");

        arbiter.server("orders/db-2").problems = List.of(standing.withSeverity(Severity.CRITICAL));
        assertThat(hactl("check", "orders").code()).isEqualTo(ExitCode.CRITICAL);
        arbiter.server("orders/db-2").problems = List.of(standing);
        assertThat(ack("orders", "--clear").code()).isZero();
        assertThat(hactl("check", "orders").code()).isEqualTo(ExitCode.WARNING);

        assertThat(ack("--fleet").code()).isZero();
        assertThat(hactl("check").code()).isZero();
        assertThat(ack("orders", "--clear").err()).contains("is not acknowledged for group 'orders'");
    }

    @Test
    void acknowledgementRejectsBadInput() {
        assertThat(ack().code()).isEqualTo(ExitCode.USAGE);
        assertThat(ack("orders", "--fleet").code()).isEqualTo(ExitCode.USAGE);
        assertThat(ack("missing").err()).contains("no group 'missing'");
        assertThat(hactl("ack-warning", "NOPE", "orders", "--reason=x").err()).contains("no problem code 'NOPE'");
    }

    @Test
    void codeThatCouldHideALaterProblemCannotBeAcknowledged() {
        for (String code : List.of(
                "SERVER_DOWN",
                "UNSAFE_SERVER_SETTING",
                "AGENT_COMMAND_FAILED",
                "DNS_PENDING",
                "BACKUP_FAILED",
                "TLS_CERTIFICATE_EXPIRING")) {
            assertThat(hactl("ack-warning", code, "--fleet", "--reason=x").err())
                    .contains(code + " cannot be acknowledged", "SOURCE_NOT_VERIFIED");
        }
    }

    private HactlResult ack(String... scope) {
        return hactl(
                Stream.concat(Stream.of("ack-warning", "SERVER_NOT_SUPERVISED", "--reason=known"), Stream.of(scope))
                        .toArray(String[]::new));
    }
}
