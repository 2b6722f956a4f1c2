package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Objects;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.OutageView;
import org.haarbiter.admin.SwitchView;
import org.haarbiter.lab.DataClient;
import org.haarbiter.lab.Privileges;
import org.haarbiter.settings.Timing;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A real primary is struck under load: one open primary afterwards, no acknowledged write lost, never two servers that
 * acknowledge at once, DNS at the new primary, the switch on record. Needs root for the hosts that are cut off. MariaDB is killed in
 * {@link IntegrationsIT}.
 */
@Tag("servers")
class FailoverIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);

    /** The profile that masters and agents use unless their settings name another. */
    private static final String DEFAULT_PROFILE = "normal";

    private static final int WRITES_PER_SECOND = 200;

    @Test
    @Tag("gate")
    void mysqlSwitchesOverAndFailsOverWithTheDefaultProfile() throws IOException, SQLException {
        Path work = workDirectory();
        try (Arena arena =
                Arena.open(ArenaPlan.of(ArenaPlan.Engine.MYSQL, work, false).withProfile(DEFAULT_PROFILE))) {
            FailoverTrial.Result switchover = replacePrimary(arena, Fault.SWITCHOVER, arena.writes(), 1);
            assertThat(recorded(arena, switchover).kind()).isEqualTo("switchover");
            verifyLosslessFailover(arena, replacePrimary(arena, Fault.KILL, arena.writes(), FailoverTrial.NUMBERS));
        }
        Arena.deleteWorkDirectory(work);
    }

    @Test
    @Tag("gate")
    void aPartitionedMariadbPrimaryIsReplaced() throws IOException, SQLException {
        theStruckPrimaryIsReplacedAndNothingIsLost(ArenaPlan.Engine.MARIADB, Fault.PARTITION);
    }

    /** Redis replicates asynchronously, so only a client that waits for a replica is safe from loss. */
    @Test
    @Tag("gate")
    void aKilledRedisPrimaryIsReplacedWithTheDefaultProfile() throws IOException, SQLException {
        Path work = workDirectory();
        try (Arena arena = Arena.open(
                ArenaPlan.of(ArenaPlan.Engine.REDIS, work, false).withMembers(3).withProfile(DEFAULT_PROFILE))) {
            FailoverTrial.Result result = replacePrimary(arena, Fault.KILL, DataClient.redisWaitingFor(1, 200), 1);
            assertThat(recorded(arena, result).kind()).isEqualTo("failover");
        }
        Arena.deleteWorkDirectory(work);
    }

    @Test
    @Tag("gate")
    void aKilledElasticsearchClusterIsReplaced() throws IOException, SQLException {
        Path work = workDirectory();
        try (Arena arena = Arena.open(
                ArenaPlan.of(ArenaPlan.Engine.ELASTICSEARCH, work, false).withNodes(1))) {
            SwitchView made = recorded(arena, replacePrimary(arena, Fault.KILL, arena.writes(), 1));
            assertThat(made.kind()).isEqualTo("failover");
            assertThat(made.safety().proof()).contains("lossless");
        }
        Arena.deleteWorkDirectory(work);
    }

    @ParameterizedTest
    @CsvSource({"MYSQL,HANG", "MYSQL,PARTITION", "MARIADB,HANG"})
    void theStruckPrimaryIsReplacedAndNothingIsLost(ArenaPlan.Engine engine, Fault fault)
            throws IOException, SQLException {
        boolean separateHosts = fault == Fault.PARTITION;
        if (separateHosts) {
            Privileges.assumeNetworkNamespaces();
        }
        Path work = workDirectory();
        try (Arena arena = Arena.open(ArenaPlan.of(engine, work, separateHosts).withProfile(ArenaPlan.PATIENT))) {
            verifyLosslessFailover(arena, replacePrimary(arena, fault, arena.writes(), 1));
        }
        Arena.deleteWorkDirectory(work);
    }

    private static Path workDirectory() throws IOException {
        Path work = Arena.newWorkDirectory("ha-arbiter-it-");
        System.out.println("evidence is kept in " + work + " if this fails");
        return work;
    }

    /** Injects the fault while a client writes through the DNS name, and checks what holds for every engine. */
    private static FailoverTrial.Result replacePrimary(Arena arena, Fault fault, DataClient client, long firstId)
            throws IOException {
        int rate = arena.plan().engine() == ArenaPlan.Engine.ELASTICSEARCH ? WRITES_PER_SECOND / 2 : WRITES_PER_SECOND;
        FailoverTrial.Result result = FailoverTrial.run(
                arena,
                new ArbiterKeeper(arena),
                new FailoverTrial.Plan(fault, FailoverTrial.Client.DNS, client, rate, firstId, Duration.ZERO));
        System.out.println(result);
        assertThat(result.outageMillis())
                .as("the outage, which is infinite if the primary was replaced before the fault")
                .isFinite();
        assertThat(result.lost()).as("acknowledged writes lost").isZero();
        assertThat(result.twoWritersMillis()).as("time with two writers").isZero();
        assertThat(result.to()).isNotEqualTo(result.from());
        assertThat(recorded(arena, result).outcome()).isEqualTo("completed");
        verifyOutage(recorded(arena, result), fault);
        assertThat(arena.dns().lookUp(arena.writeName()))
                .as("address of %s", arena.writeName())
                .hasValue(arena.database(result.to()).address().host());
        theOldPrimaryTakesNoWrites(arena, result.from());
        return result;
    }

    /** A slower machine only makes an outage longer, so each bound here is a lower one. */
    private static void verifyOutage(SwitchView made, Fault fault) {
        OutageView outage = Objects.requireNonNull(made.times().outage(), "the switch has no outage");
        System.out.println(outage);
        assertThat(outage.failoverMillis()).isPositive();
        if (fault == Fault.SWITCHOVER) {
            assertThat(outage.detectionMillis()).isNull();
            assertThat(outage.totalMillis()).isEqualTo(outage.failoverMillis());
            return;
        }
        long detectionMillis = Objects.requireNonNull(outage.detectionMillis());
        assertThat(outage.totalMillis()).isEqualTo(detectionMillis + Objects.requireNonNull(outage.failoverMillis()));
        Timing timing = Timing.Profile.NORMAL.timing();
        if (fault == Fault.HANG) {
            assertThat(detectionMillis).as("detection of a hang").isGreaterThanOrEqualTo(timing.hungMillis());
        } else if (fault == Fault.PARTITION) {
            assertThat(detectionMillis).as("detection of a partition").isGreaterThanOrEqualTo(timing.silenceMillis());
        }
    }

    private static SwitchView recorded(Arena arena, FailoverTrial.Result result) {
        return arena.api().switches(Arena.GROUP).stream()
                .filter(one -> one.from().equals(result.from()) && one.to().equals(result.to()))
                .findFirst()
                .orElseThrow();
    }

    private static void verifyLosslessFailover(Arena arena, FailoverTrial.Result result) throws IOException {
        SwitchView made = recorded(arena, result);
        assertThat(made.kind()).isEqualTo("failover");
        assertThat(made.safety().proof()).contains("lossless");
        assertThat(made.safety().upTo()).isNotEmpty();
        assertThat(made.times().phasesMillis())
                .containsKeys("start_committed", "sealed", "choice_committed", "promoted", "names");
        arena.awaitAudited("m1", LIMIT, "switch-started", "candidate-chosen", "switch-completed", "names-published");
    }

    /** Killed, or fenced: whatever the leader hears of it from now on, it isn't writable. */
    private static void theOldPrimaryTakesNoWrites(Arena arena, String old) {
        GroupView group = arena.api()
                .await(
                        Arena.GROUP,
                        "shows the old primary closed",
                        LIMIT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(old)
                                        && !m.writes().writable()
                                        && !m.role().equals("primary")
                                        && m.writes().openEpoch() == 0));
        assertThat(group.members().stream().filter(m -> m.writes().openEpoch() == group.epoch()))
                .hasSize(1);
    }
}
