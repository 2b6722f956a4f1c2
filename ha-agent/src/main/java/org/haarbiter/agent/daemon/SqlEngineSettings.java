package org.haarbiter.agent.daemon;

import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;

/** The settings for a MySQL or MariaDB server, and which of the two it is. */
public record SqlEngineSettings(SqlDialect dialect, MysqlSettings settings) implements EngineSettings {
    @Override
    public Engine open() {
        return switch (dialect) {
            case MYSQL -> new MysqlEngine(settings);
            case MARIADB -> new MariadbEngine(settings);
        };
    }
}
