package org.haarbiter.system.scripts;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.sim.MutantRunner;
import org.haarbiter.system.MutatedCheckout;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The chaos test passes on the product, and fails in the same episodes on mutants of the simulator's catalog. */
@Tag("chaos")
class ChaosIT {
    /** The old primary keeps a replica and its clients, so only its lease stops it. */
    private static final String SITE_PARTITION = "chaos.sh --engine redis --leader m3 --episode isolate:site@0+9";

    /** In one site, either replica acknowledges a commit, so the other may lack it. */
    private static final String ALL_ACKNOWLEDGE =
            "chaos.sh --engine mariadb --sites north,north,north --automatic-rebuilds";

    /** The only replica with all acknowledged writes exits before the primary fails. */
    private static final String EXITED_REPLICA =
            ALL_ACKNOWLEDGE + " --episode cut-members:replica2@0+7,kill:replica1@1.5+6,power-off:primary@3.5+20";

    /** The only replica that is left lacks acknowledged writes. */
    private static final String STALE_SURVIVOR =
            ALL_ACKNOWLEDGE + " --episode cut-members:replica2@0+6,power-off:replica1@1.4+12,power-off:primary@1.5+12";

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path mutatedCheckout = Path.of("");

    @BeforeEach
    void assumeRoot() {
        RootPrivileges.assumeNetworkNamespaces();
    }

    @ParameterizedTest
    @ValueSource(strings = {SITE_PARTITION + " --episode power-off:primary@0+never", EXITED_REPLICA, STALE_SURVIVOR})
    void productPasses(String command) throws Exception {
        assertThat(ScriptRunner.run(Checkout.root(), command, 0))
                .contains("001 ok", "failover ")
                .doesNotContain("healed after all");
    }

    @Test
    void loadFollowsFailoverAndOldPrimaryRecoversFromItsDisk() throws Exception {
        assertThat(ScriptRunner.run(
                        Checkout.root(),
                        "chaos.sh --engine mysql --sysbench 10 --requests 10 --batch-job --episode power-off:primary@1+hold",
                        0))
                .contains("failover ")
                .containsPattern("sysbench: [1-9]")
                .containsPattern("requests: [1-9]")
                .contains("batch job: ");
    }

    /** Only a client that keeps connecting while commits wait can use up the connections. */
    @Test
    void requestsPileUpInControl() throws Exception {
        assertThat(ScriptRunner.run(
                        Checkout.root(),
                        "chaos.sh --engine mariadb --control --requests 80 --batch-job --episode cut-members:primary@2+6",
                        0))
                .contains(", 0 lost; without the arbiter")
                .containsPattern("requests: .*Too many connections")
                .containsPattern("batch job: [1-9]");
    }

    /** Redis flushes once a second. A power loss can directly follow a flush, but hardly at all three times. */
    @Test
    void powerLossDiscardsUnsyncedWritesInControlButCrashDoesNot() throws Exception {
        String episodes =
                " --episode kill:primary@0+1 --episode power-off:primary@0+1 --episode power-off:primary@0.3+1 --episode power-off:primary@0.6+1";
        assertThat(ScriptRunner.run(Checkout.root(), "chaos.sh --engine redis --control" + episodes, 0))
                .containsPattern("001 ok .*\n.* 0 lost")
                .containsPattern("power-off.*\n.* [1-9]\\d* lost");
    }

    /** Two minutes outlast the first certificates. Each episode is checked too. */
    @Test
    void enduranceTestSamplesOneSetOfProcesses() throws Exception {
        assertThat(ScriptRunner.run(Checkout.root(), "chaos.sh --engine mariadb --endurance 2 --seed 1", 0))
                .containsPattern("(?s)001 ok .* failover .* [1-9]\\d* renewals")
                .containsPattern("heap-kb( +\\d+ \\([+-]\\d+\\)){6}\n")
                .contains("endurance not judged");
    }

    @Test
    void findsWritesLostWithExitedReplica() throws Exception {
        Map<String, byte[]> classes = new TreeMap<>(MutantRunner.classesOf(
                "a dead replica is marked out of sync while no other replica has the writes that it acknowledged"));
        // The replica's last report is a second defence, which fails only if a probe happens to see the server
        // starting.
        classes.putAll(MutantRunner.classesOf(
                "ha-master/src/main/java/org/haarbiter/master/core/rules/selection/LosslessProof.java",
                "member.status() != MembershipStatus.OUT_OF_SYNC",
                "true"));
        assertThat(runWithClasses(classes, EXITED_REPLICA)).contains("LOST: ", "FALSE_CLAIM: ");
    }

    @Test
    void findsTwoWriters() throws Exception {
        assertThat(runWithMutant("a lease never expires", SITE_PARTITION))
                .contains(
                        "TWO_WRITERS: ",
                        "repeat: scripts/chaos.sh --engine redis --sites north,north,south --leader m3 --episode isolate:site@0+9 --flush-millis 1\n");
        assertThat(mutatedCheckout.resolve("target/chaos"))
                .isDirectoryRecursivelyContaining("glob:**/001/timeline.svg")
                .isDirectoryRecursivelyContaining("glob:**/001/m3-audit.jsonl");
    }

    @Test
    void findsLostWritesAndFalseClaim() throws Exception {
        assertThat(runWithMutant("the lossless proof requires one sealed replica too few", STALE_SURVIVOR))
                .contains("LOST: ", "FALSE_CLAIM: ", "DUPLICATED: ");
    }

    private String runWithMutant(String mutant, String command) throws Exception {
        return runWithClasses(MutantRunner.classesOf(mutant), command);
    }

    private String runWithClasses(Map<String, byte[]> classes, String command) throws Exception {
        MutatedCheckout.create(mutatedCheckout, classes);
        return ScriptRunner.run(mutatedCheckout, command, 1);
    }
}
