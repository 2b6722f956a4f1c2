package org.haarbiter.trial;

import java.io.IOException;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;
import org.haarbiter.lab.DataClient;
import org.haarbiter.trial.ArenaPlan.Engine;

/**
 * A fault, told as data. Whatever the fault is, the clients' histories must be faultless, and the group must be whole afterwards.
 *
 * @param name the story's name, as commands write it
 * @param usual true if the story is played when no story is asked for by name
 * @param engines the engines to which the story applies
 * @param hidesReplica true if a replica that acknowledged writes may be out of reach while another is promoted. Then a write that
 *     only this replica had may be lost, unless the group is lossless
 * @param seconds how long the fault lasts; 0 if it is over as soon as it is done
 * @param preparation prepares the arena for the fault
 * @param expectation what the arbiter must do about the fault
 * @param tells a description of the story for people
 */
record Story(
        String name,
        boolean usual,
        Set<Engine> engines,
        boolean hidesReplica,
        int seconds,
        Preparation preparation,
        Expectation expectation,
        String tells) {

    /** The engines whose members are single servers. */
    static final Set<Engine> SERVERS = Set.copyOf(EnumSet.complementOf(EnumSet.of(Engine.ELASTICSEARCH)));

    /** Copies the engines. */
    Story {
        engines = Set.copyOf(engines);
    }

    /** A story for all engines whose members are single servers. There are no stories for clusters yet. */
    static Story of(String name, int seconds, Preparation preparation, Expectation expectation, String tells) {
        return new Story(name, true, SERVERS, false, seconds, preparation, expectation, tells);
    }

    /** A story that needs no preparation. */
    static Story of(String name, int seconds, Blow blow, Expectation expectation, String tells) {
        return of(name, seconds, (arena, random) -> new Stage(blow, () -> {}), expectation, tells);
    }

    /** A copy of this story that is played only when it is asked for by name. */
    Story onlyByName() {
        return new Story(name, false, engines, hidesReplica, seconds, preparation, expectation, tells);
    }

    /** A copy of this story for the given engines only. */
    Story only(Set<Engine> some) {
        return new Story(name, usual, some, hidesReplica, seconds, preparation, expectation, tells);
    }

    /** A copy of this story that may hide a replica; see {@link #hidesReplica}. */
    Story hidingReplica() {
        return new Story(name, usual, engines, true, seconds, preparation, expectation, tells);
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
        NO_SWITCH_MEANWHILE,
        /** Either outcome is allowed: it depends on chance, or on the machine's figures. */
        EITHER
    }

    /** Strikes the fault, and returns the action that ends it. */
    interface Blow {
        Undo strike(Scene scene) throws IOException, DataClient.Failure;
    }

    /** Ends a fault, or takes a preparation back. */
    interface Undo {
        void undo() throws IOException;
    }

    /** Makes a whole arena ready for the blow, before there are clients. The arena is whole again afterwards. */
    interface Preparation {
        Stage ready(Arena arena, Random random) throws IOException;
    }

    /**
     * An arena that is ready.
     *
     * @param blow the fault
     * @param clear takes the preparation back, when there are no clients any more
     */
    record Stage(Blow blow, Undo clear) {}

    /** Derives the expected outcome from the scene before the fault. */
    interface Expectation {
        Expected of(Scene scene);
    }

    @Override
    public String toString() {
        return name;
    }
}
