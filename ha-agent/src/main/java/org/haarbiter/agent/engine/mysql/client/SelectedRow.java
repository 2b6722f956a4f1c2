package org.haarbiter.agent.engine.mysql.client;

import java.util.List;

/**
 * The result of {@link Query#select}. Each column is named by its expression, exactly as the query has it. The server's
 * own column names are not used, because it abbreviates long expressions.
 */
public final class SelectedRow {
    private final List<String> expressions;
    private final QueryResult result;

    SelectedRow(List<String> expressions, QueryResult result) {
        this.expressions = expressions;
        this.result = result;
    }

    /**
     * The value; empty for NULL.
     *
     * @throws IllegalArgumentException if the query does not select this expression
     */
    public String text(String expression) {
        int column = expressions.indexOf(expression);
        if (column < 0) {
            throw new IllegalArgumentException(expression + " is not one of " + expressions);
        }
        return result.text(0, column);
    }

    /** True if the value is 1. */
    public boolean isOn(String expression) {
        return text(expression).equals("1");
    }

    /** True if the value is 0. A value such as NULL is neither on nor off. */
    public boolean isOff(String expression) {
        return text(expression).equals("0");
    }
}
