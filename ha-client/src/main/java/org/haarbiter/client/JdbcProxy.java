package org.haarbiter.client;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** The base of a JDBC object that stands for one of the server's driver. It has an identity of its own. */
abstract class JdbcProxy implements InvocationHandler {
    private static final Object[] NO_ARGUMENTS = {};

    final <T> T as(Class<T> type) {
        return type.cast(Proxy.newProxyInstance(JdbcProxy.class.getClassLoader(), new Class<?>[] {type}, this));
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public final @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given) throws SQLException {
        Object[] arguments = given == null ? NO_ARGUMENTS : given;
        switch (method.getName()) {
            case "equals":
                return proxy == arguments[0];
            case "hashCode":
                return System.identityHashCode(proxy);
            case "toString":
                return toString();
            case "unwrap":
                return ((Class<?>) arguments[0]).isInstance(proxy) ? proxy : handle(proxy, method, arguments);
            default:
                return handle(proxy, method, arguments);
        }
    }

    abstract @Nullable Object handle(Object proxy, Method method, Object[] arguments) throws SQLException;
}
