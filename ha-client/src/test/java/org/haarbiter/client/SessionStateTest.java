package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SessionStateTest {
    private final SessionState session = new SessionState();

    @Test
    void movesOnlyBetweenTransactions() {
        run("INSERT INTO t VALUES (1)", true);
        assertThat(session.isMovable()).isTrue();
        session.setAutoCommit(false);
        run("SELECT 1", true);
        assertThat(session.isMovable()).isTrue();
        run("UPDATE t SET a = 1", false);
        assertThat(session.isMovable()).as("a failed statement may hold locks").isFalse();
        run("ROLLBACK", true);
        assertThat(session.isMovable()).isTrue();
    }

    @Test
    void statementAfterADeadlockMayCommitByItself() {
        run("BEGIN; UPDATE t SET a = 1", true);
        assertThat(session.isAtomic()).isTrue();
        run("UPDATE t SET a = 2", false);
        session.onServerError();
        assertThat(session.isAtomic()).isFalse();
        run("ROLLBACK; BEGIN", true);
        assertThat(session.isAtomic()).isTrue();
    }

    @Test
    void commitAmongFailedStatementsMayHaveRun() {
        run("BEGIN; UPDATE t SET a = 1; COMMIT; SELECT a FROM missing", false);
        assertThat(session.isInTransaction()).isTrue();
        assertThat(session.isAtomic()).isFalse();
    }

    private void run(String sql, boolean succeeded) {
        session.apply(SqlEffect.of(sql), succeeded);
    }
}
