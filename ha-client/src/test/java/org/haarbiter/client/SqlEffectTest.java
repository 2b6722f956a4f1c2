package org.haarbiter.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SqlEffectTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '~',
            value = {
                "/* ping */ select  1                              | NEUTRAL",
                "(SELECT a FROM t) UNION (SELECT b FROM u)         | READ",
                "SELECT @@version, 'a@b; SET x', `@c` -- @d        | READ",
                "INSERT INTO t VALUES ('it\\'s', 'it''s; COMMIT')  | WRITE",
                "start transaction read only; UPDATE t SET a=1;    | BEGIN WRITE",
                "ROLLBACK TO SAVEPOINT a; rollback                 | READ ROLLBACK",
                "SET NAMES utf8mb4; USE shop                       | SETTING SETTING",
                "SET TRANSACTION READ ONLY                         | NEXT_TRANSACTION",
                "TRUNCATE t                                        | DDL",
                "SELECT @n := 1                                    | READ*",
                "SELECT GET_LOCK('a', 1)                           | READ*",
                "CREATE TEMPORARY TABLE t (a INT)                  | DDL*",
                "SET time_zone = (SELECT zone FROM t)              | SETTING*",
                "SET @@session.wait_timeout = 1, @@sql_mode = ''   | SETTING",
                "SET wait_timeout = @@lock_wait_timeout            | SETTING*",
                "SET `autocommit` = 1                              | OTHER*",
                "SET autocommit = 0                                | OTHER*",
                "SET @@global.max_connections = 1                  | OTHER*",
                "COMMIT AND CHAIN                                  | OTHER*",
                "BEGIN NOT ATOMIC END                              | OTHER*",
                "{call p(?)}                                       | OTHER*",
                "LOCK TABLES t WRITE                               | OTHER*",
                "SELECT 1 /*!50000 , GET_LOCK('a', 1) */           | OTHER*",
                "SELECT 'unterminated\\'                           | OTHER*",
            })
    void classifiesStatementsAndMarksThoseThatPin(String sql, String expected) {
        assertThat(SqlEffect.of(sql).stream()
                        .map(effect -> effect.kind + (effect.pins ? "*" : ""))
                        .collect(Collectors.joining(" ")))
                .isEqualTo(expected);
    }

    @Test
    void settingTheInsertIdIsNotReadingIt() {
        assertThat(SqlEffect.of("UPDATE t SET id = LAST_INSERT_ID(id + 1)").get(0).readsInsertId)
                .isFalse();
        assertThat(SqlEffect.of("select last_insert_id( )").get(0).readsInsertId)
                .isTrue();
    }
}
