package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;
import org.haarbiter.testkit.DataClient;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;

/**
 * A fault, told as data. Whatever the fault is, the clients' histories must be faultless, and the group must be healthy afterwards.
 *
 * @param name the scenario's name, as commands write it
 * @param runByDefault true if the scenario runs when no scenario is selected by name
 * @param engines the engines to which the scenario applies
 * @param hidesReplica true if a replica that acknowledged writes may be out of reach while another is promoted. Then a write that
 *     only this replica had may be lost, unless the group is lossless
 * @param seconds how long the fault lasts; 0 if it is over as soon as it is done
 * @param setup prepares the test cluster for the fault
 * @param expectation what the arbiter must do about the fault
 * @param description a human-readable description
 */
public record FaultScenario(
        String name,
        boolean runByDefault,
        Set<Engine> engines,
        boolean hidesReplica,
        int seconds,
        Setup setup,
        Expectation expectation,
        String description) {

    /** The engines whose members are single servers. */
    public static final Set<Engine> SINGLE_SERVER_ENGINES =
            Set.copyOf(EnumSet.complementOf(EnumSet.of(Engine.ELASTICSEARCH)));

    /** Copies the engines. */
    public FaultScenario {
        engines = Set.copyOf(engines);
    }

    /** A scenario for all engines whose members are single servers. There are no scenarios for clusters yet. */
    static FaultScenario of(String name, int seconds, Setup setup, Expectation expectation, String description) {
        return new FaultScenario(name, true, SINGLE_SERVER_ENGINES, false, seconds, setup, expectation, description);
    }

    /** A scenario that needs no preparation. */
    static FaultScenario of(
            String name, int seconds, Injection injection, Expectation expectation, String description) {
        return of(name, seconds, (cluster, random) -> new Fixture(injection, () -> {}), expectation, description);
    }

    /** A copy of this scenario that runs only when it is selected by name. */
    FaultScenario optIn() {
        return new FaultScenario(name, false, engines, hidesReplica, seconds, setup, expectation, description);
    }

    /** A copy of this scenario for the given engines only. */
    FaultScenario onlyFor(Set<Engine> supported) {
        return new FaultScenario(name, runByDefault, supported, hidesReplica, seconds, setup, expectation, description);
    }

    /** A copy of this scenario that may hide a replica; see {@link #hidesReplica}. */
    FaultScenario hidingReplica() {
        return new FaultScenario(name, runByDefault, engines, true, seconds, setup, expectation, description);
    }

    /** The expected effect on the group's epoch. */
    enum Expected {
        /** A new epoch: another primary, or the same one again after it was lost. */
        SWITCH,
        /** No new epoch. */
        NO_SWITCH,
        /**
         * No new epoch as long as the fault lasts. An agent that comes back after its lease fences its server until a leader confirms it.
         * The agent ends a server that can't be fenced in time, as may happen on a busy machine.
         */
        NO_SWITCH_DURING_FAULT,
        /** Either outcome is allowed: it depends on chance, or on the machine's figures. */
        EITHER
    }

    /** Injects the fault, and returns the action that ends it. */
    interface Injection {
        Undo inject(FaultContext context) throws IOException, DataClient.Failure;
    }

    /** Ends a fault, or takes a preparation back. */
    interface Undo {
        void undo() throws IOException;
    }

    /** Prepares a healthy test cluster for the fault, before clients start. It is healthy again afterwards. */
    interface Setup {
        Fixture prepare(TestCluster cluster, Random random) throws IOException;
    }

    /**
     * A test cluster that is ready.
     *
     * @param injection the fault
     * @param teardown takes the preparation back, when there are no clients any more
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
