package org.haarbiter.agent.engine.mysql.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class QueryTest {
    @Test
    void eachPartOfACombinedQueryGetsItsOwnResult() {
        Query<String> query = Query.value("c")
                .after("b")
                .map(value -> "<" + value + ">")
                .followedBy("d")
                .and(Query.column("g").after("e", "f"), (first, second) -> first + second)
                .after("a")
                .and(Query.value("h"), String::concat);

        assertThat(query.sql()).isEqualTo("a;b;c;d;e;f;g;h");
        assertThat(query.parse(Arrays.stream(query.sql().split(";", -1))
                        .map(QueryTest::row)
                        .toList()))
                .isEqualTo("<c>[g]h");
    }

    @Test
    void selectedColumnsAreReadByTheirExpressions() {
        Query<SelectedRow> query = Query.select("@@a", "@@b", "@@c");
        SelectedRow row = query.parse(List.of(row("1", "0", "OFF")));

        assertThat(query.sql()).isEqualTo("SELECT @@a, @@b, @@c");
        assertThat(row.isOn("@@a")).isTrue();
        assertThat(row.isOff("@@b")).isTrue();
        assertThat(row.isOn("@@c")).isFalse();
        assertThat(row.isOff("@@c")).isFalse();
        assertThatIllegalArgumentException().isThrownBy(() -> row.text("@@d"));
    }

    private static QueryResult row(String... values) {
        QueryResult result = new QueryResult();
        result.addRow(new ArrayList<@Nullable String>(List.of(values)));
        return result;
    }
}
