package org.haarbiter.agent.daemon;

import org.haarbiter.agent.engine.EngineContext;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.agent.engine.mysql.MysqlSettings;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.common.settings.SettingsSection;

/** The values of the setting {@code engine}. No other class outside an engine's package names that engine. */
enum EngineKind {
    MYSQL,
    MARIADB,
    REDIS,
    ELASTICSEARCH;

    /** Has the engine read the section {@code server}. */
    EngineSettings read(SettingsSection section, EngineContext context) {
        return switch (this) {
            case MYSQL -> new MysqlSettings.Mysql(MysqlSettings.read(section, context));
            case MARIADB -> new MysqlSettings.Mariadb(MysqlSettings.read(section, context));
            case REDIS -> RedisSettings.read(section, context);
            case ELASTICSEARCH -> ElasticsearchSettings.read(section, context);
        };
    }
}
