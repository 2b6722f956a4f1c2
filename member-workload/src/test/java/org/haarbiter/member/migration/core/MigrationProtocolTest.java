package org.haarbiter.member.migration.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.LongStream;
import org.haarbiter.member.migration.core.InterleavingSearch.Outcome;
import org.haarbiter.member.migration.core.InterleavingSearch.Task;
import org.haarbiter.member.migration.core.MigrationModel.Variant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the migration through all interleavings of an operator and two instances, for two members and one account. */
class MigrationProtocolTest {
    enum Scenario {
        /** The account moves from member 1 to member 2 during the copy and the cut-over. */
        MOVE_DURING_COPY,
        /** Both members ask for the free account during the cut-over, and one retries. */
        RACE_DURING_CUT_OVER,
        /** The account moves and is freed while an instance's second write is delayed. */
        LATE_MIRROR,
        /** The account moves during a rollback and a second cut-over. */
        ROLLBACK_AND_RETURN,
        /** An instance releases the hold while the command, which it takes for dead, continues. */
        ABANDONED_HOLD,
        /** A rollback fences a request, whose reservation is cleaned up while another member binds the account. */
        FENCED_RESERVATION,
        /** A completed migration is rolled back, while an instance that never learns of it frees the account. */
        ROLLBACK_AFTER_COMPLETION
    }

    private static Outcome search(Scenario scenario, MigrationModel model) {
        Task next =
                model.advance(state -> state.phase() == MigrationPhase.COMPARE ? state.shiftReads(100) : state.next());
        Task back = model.advance(MigrationState::back);
        Task release = model.advance(state -> state.phase().isHold() ? state.releaseHold() : state.withPaused(false));
        Task bind1 = model.request(true, 1);
        Task bind2 = model.request(true, 2);
        Task unbind1 = model.request(false, 1);
        Task unbind2 = model.request(false, 2);
        Task mirror = model.mirror();
        return switch (scenario) {
            case MOVE_DURING_COPY ->
                model.search.run(
                        MigrationModel.world(MigrationPhase.COPY, true),
                        List.of(
                                List.of(model.copy(1), model.copy(2), next, next, next, next, next),
                                List.of(unbind1, mirror),
                                List.of(bind2)));
            case RACE_DURING_CUT_OVER ->
                model.search.run(
                        MigrationModel.world(MigrationPhase.SHIFT_READS, false),
                        List.of(List.of(next, next, next), List.of(bind1, unbind1), List.of(bind2, bind2)));
            case LATE_MIRROR ->
                model.search.run(
                        MigrationModel.world(MigrationPhase.SHIFT_READS, false),
                        List.of(List.of(next, next, next), List.of(bind1, mirror), List.of(unbind1, bind2, mirror)));
            case ROLLBACK_AND_RETURN ->
                model.search.run(
                        MigrationModel.world(MigrationPhase.CUT_OVER, true),
                        List.of(
                                List.of(back, back, back, next, next, next),
                                List.of(unbind1, mirror),
                                List.of(bind2, unbind2)));
            case ABANDONED_HOLD ->
                model.search.run(
                        MigrationModel.world(MigrationPhase.SHIFT_READS, true),
                        List.of(List.of(next, next, next), List.of(unbind1), List.of(release, bind2)));
            case FENCED_RESERVATION ->
                model.search.run(
                        MigrationModel.world(MigrationPhase.CUT_OVER, false),
                        List.of(
                                List.of(back, back, back, next, next, next),
                                List.of(bind1, bind2),
                                List.of(model.cleanUp())));
            case ROLLBACK_AFTER_COMPLETION ->
                model.search.run(
                        MigrationModel.world(MigrationPhase.COMPLETE, true),
                        List.of(
                                List.of(back, model.copyBack(), back, back, back, back, back),
                                List.of(model.directRequest(false, 1)),
                                List.of(model.directRequest(true, 2), bind2)));
        };
    }

    @ParameterizedTest
    @EnumSource
    void shippedProtocolIsSafe(Scenario scenario) {
        MigrationModel model = new MigrationModel(Variant.SHIPPED);

        Outcome outcome = search(scenario, model);

        assertThat(outcome.counterexample())
                .as("after %d states", outcome.states())
                .isEmpty();
        MigrationPhase goal =
                scenario == Scenario.ROLLBACK_AFTER_COMPLETION ? MigrationPhase.SHIFT_READS : MigrationPhase.CUT_OVER;
        assertThat(model.search.reached(
                        world -> MigrationModel.state(world).phase() == goal && MigrationModel.hasAccount(world, 2)))
                .as("a run in which the authority passes and the binding succeeds")
                .isTrue();
    }

    @ParameterizedTest
    @CsvSource({
        "NO_HOLD, RACE_DURING_CUT_OVER, a committed write is lost",
        "HOLD_PER_BUCKET, RACE_DURING_CUT_OVER, a committed write is lost",
        "NO_LEGACY_FENCE, RACE_DURING_CUT_OVER, a committed write is lost",
        "NO_SHARD_FENCE, ROLLBACK_AND_RETURN, a committed write is lost",
        "UNFENCED_MIRROR, LATE_MIRROR, the owner row is wrong",
        "NO_TRANSACTIONAL_LOG, LATE_MIRROR, a committed write is lost",
        "NO_VERSION_CHECK, MOVE_DURING_COPY, a committed write is lost",
        "NO_CLAIMS, MOVE_DURING_COPY, the owner row is wrong",
        "CLAIMS_WITHOUT_TERM, ROLLBACK_AND_RETURN, the owner row is wrong",
        "CLEANUP_OF_ANY_OWNER, FENCED_RESERVATION, the owner row is wrong",
        "NO_DIRECT_FENCE, ROLLBACK_AFTER_COMPLETION, a committed write is lost",
        "NO_REVERSE_RESULTS, ROLLBACK_AFTER_COMPLETION, a key has two results",
        "NO_RESULTS, RACE_DURING_CUT_OVER, a key has two results"
    })
    void unsafeVariantHasCounterexample(Variant variant, Scenario scenario, String violation) {
        assertThat(search(scenario, new MigrationModel(variant)).counterexample())
                .endsWith(violation);
    }

    @Test
    void everyStateRollsBack() {
        MigrationState from = MigrationState.INITIAL;
        while (from.phase() != MigrationPhase.COMPLETE) {
            from = from.next();
            MigrationState state = from;
            while (state.phase() != MigrationPhase.LEGACY) {
                MigrationState previous = state.back();
                assertThat(previous.phase()).isLessThan(state.phase());
                assertThat(previous.term() != state.term())
                        .isEqualTo(previous.phase().isHold() && state.phase().isHold());
                state = previous;
            }
            assertThat(state.readPercent()).isZero();
        }
    }

    @Test
    void shiftsTheRequestedShareOfPatternedIds() {
        MigrationState state = new MigrationState(4, 0, MigrationPhase.SHIFT_READS, 10, false);

        assertThat(LongStream.range(0, 10_000)
                        .map(i -> 100 * i)
                        .filter(state::shiftsReadsOf)
                        .count())
                .isBetween(900L, 1_100L);
    }

    @Test
    void progressBarEstimatesRemainingTime() {
        assertThat(new ScanProgress(7, 250_000, 1_000_000, 50_000, false).bar())
                .isEqualTo(
                        "[#######-----------------------]  25%  250,000 of 1,000,000 members, 5,000/s, about 0:02:30 left");
        assertThat(ScanProgress.start(0).bar()).endsWith("0%  0 of 0 members");
    }
}
