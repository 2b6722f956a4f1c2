package org.haarbiter.agent.engine.mysql.client;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * One or more statements, and the function that reads their results. A combination of queries is still sent in one
 * request, because each request adds scheduling delay on a busy host. A parser changes no state. Immutable.
 *
 * <p>Each SQL argument must be exactly one statement, because results are matched to their parsers by counting.
 *
 * @param <T> the parsed result
 */
public final class Query<T> {
    private final String sql;
    private final int statements;

    /** The number of leading results that the parser does not get. */
    private final int skipped;

    private final Function<List<QueryResult>, T> parser;

    private Query(String sql, int statements, int skipped, Function<List<QueryResult>, T> parser) {
        this.sql = sql;
        this.statements = statements;
        this.skipped = skipped;
        this.parser = parser;
    }

    /** A query of one statement. */
    public static <T> Query<T> of(String statement, Function<QueryResult, T> parser) {
        return new Query<>(statement, 1, 0, results -> parser.apply(results.get(0)));
    }

    /** A query whose parser gets the results of the statements in their order. */
    public static <T> Query<T> ofAll(List<String> statements, Function<List<QueryResult>, T> parser) {
        return new Query<>(String.join(";", statements), statements.size(), 0, parser);
    }

    /** The value of a statement that always returns one row with one column; empty for NULL. */
    public static Query<String> value(String statement) {
        return of(statement, result -> result.text(0, 0));
    }

    /** The values of a statement that returns one column. */
    public static Query<List<String>> column(String statement) {
        return of(statement, result -> {
            List<String> values = new ArrayList<>();
            for (int row = 0; row < result.size(); row++) {
                values.add(result.text(row, 0));
            }
            return values;
        });
    }

    /** A {@code SELECT} of these expressions, without a table. */
    public static Query<SelectedRow> select(String... expressions) {
        List<String> columns = List.of(expressions);
        return of("SELECT " + String.join(", ", columns), result -> new SelectedRow(columns, result));
    }

    /** The same statements, with a converted result. */
    public <R> Query<R> map(Function<T, R> converter) {
        return new Query<>(sql, statements, skipped, parser.andThen(converter));
    }

    /** This query and then the next. */
    public <U, R> Query<R> and(Query<U> next, BiFunction<T, U, R> combiner) {
        return new Query<>(
                sql + ";" + next.sql,
                statements + next.statements,
                0,
                results -> combiner.apply(parse(results), next.parse(results.subList(statements, results.size()))));
    }

    /** Runs these statements first, and ignores their results. If one fails, the server runs nothing after it. */
    public Query<T> after(String... earlier) {
        return new Query<>(
                String.join(";", earlier) + ";" + sql, statements + earlier.length, skipped + earlier.length, parser);
    }

    /** Runs this statement last, and ignores its result. If it fails, the whole query does. */
    public Query<T> followedBy(String later) {
        return new Query<>(sql + ";" + later, statements + 1, skipped, parser);
    }

    /** The statements, separated by semicolons. */
    public String sql() {
        return sql;
    }

    /**
     * Reads the response to {@link #sql}, for a caller that sends it as a {@link ResumableQuery} or without waiting.
     */
    public T parse(List<QueryResult> results) {
        return parser.apply(results.subList(skipped, statements));
    }
}
