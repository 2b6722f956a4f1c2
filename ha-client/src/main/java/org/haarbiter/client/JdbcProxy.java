package org.haarbiter.client;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** The base of a JDBC object that stands for one of the pool. It has an identity of its own. */
abstract class JdbcProxy implements InvocationHandler {
    /** A call of the pool or the driver. */
    interface Call {
        @Nullable
        Object run() throws SQLException;
    }

    private static final Object[] NO_ARGUMENTS = {};

    private final Object target;

    JdbcProxy(Object target) {
        this.target = target;
    }

    final <T> T as(Class<T> type) {
        return type.cast(Proxy.newProxyInstance(JdbcProxy.class.getClassLoader(), new Class<?>[] {type}, this));
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public final @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given) throws SQLException {
        Object[] arguments = given == null ? NO_ARGUMENTS : given;
        Call call = () -> forward(method, arguments);
        switch (method.getName()) {
            case "equals":
                return proxy == arguments[0];
            case "hashCode":
                return System.identityHashCode(proxy);
            case "toString":
                return target.toString();
            case "isWrapperFor":
                return ((Class<?>) arguments[0]).isInstance(proxy) ? (Object) true : call.run();
            case "unwrap":
                if (((Class<?>) arguments[0]).isInstance(proxy)) {
                    return proxy;
                }
                Object unwrapped = call.run();
                onUnwrapped();
                return unwrapped;
            default:
                return handle(proxy, method, arguments, call);
        }
    }

    private @Nullable Object forward(Method method, Object[] arguments) throws SQLException {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            Throwable cause = e.getCause();
            if (cause instanceof SQLException) {
                throw (SQLException) cause;
            } else if (cause instanceof RuntimeException) {
                throw (RuntimeException) cause;
            } else if (cause instanceof Error) {
                throw (Error) cause;
            }
            throw new SQLException(cause);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException("The methods of JDBC are public.", e);
        }
    }

    /** The application has obtained an object through which it can use the session unobserved. */
    abstract void onUnwrapped();

    /** Handles a JDBC method. The call passes it on to the pool's object. */
    abstract @Nullable Object handle(Object proxy, Method method, Object[] arguments, Call call) throws SQLException;
}
