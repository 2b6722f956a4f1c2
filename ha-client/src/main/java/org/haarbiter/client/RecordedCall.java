package org.haarbiter.client;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.sql.SQLException;
import java.time.temporal.TemporalAccessor;
import java.time.temporal.TemporalAmount;
import java.util.Calendar;
import java.util.Date;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A call of a JDBC method that can be made again on another connection. It copies the arguments that the application
 * may reuse. Immutable.
 */
final class RecordedCall {
    private final Method method;
    private final Object[] arguments;

    /** False if an argument may have changed or been consumed, such as a stream. */
    final boolean repeatable;

    @SuppressWarnings("JavaUtilDate") // JDBC's own types extend it.
    RecordedCall(Method method, Object[] original) {
        this.method = method;
        this.arguments = original.clone();
        boolean known = true;
        for (int i = 0; i < arguments.length; i++) {
            Object value = arguments[i];
            if (value instanceof byte[]) {
                arguments[i] = ((byte[]) value).clone();
            } else if (value instanceof Date) {
                arguments[i] = ((Date) value).clone();
            } else if (value instanceof Calendar) {
                arguments[i] = ((Calendar) value).clone();
            } else {
                known &= isImmutable(value);
            }
        }
        repeatable = known;
    }

    private static boolean isImmutable(@Nullable Object value) {
        return value == null
                || value instanceof String
                || value instanceof Number
                || value instanceof Boolean
                || value instanceof Character
                || value instanceof Enum
                || value instanceof UUID
                || value instanceof TemporalAccessor
                || value instanceof TemporalAmount;
    }

    @Nullable
    Object applyTo(Object target) throws SQLException {
        return invoke(target, method, arguments);
    }

    /** Calls a method, and throws what it throws. */
    static @Nullable Object invoke(Object target, Method method, Object[] arguments) throws SQLException {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            Throwable cause = e.getCause();
            if (cause instanceof RuntimeException) {
                throw (RuntimeException) cause;
            } else if (cause instanceof Error) {
                throw (Error) cause;
            }
            throw cause instanceof SQLException ? (SQLException) cause : new SQLException(cause);
        } catch (IllegalAccessException e) {
            throw new LinkageError("JDBC's methods are public", e);
        }
    }
}
