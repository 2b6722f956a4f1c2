package org.haarbiter.agent.daemon;

import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.agent.engine.mysql.MysqlSettings;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.agent.engine.setup.EngineSettings;
import org.haarbiter.agent.engine.setup.Surroundings;
import org.haarbiter.settings.Section;

/** The values of the setting {@code engine}. No other class outside an engine's package names that engine. */
enum EngineKind {
    MYSQL,
    MARIADB,
    REDIS,
    ELASTICSEARCH;

    /** Has the engine read the section {@code server}. */
    EngineSettings read(Section section, Surroundings around) {
        return switch (this) {
            case MYSQL -> new MysqlSettings.Mysql(MysqlSettings.read(section, around));
            case MARIADB -> new MysqlSettings.Mariadb(MysqlSettings.read(section, around));
            case REDIS -> RedisSettings.read(section, around);
            case ELASTICSEARCH -> ElasticsearchSettings.read(section, around);
        };
    }
}
