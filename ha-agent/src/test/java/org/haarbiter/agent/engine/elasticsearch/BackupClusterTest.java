package org.haarbiter.agent.engine.elasticsearch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.polling.Eventually;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests when a backup cluster is eligible for promotion, and which index it makes writable. */
@Tag("full-only")
class BackupClusterTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    private FakeElasticsearchCluster primary;
    private FakeElasticsearchCluster backup;
    private Engine engine;

    @BeforeEach
    void start() throws IOException {
        primary = new FakeElasticsearchCluster();
        backup = new FakeElasticsearchCluster();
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
                List.of(FakeElasticsearchCluster.ALIAS),
                "ha-checkpoint",
                5_000,
                5_000,
                false));
        await(observation -> observation.state() == ServerState.RUNNING);
    }

    @AfterEach
    void stop() {
        engine.close();
        backup.close();
        primary.close();
    }

    @Test
    void comparesAgainAfterFullClusterRestart() throws EngineException {
        follow();
        await(observation -> observation.priority() > 0);

        backup.incarnation = "second";
        await(observation -> observation.instance().endsWith("second"));
        follow();
        assertThat(await(observation -> observation.priority() == 0).problems())
                .anyMatch(problem -> problem.code() == ProblemCode.ES_DATA_NOT_VERIFIED
                        && problem.message().contains(primary.address().toString()));
    }

    @Test
    void asyncTranslogBlocksPromotion() {
        backup.durability.put("app-writes-1", "async");
        backup.durability.put("ha-checkpoint", "request");
        assertThat(await(observation -> !observation.checks().blockers().isEmpty())
                        .checks()
                        .blockers())
                .singleElement()
                .returns(ProblemCode.UNSAFE_SERVER_SETTING, Problem::code)
                .asString()
                .contains(
                        "app-writes-1 is async",
                        "PUT app-writes-1/_settings {\"index.translog.durability\":\"request\"}");

        backup.durability.put("app-writes-1", "request");
        await(observation -> observation.checks().blockers().isEmpty());
    }

    @Test
    void ismPolicyIsReportedAsUnchecked() {
        backup.managedByIsm.add("app-writes-1");
        assertThat(await(observation -> has(observation.problems(), ProblemCode.ES_INDEX_NOT_PROTECTED))
                        .problems())
                .anyMatch(problem -> problem.message().startsWith("ISM manages index app-writes-1"));
    }

    @Test
    void newestIndexBecomesWriteIndex() throws EngineException {
        backup.documents.put("app-writes-000002", 0);
        backup.documents.put("shrink-x-7a-app-writes-0", 0);
        engine.promote(new PromoteRequest(1, "", 0), () -> true, TIMEOUT);
        assertThat(backup.aliasChanges)
                .singleElement()
                .asString()
                .contains("\"index\":\"app-writes-000002\"")
                .doesNotContain("app-writes-1");
    }

    @Test
    void reportsIndexMissingOnBackup() throws EngineException {
        primary.documents.put("app-writes-000002", 7);
        follow();
        assertThat(await(observation -> observation.problems().toString().contains("app-writes-000002"))
                        .priority())
                .isZero();

        backup.documents.put("app-writes-000002", 7);
        await(observation -> observation.priority() > 0);
    }

    @Test
    void changesNothingBeforeAdoptionAndKeepsInstance() throws EngineException {
        backup.incarnation = "";
        backup.activePrimaries = 0;
        Observation before = await(observation -> has(observation.problems(), ProblemCode.ES_SHARDS_NOT_STARTED));
        assertThat(before.state()).isEqualTo(ServerState.RUNNING);
        assertThatThrownBy(() -> engine.promote(new PromoteRequest(1, "", 0), () -> true, Duration.ofMillis(300)))
                .hasMessageContaining("shards have not been started");
        assertThat(backup.changes).isEmpty();

        engine.markAdopted();
        await(observation -> !backup.incarnation.isEmpty());
        assertThat(engine.observe(TIMEOUT).instance()).isEqualTo(before.instance());
    }

    @Test
    void drainSkipsNonWriteIndices() throws EngineException {
        backup.documents.put("app-writes-000002", 0);
        backup.aliases.put("app-writes-000002", "{\"is_write_index\":true,\"index_routing\":\"a\"}");
        engine.drain(TIMEOUT);
        assertThat(backup.aliasChanges)
                .singleElement()
                .asString()
                .contains("app-writes-000002", "\"is_write_index\":false", "\"index_routing\":\"a\"")
                .doesNotContain("app-writes-1");
    }

    @Test
    void missingIndexBlocksPromotionEvenAfterPrimaryFails() throws EngineException {
        followUntilVerified();
        primary.fields.put("app-writes-000002", "{\"city\":{\"type\":\"keyword\"}}");
        primary.documents.put("app-writes-000002", 0);
        awaitMismatch("index app-writes-000002 is missing");

        primary.close();
        backup.fields.put("app-writes-000002", "{\"city\":{\"type\":\"text\"}}");
        backup.documents.put("app-writes-000002", 0);
        awaitMismatch("index app-writes-000002 does not map field city as keyword");

        backup.fields.put("app-writes-000002", "{\"city\":{\"type\":\"keyword\"},\"more\":{\"type\":\"long\"}}");
        assertThat(await(observation -> observation.checks().blockers().isEmpty() && backup.mismatch.isEmpty())
                        .priority())
                .isPositive();
    }

    @Test
    void aliasFilterMismatchSurvivesAgentRestartUntilPromotion() throws EngineException {
        followUntilVerified();
        primary.aliases.put("app-writes-1", "{\"filter\":{\"term\":{\"tenant\":\"a\"}}}");
        await(observation -> !backup.mismatch.isEmpty());
        primary.close();
        engine.close();

        startAgent();
        assertThat(engine.observe(TIMEOUT).checks().blockers())
                .singleElement()
                .asString()
                .contains("app-writes-1 has a different filter");
        engine.promote(new PromoteRequest(1, "", 0), () -> true, TIMEOUT);
        engine.finishPromotion(TIMEOUT);
        assertThat(backup.mismatch).isEmpty();
    }

    @Test
    void recreatedIndexBlocksPromotionUntilDocumentsMatch() throws EngineException {
        followUntilVerified();
        backup.documents.put("app-writes-1", 0);
        backup.indexUuid = "second";
        awaitMismatch("index app-writes-1 was deleted and created again");

        backup.documents.put("app-writes-1", 5_000);
        await(observation -> observation.checks().blockers().isEmpty());
    }

    @Test
    void acceptsDynamicFieldInAdjacentRolloverIndex() throws EngineException {
        primary.documents.put("app-writes-000002", 0);
        backup.documents.put("app-writes-000002", 0);
        followUntilVerified();
        String dynamic = "{\"note\":{\"type\":\"text\",\"fields\":{\"keyword\":{\"type\":\"keyword\"}}}}";
        primary.fields.put("app-writes-1", dynamic);
        awaitMismatch("index app-writes-1 does not map field note as text");

        backup.fields.put("app-writes-000002", dynamic);
        await(observation -> observation.checks().blockers().isEmpty());
    }

    @Test
    void drainAlsoDisablesIndexOfConcurrentRollover() throws EngineException {
        backup.onAliasChange = () -> {
            backup.aliases.put("app-writes-000002", "{\"is_write_index\":true}");
            backup.documents.put("app-writes-000002", 0);
        };

        engine.drain(TIMEOUT);

        assertThat(backup.aliasChanges).hasSize(2).last().asString().contains("app-writes-000002");
    }

    @Test
    void reindexedWriteIndexIsNotCreated() throws EngineException {
        manageFirstIndex();
        primary.aliases.put("app-writes-000002", "{\"is_write_index\":true}");
        primary.documents.put("app-writes-000002", 5_000);
        primary.documents.remove("app-writes-1");

        awaitMismatch("index app-writes-000002 is missing");
        assertThat(backup.documents).containsOnlyKeys("app-writes-1");

        backup.documents.put("app-writes-000002", 10);
        assertHeld();
    }

    @Test
    void followsRolloverOfDrainedPrimaryButReplacesNoDeletedIndex() throws EngineException {
        followUntilVerified();
        rollOver(0);

        backup.documents.remove("app-writes-000002");
        awaitMismatch("index app-writes-000002 is missing");
        assertThat(backup.documents).doesNotContainKey("app-writes-000002");
    }

    @Test
    void oldIndexIsHeldUntilLaterDocumentsAreInLaterIndex() throws EngineException {
        manageFirstIndex();
        rollOver(0);
        assertHeld();

        primary.documents.put("app-writes-000002", 900);
        backup.documents.put("app-writes-000002", 100);
        assertHeld();

        backup.documents.put("app-writes-000002", 890);
        await(observation -> isCompleted());
    }

    @Test
    void oldIndexIsHeldWhileItsPolicyIsShorterThanPrimarys() throws EngineException {
        backup.retention = "29d";
        manageFirstIndex();
        rollOver(900);
        backup.documents.put("app-writes-000002", 900);
        Eventually.await("the policies were compared twice", TIMEOUT).until(() -> backup.policyReads.get() > 2);
        assertThat(isCompleted()).isFalse();

        backup.retention = "720h";
        await(observation -> isCompleted());
    }

    @Test
    void missingIndexIsExcusedOnlyWhilePrimaryIsAboutToDeleteIt() throws EngineException {
        primary.documents.put("app-writes-0", 3_000);
        primary.managed.add("app-writes-0");
        primary.rolledOver.add("app-writes-0");
        primary.age = Duration.ofDays(29);
        follow();
        awaitMismatch("index app-writes-0 is missing");

        primary.age = Duration.ofDays(30).minusMinutes(10);
        await(observation ->
                observation.priority() > 0 && observation.checks().blockers().isEmpty());

        primary.age = Duration.ofDays(31);
        awaitMismatch("index app-writes-0 is missing");
    }

    @Test
    void reportsMissingAlias() {
        backup.documents.clear();
        await(observation -> has(observation.problems(), ProblemCode.ES_ALIAS_MISSING));
    }

    @Test
    void reportsConsumerWithoutCheckpoint() {
        await(observation -> has(observation.problems(), ProblemCode.ES_CHECKPOINT_STALE));
    }

    @Test
    void reportsUnreadableCheckpoints() {
        backup.forbidden.add("/ha-checkpoint/_search");
        await(observation -> has(observation.problems(), ProblemCode.ES_CHECKPOINT_UNREADABLE));
    }

    @Test
    void reportsIndexBlockOfFencedCluster() {
        backup.blocks = """
                {"global": {"6": {"levels": ["write"]}},
                 "indices": {"app-writes-1": {"7": {"description": "index read (api)", "levels": ["read"]}}}}
                """;
        await(observation -> has(observation.problems(), ProblemCode.ES_INDEX_BLOCKED));
    }

    @Test
    void reportsComparisonThatKeepsFailing() throws EngineException {
        followUntilVerified();
        primary.close();
        Eventually.await("30 s of failed comparisons", TIMEOUT.plusSeconds(30))
                .pollInterval(Duration.ofMillis(500))
                .until(() -> has(engine.observe(TIMEOUT).problems(), ProblemCode.ES_COMPARISON_FAILING));
    }

    private void manageFirstIndex() throws EngineException {
        primary.managed.add("app-writes-1");
        backup.managed.add("app-writes-1");
        followUntilVerified();
    }

    /** Rolls the primary over, leaving it without a write index, and waits for the backup's new index. */
    private void rollOver(int documents) {
        primary.rolledOver.add("app-writes-1");
        primary.documents.put("app-writes-000002", documents);
        await(observation -> backup.documents.containsKey("app-writes-000002"));
        // The next round starts after the agent has seen its new index.
        int reads = primary.aliasReads.get();
        await(observation -> primary.aliasReads.get() > reads);
    }

    /** Waits for a complete check of the old index that starts after this call. */
    private void assertHeld() {
        primary.counted.clear();
        await(observation -> isCompleted() || Collections.frequency(primary.counted, "app-writes-000002") >= 2);
        assertThat(isCompleted()).isFalse();
    }

    private boolean isCompleted() {
        return backup.changes.stream().anyMatch(change -> change.contains(AliasedIndex.ILM_COMPLETE));
    }

    private void followUntilVerified() throws EngineException {
        follow();
        assertThat(await(observation -> observation.priority() > 0).checks().blockers())
                .isEmpty();
    }

    private void awaitMismatch(String difference) {
        await(observation -> has(observation.checks().blockers(), ProblemCode.ES_INDEX_MISMATCH)
                && observation.checks().blockers().toString().contains(difference));
    }

    private static boolean has(List<Problem> problems, ProblemCode code) {
        return problems.stream().anyMatch(problem -> problem.code() == code);
    }

    private void follow() throws EngineException {
        engine.follow(new FollowRequest(primary.address(), true), TIMEOUT);
    }

    private Observation await(Predicate<Observation> condition) {
        return Eventually.await("the expected observation", TIMEOUT)
                .pollInterval(Duration.ofMillis(10))
                .until(() -> engine.observe(TIMEOUT), condition);
    }
}
