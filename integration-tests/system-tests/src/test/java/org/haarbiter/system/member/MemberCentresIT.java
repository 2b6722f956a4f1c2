package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.function.Consumer;
import org.haarbiter.bench.member.MemberFleet;
import org.haarbiter.bench.member.MemberSiteLoss;
import org.haarbiter.member.load.LoadGenerator;
import org.haarbiter.member.load.Verification;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the member service in two data centres, and partitions one of them. The demo reports the recovery times. */
@Tag("member-fleet")
class MemberCentresIT {
    @Test
    void otherCentreKeepsServingAndLostCentreCatchesUp() throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        Path workDir = WorkDirectories.create("ha-arbiter-member-centres-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        Consumer<String> progress = step -> System.out.println(Instant.now() + " " + step);
        try (MemberFleet fleet =
                new MemberFleet(workDir, TestClusterSpec.Layout.SITES, MemberFleet.Stores.TWO_CENTRES, progress)) {
            fleet.warmUp();
            MemberSiteLoss.Result loss =
                    MemberSiteLoss.run(fleet, workDir.resolve("ledger").toString(), progress);
            System.out.println("MEMBER: " + loss);

            LoadGenerator.Summary north = parse(loss.load(), LoadGenerator.Summary.class);
            Verification verification = parse(loss.verification(), Verification.class);
            LoadGenerator.Summary south = parse(loss.returnedLoad(), LoadGenerator.Summary.class);
            assertThat(north.reads().failed()).as("failed reads by ID").isZero();
            assertThat(north.lookups().sources()).containsKey("cache");
            assertThat(verification.lookups().failedWhileBound())
                    .as("failed lookups of bound accounts")
                    .isZero();
            // MemberReadsIT covers reads while a group stays down.
            assertThat(loss.readsWaitedForFailover())
                    .as("all reads waited for the new primary")
                    .isFalse();
            assertThat(loss.remoteReads())
                    .as("remote reads, such as lookups that demanded the primary while it was in the south")
                    .isPositive();
            assertThat(south.acknowledged()).as("bindings in the south").isPositive();
            assertThat(south.reads().fromCache()).as("cache hits in the south").isPositive();
        }
        WorkDirectories.delete(workDir);
    }

    private static <T> T parse(CommandOutput output, Class<T> type) throws IOException {
        assertThat(output.exitCode()).as(output.combined()).isZero();
        return new ObjectMapper().readValue(output.out(), type);
    }
}
