package org.haarbiter.system.client;

import com.alibaba.druid.pool.DruidDataSource;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.DriverManager;
import java.sql.SQLException;
import javax.sql.DataSource;
import org.apache.commons.dbcp2.BasicDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** The connection pools of the tests, each with almost all its defaults. */
enum TestPool {
    /** Each connection comes from {@link DriverManager}. */
    NONE,
    HIKARI,
    TOMCAT,
    DBCP2,
    DRUID;

    /** A pool, and the way to close it. */
    record Opened(DataSource source, Closer closer) implements AutoCloseable {
        @Override
        public void close() throws SQLException {
            closer.close();
        }
    }

    interface Closer {
        void close() throws SQLException;
    }

    /** The URL must have the credentials. With one connection, each borrower gets the previous one's session. */
    Opened withOneConnection(String url) throws SQLException {
        return switch (this) {
            case NONE -> new Opened(new DriverManagerDataSource(url), () -> {});
            case HIKARI -> {
                HikariDataSource pool = new HikariDataSource();
                pool.setJdbcUrl(url);
                pool.setMaximumPoolSize(1);
                yield new Opened(pool, pool::close);
            }
            case TOMCAT -> {
                var pool = new org.apache.tomcat.jdbc.pool.DataSource();
                pool.setUrl(url);
                pool.setDriverClassName(DriverManager.getDriver(url).getClass().getName());
                pool.setInitialSize(1);
                pool.setMinIdle(1);
                pool.setMaxIdle(1);
                pool.setMaxActive(1);
                yield new Opened(pool, () -> pool.close(true));
            }
            case DRUID -> {
                DruidDataSource pool = new DruidDataSource();
                pool.setUrl(url);
                pool.setMaxActive(1);
                yield new Opened(pool, pool::close);
            }
            case DBCP2 -> {
                BasicDataSource pool = new BasicDataSource();
                pool.setUrl(url);
                pool.setMaxTotal(1);
                // The cache misses changes by SQL, so the results would depend on a connection's earlier loans.
                pool.setCacheState(false);
                yield new Opened(pool, pool::close);
            }
        };
    }
}
