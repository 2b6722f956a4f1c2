package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.workload.DataClient;

/**
 * A declarative fault scenario. In every scenario, the client histories must show no violations and the group must
 * recover.
 *
 * @param name the name used on the command line
 * @param runByDefault true if the scenario runs when no scenario is selected by name
 * @param engines the engines to which the scenario applies
 * @param ackingReplicaMayBeLost true if a replica that acknowledged writes may be unreachable while another is
 *     promoted. Writes that only this replica received may then be lost, unless the group is lossless
 * @param seconds the duration of the fault; 0 if it is undone immediately after injection
 * @param setup prepares the test cluster for the fault
 * @param expectation the expected reaction of the arbiter
 * @param description a human-readable description
 */
public record FaultScenario(
        String name,
        boolean runByDefault,
        Set<Engine> engines,
        boolean ackingReplicaMayBeLost,
        int seconds,
        Setup setup,
        Expectation expectation,
        String description) {

    /** The engines whose members are single servers. */
    public static final Set<Engine> SINGLE_SERVER_ENGINES =
            Set.copyOf(EnumSet.complementOf(EnumSet.of(Engine.ELASTICSEARCH)));

    /** Makes an immutable copy of {@code engines}. */
    public FaultScenario {
        engines = Set.copyOf(engines);
    }

    /** Creates a scenario for all single-server engines. There are no scenarios for Elasticsearch yet. */
    static FaultScenario of(String name, int seconds, Setup setup, Expectation expectation, String description) {
        return new FaultScenario(name, true, SINGLE_SERVER_ENGINES, false, seconds, setup, expectation, description);
    }

    /** Creates a scenario that needs no setup. */
    static FaultScenario of(
            String name, int seconds, Injection injection, Expectation expectation, String description) {
        return of(name, seconds, (cluster, random) -> new Fixture(injection, () -> {}), expectation, description);
    }

    /** A copy of this scenario that runs only when it is selected by name. */
    FaultScenario optIn() {
        return new FaultScenario(
                name, false, engines, ackingReplicaMayBeLost, seconds, setup, expectation, description);
    }

    /** A copy of this scenario for the given engines only. */
    FaultScenario onlyFor(Set<Engine> supported) {
        return new FaultScenario(
                name, runByDefault, supported, ackingReplicaMayBeLost, seconds, setup, expectation, description);
    }

    /** A copy of this scenario with {@link #ackingReplicaMayBeLost} set. */
    FaultScenario withAckingReplicaLoss() {
        return new FaultScenario(name, runByDefault, engines, true, seconds, setup, expectation, description);
    }

    /** The expected effect on the group's epoch. */
    enum Expected {
        /** A new epoch: another member is promoted, or the failed primary is promoted again. */
        SWITCH,
        /** No new epoch. */
        NO_SWITCH,
        /**
         * No new epoch while the fault lasts. One may follow: an agent that resumes after its lease has expired fences
         * its server until a leader confirms it, and kills the server if fencing times out, which can happen on an
         * overloaded host.
         */
        NO_SWITCH_DURING_FAULT,
        /** Either outcome is allowed, because it depends on chance or on the speed of the machine. */
        EITHER
    }

    /** Injects the fault, and returns the action that ends it. */
    interface Injection {
        Undo inject(FaultContext context) throws IOException, DataClient.Failure;
    }

    /** Reverts a fault or a setup step. */
    interface Undo {
        void undo() throws IOException;
    }

    /** Prepares a healthy test cluster for the fault before the clients start. Must leave the cluster healthy. */
    interface Setup {
        Fixture prepare(TestCluster cluster, Random random) throws IOException;
    }

    /**
     * The result of a scenario's setup.
     *
     * @param injection injects the fault
     * @param teardown reverts the setup after the clients have stopped
     */
    record Fixture(Injection injection, Undo teardown) {}

    /** Derives the expected outcome from the context before the fault. */
    interface Expectation {
        Expected of(FaultContext context);
    }

    @Override
    public String toString() {
        return name;
    }
}
