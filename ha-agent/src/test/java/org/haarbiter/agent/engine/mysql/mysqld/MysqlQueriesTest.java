package org.haarbiter.agent.engine.mysql.mysqld;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.position.MysqlGtidSet;
import org.junit.jupiter.api.Test;

class MysqlQueriesTest {
    private static final String DIGITS = "11111111-2222-3333-4444-555555555555";
    private static final String LETTERS = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa";

    /** The format is that of MySQL 9.7.4, with thread IDs that are as long as a UUID's first group. */
    @Test
    void ownedGtidsHaveNoSeparatorBetweenUuids() {
        String owned = DIGITS + ":1#15:7#123456789" + DIGITS + ":tag:3#2" + LETTERS + ":2#12345678";
        assertThat(MysqlQueries.parseOwnedGtids(owned))
                .isEqualTo(MysqlGtidSet.parse(DIGITS + ":1:7:tag:3," + LETTERS + ":2"));
    }

    @Test
    void idleServerOwnsNoGtids() {
        assertThat(MysqlQueries.parseOwnedGtids("").isEmpty()).isTrue();
    }
}
