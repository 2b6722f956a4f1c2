package org.haarbiter.agent.engine.elasticsearch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Whether a backup cluster may take over, and what it opens then. */
class BackupClusterTest {
    private static final Duration LIMIT = Duration.ofSeconds(20);

    private ClusterOnPaper primary;
    private ClusterOnPaper backup;
    private Engine engine;

    @BeforeEach
    void start() throws IOException {
        primary = new ClusterOnPaper();
        backup = new ClusterOnPaper();
        primary.documents.put("app-writes-1", 5_000);
        backup.documents.put("app-writes-1", 5_000);
        startAgent();
    }

    private void startAgent() {
        engine = new ElasticsearchEngine(new ElasticsearchSettings(
                backup.address(),
                null,
                null,
                null,
                List.of(ClusterOnPaper.ALIAS),
                "ha-checkpoint",
                5_000,
                5_000,
                10,
                false));
        await(seen -> seen.state() == ServerState.RUNNING);
    }

    @AfterEach
    void end() {
        engine.close();
        backup.close();
        primary.close();
    }

    @Test
    void itIsComparedAgainAfterARestartOfAllItsNodes() throws EngineException {
        follow();
        await(seen -> seen.priority() > 0);

        backup.incarnation = "second";
        await(seen -> seen.instance().endsWith("second"));
        follow();
        assertThat(await(seen -> seen.priority() == 0).problems())
                .anyMatch(problem -> problem.code() == ProblemCode.ES_DATA_NOT_VERIFIED
                        && problem.message().contains(primary.address().toString()));
    }

    @Test
    void anIndexThatLosesAcknowledgedWritesInACrashSpeaksAgainstIt() {
        backup.durability.put("app-writes-1", "async");
        backup.durability.put("ha-checkpoint", "request");
        assertThat(await(seen -> !seen.fitness().obstacles().isEmpty())
                        .fitness()
                        .obstacles())
                .singleElement()
                .returns(ProblemCode.UNSAFE_SERVER_SETTING, Problem::code)
                .asString()
                .contains(
                        "app-writes-1 is async",
                        "PUT app-writes-1/_settings {\"index.translog.durability\":\"request\"}");

        backup.durability.put("app-writes-1", "request");
        await(seen -> seen.fitness().obstacles().isEmpty());
    }

    @Test
    void theNewestIndexTakesTheWrites() throws EngineException {
        backup.documents.put("app-writes-000002", 0);
        // It opens what it has seen.
        await(Observation::told);
        engine.promote(new Promotion(1, "", 0), () -> true, LIMIT);
        assertThat(backup.aliasChanges)
                .singleElement()
                .asString()
                .contains("\"index\":\"app-writes-000002\"")
                .doesNotContain("app-writes-1");
    }

    @Test
    void anIndexThatOnlyThePrimaryHasIsMissed() throws EngineException {
        primary.documents.put("app-writes-000002", 7);
        follow();
        assertThat(await(seen -> seen.problems().toString().contains("app-writes-000002"))
                        .priority())
                .isZero();

        backup.documents.put("app-writes-000002", 7);
        await(seen -> seen.priority() > 0);
    }

    @Test
    void nothingIsChangedBeforeAdoptionAndAdoptionIsNoRestart() throws EngineException {
        backup.incarnation = "";
        backup.activePrimaries = 0;
        Observation before = await(seen -> has(seen.problems(), ProblemCode.ES_SHARDS_NOT_STARTED));
        assertThat(before.state()).isEqualTo(ServerState.RUNNING);
        assertThatThrownBy(() -> engine.promote(new Promotion(1, "", 0), () -> true, Duration.ofMillis(300)))
                .hasMessageContaining("shards have not been started");
        assertThat(backup.changes).isEmpty();

        engine.markAdopted();
        await(seen -> !backup.incarnation.isEmpty());
        assertThat(engine.observe(LIMIT).instance()).isEqualTo(before.instance());
    }

    @Test
    void closingLeavesIndicesAloneThatAreClosedAlready() throws EngineException {
        backup.documents.put("app-writes-000002", 0);
        backup.aliases.put("app-writes-000002", "{\"is_write_index\":true,\"index_routing\":\"a\"}");
        engine.drain(LIMIT);
        assertThat(backup.aliasChanges)
                .singleElement()
                .asString()
                .contains("app-writes-000002", "\"is_write_index\":false", "\"index_routing\":\"a\"")
                .doesNotContain("app-writes-1");
    }

    @Test
    void aRolloverOnThePrimaryOnlyBlocksPromotionUntilFixedEvenIfThePrimaryDies() throws EngineException {
        followUntilVerified();
        primary.fields.put("app-writes-000002", "{\"city\":{\"type\":\"keyword\"}}");
        primary.documents.put("app-writes-000002", 0);
        awaitMismatch("index app-writes-000002 is missing");

        primary.close();
        backup.fields.put("app-writes-000002", "{\"city\":{\"type\":\"text\"}}");
        backup.documents.put("app-writes-000002", 0);
        awaitMismatch("index app-writes-000002 does not map field city as keyword");

        backup.fields.put("app-writes-000002", "{\"city\":{\"type\":\"keyword\"},\"more\":{\"type\":\"long\"}}");
        assertThat(await(seen -> seen.fitness().obstacles().isEmpty() && backup.mismatch.isEmpty())
                        .priority())
                .isPositive();
    }

    @Test
    void aDifferentAliasFilterIsRememberedByTheNextAgentUntilAPromotion() throws EngineException {
        followUntilVerified();
        primary.aliases.put("app-writes-1", "{\"filter\":{\"term\":{\"tenant\":\"a\"}}}");
        await(seen -> !backup.mismatch.isEmpty());
        primary.close();
        engine.close();

        startAgent();
        assertThat(engine.observe(LIMIT).fitness().obstacles())
                .singleElement()
                .asString()
                .contains("app-writes-1 has a different filter");
        engine.promote(new Promotion(1, "", 0), () -> true, LIMIT);
        engine.settle(LIMIT);
        assertThat(backup.mismatch).isEmpty();
    }

    @Test
    void aRecreatedIndexBlocksPromotionUntilItsDocumentsAreBack() throws EngineException {
        followUntilVerified();
        backup.documents.put("app-writes-1", 0);
        backup.indexUuid = "second";
        awaitMismatch("index app-writes-1 was deleted and created again");

        backup.documents.put("app-writes-1", 5_000);
        await(seen -> seen.fitness().obstacles().isEmpty());
    }

    @Test
    void aDynamicFieldMayLandOnTheOtherSideOfARollover() throws EngineException {
        primary.documents.put("app-writes-000002", 0);
        backup.documents.put("app-writes-000002", 0);
        followUntilVerified();
        String dynamic = "{\"note\":{\"type\":\"text\",\"fields\":{\"keyword\":{\"type\":\"keyword\"}}}}";
        primary.fields.put("app-writes-1", dynamic);
        awaitMismatch("index app-writes-1 does not map field note as text");

        backup.fields.put("app-writes-000002", dynamic);
        await(seen -> seen.fitness().obstacles().isEmpty());
    }

    private void followUntilVerified() throws EngineException {
        follow();
        assertThat(await(seen -> seen.priority() > 0).fitness().obstacles()).isEmpty();
    }

    private void awaitMismatch(String difference) {
        await(seen -> has(seen.fitness().obstacles(), ProblemCode.ES_INDEX_MISMATCH)
                && seen.fitness().obstacles().toString().contains(difference));
    }

    private static boolean has(List<Problem> problems, ProblemCode code) {
        return problems.stream().anyMatch(problem -> problem.code() == code);
    }

    private void follow() throws EngineException {
        engine.follow(new Following(primary.address(), true), LIMIT);
    }

    private Observation await(Predicate<Observation> wanted) {
        long deadline = System.nanoTime() + LIMIT.toNanos();
        while (true) {
            Observation seen = engine.observe(LIMIT);
            if (wanted.test(seen)) {
                return seen;
            }
            assertThat(System.nanoTime()).as("%s", seen).isLessThan(deadline);
            LockSupport.parkNanos(10_000_000);
        }
    }
}
