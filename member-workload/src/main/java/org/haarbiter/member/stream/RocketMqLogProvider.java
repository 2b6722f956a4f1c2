package org.haarbiter.member.stream;

import org.apache.rocketmq.logging.org.slf4j.ILoggerFactory;
import org.apache.rocketmq.logging.org.slf4j.Marker;
import org.apache.rocketmq.logging.org.slf4j.event.Level;
import org.apache.rocketmq.logging.org.slf4j.helpers.LegacyAbstractLogger;
import org.apache.rocketmq.logging.org.slf4j.helpers.MessageFormatter;
import org.apache.rocketmq.logging.org.slf4j.helpers.NOP_FallbackServiceProvider;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the warnings and errors of RocketMQ's client to the service's log. The client uses a relocated copy of SLF4J,
 * whose own provider contains a vulnerable logback (CVE-2023-6378) and writes to the home directory. The messages are
 * logged at the level debug: the client reports every retry, and the service logs each failed call itself. Thread-safe.
 */
public final class RocketMqLogProvider extends NOP_FallbackServiceProvider {
    /** Called by {@link java.util.ServiceLoader}. */
    public RocketMqLogProvider() {}

    @Override
    public ILoggerFactory getLoggerFactory() {
        return ForwardingLogger::new;
    }

    private static final class ForwardingLogger extends LegacyAbstractLogger {
        private final Logger target;

        ForwardingLogger(String name) {
            this.name = name;
            this.target = LoggerFactory.getLogger(name);
        }

        @Override
        public boolean isTraceEnabled() {
            return false;
        }

        @Override
        public boolean isDebugEnabled() {
            return false;
        }

        @Override
        public boolean isInfoEnabled() {
            return false;
        }

        @Override
        public boolean isWarnEnabled() {
            return target.isDebugEnabled();
        }

        @Override
        public boolean isErrorEnabled() {
            return target.isDebugEnabled();
        }

        @Override
        protected String getFullyQualifiedCallerName() {
            return ForwardingLogger.class.getName();
        }

        @Override
        protected void handleNormalizedLoggingCall(
                Level level,
                @Nullable Marker marker,
                String pattern,
                Object @Nullable [] arguments,
                @Nullable Throwable cause) {
            target.debug(MessageFormatter.basicArrayFormat(pattern, arguments), cause);
        }
    }
}
