package org.haarbiter.agent.engine.mysql.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A result set with text values. Column names are case-insensitive. */
public final class QueryResult {
    /** Ends a value of which {@linkplain ResumableQuery#ResumableQuery(String, int) only the beginning} was kept. */
    public static final String TRUNCATED = "[truncated]";

    private static final Pattern NUMBER = Pattern.compile("-?\\d{1,18}");
    private final List<String> columns = new ArrayList<>();
    private final List<List<@Nullable String>> rows = new ArrayList<>();

    /** The rows of one or more results with the same columns. */
    public static QueryResult concat(List<QueryResult> results) {
        QueryResult all = new QueryResult();
        all.columns.addAll(results.get(0).columns);
        results.forEach(result -> all.rows.addAll(result.rows));
        return all;
    }

    public void addColumn(String name) {
        columns.add(name.toLowerCase(Locale.ROOT));
    }

    public void addRow(List<@Nullable String> values) {
        rows.add(values);
    }

    public int size() {
        return rows.size();
    }

    public boolean isEmpty() {
        return rows.isEmpty();
    }

    /** The value; empty if it is NULL or there is no such column. */
    public String text(int row, String column) {
        int index = columns.indexOf(column.toLowerCase(Locale.ROOT));
        return index < 0 ? "" : text(row, index);
    }

    /** The value; empty if it is NULL. */
    public String text(int row, int column) {
        String value = rows.get(row).get(column);
        return value == null ? "" : value;
    }

    /** The {@linkplain #text(int, String) value} of this column in each row. */
    public List<String> column(String column) {
        List<String> values = new ArrayList<>();
        for (int row = 0; row < rows.size(); row++) {
            values.add(text(row, column));
        }
        return values;
    }

    /** The value for a name in a two-column result, such as that of SHOW STATUS; empty if the name is absent. */
    public String variable(String name) {
        for (int i = 0; i < rows.size(); i++) {
            if (text(i, 0).equalsIgnoreCase(name)) {
                return text(i, 1);
            }
        }
        return "";
    }

    /** As {@link #variable}, parsed as a number; {@code defaultValue} if there is none. */
    public long number(String name, long defaultValue) {
        return parse(variable(name), defaultValue);
    }

    public long number(int row, String column, long defaultValue) {
        return parse(text(row, column), defaultValue);
    }

    private static long parse(String text, long defaultValue) {
        return NUMBER.matcher(text).matches() ? Long.parseLong(text) : defaultValue;
    }
}
