package org.haarbiter.system.client;

import java.sql.Connection;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/**
 * What an application does in one run of the differential test, and when its primary is replaced.
 *
 * @param loans the events of each connection that the application borrows, one after another
 */
record JdbcSequence(TestPool pool, boolean commitTable, boolean serverPrepared, List<List<Event>> loans) {
    sealed interface Event {}

    /** The primary is replaced between two steps. */
    record Switch(boolean planned) implements Event {}

    record Call(JdbcStep step) implements Event {}

    /**
     * The primary goes silent during a step, and is replaced. Nothing happens if the step needs fewer requests.
     *
     * @param answered the number of requests that still get a response
     * @param delivered whether the server executes the next one
     */
    record InterruptedCall(JdbcStep step, int answered, boolean delivered) implements Event {}

    /** Has at most one {@link InterruptedCall}, so that at most one outcome is unknown. */
    static JdbcSequence generate(long seed, Class<? extends Connection> driverType) {
        SplittableRandom random = new SplittableRandom(seed);
        List<List<Event>> loans = new ArrayList<>();
        boolean interrupted = false;
        int number = 0;
        for (int remaining = random.nextInt(1, 4); remaining > 0; remaining--) {
            // Purely random steps would rarely form a transaction.
            boolean transaction = random.nextBoolean();
            List<JdbcStep> steps = new ArrayList<>(transaction ? List.of(JdbcStep.BEGIN) : List.of());
            // Many other steps leave the client no proof of what has become of a commit.
            boolean onlyWrites = transaction && random.nextInt(3) == 0;
            for (int count = random.nextInt(2, 12); count > 0; count--) {
                steps.add(onlyWrites ? JdbcStep.write(random, ++number) : JdbcStep.any(random, ++number));
                if (transaction && (count == 1 || random.nextInt(6) == 0)) {
                    steps.addAll(List.of(JdbcStep.write(random, ++number), JdbcStep.COMMIT));
                }
            }
            List<Event> events = new ArrayList<>();
            for (JdbcStep direct : steps) {
                JdbcStep step = random.nextInt(8) == 0 ? direct.indirectly(random, driverType) : direct;
                int odds = direct.equals(JdbcStep.COMMIT) ? 6 : 100;
                if (random.nextInt(odds) == 0) {
                    events.add(new Switch(random.nextBoolean()));
                }
                if (!interrupted && step.atomic() && random.nextInt(odds / 2) == 0) {
                    interrupted = true;
                    events.add(new InterruptedCall(step, random.nextInt(3), random.nextInt(3) > 0));
                } else {
                    events.add(new Call(step));
                }
            }
            if (random.nextInt(8) == 0) {
                events.add(new Switch(random.nextBoolean()));
            }
            loans.add(events);
        }
        TestPool pool = JdbcStep.pick(random, List.of(TestPool.NONE, TestPool.HIKARI, TestPool.TOMCAT, TestPool.DBCP2));
        return new JdbcSequence(pool, pool != TestPool.NONE && random.nextInt(3) > 0, random.nextBoolean(), loans);
    }
}
