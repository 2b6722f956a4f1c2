package org.haarbiter.agent.daemon;

import org.haarbiter.agent.engine.EngineContext;
import org.haarbiter.agent.engine.EngineSettings;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.redis.RedisClusterSettings;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.common.settings.SettingsSection;

/** The values of the {@code engine} setting. The daemon reaches an engine's package only through this type. */
enum EngineKind {
    MYSQL,
    MARIADB,
    REDIS,
    REDIS_CLUSTER,
    ELASTICSEARCH;

    /** Reads the {@code server} section for this engine. */
    EngineSettings read(SettingsSection section, EngineContext context) {
        return switch (this) {
            case MYSQL -> new SqlEngineSettings(SqlDialect.MYSQL, MysqlSettings.read(section, context));
            case MARIADB -> new SqlEngineSettings(SqlDialect.MARIADB, MysqlSettings.read(section, context));
            case REDIS -> RedisSettings.read(section, context);
            case REDIS_CLUSTER -> RedisClusterSettings.read(section, context);
            case ELASTICSEARCH -> ElasticsearchSettings.read(section, context);
        };
    }
}
