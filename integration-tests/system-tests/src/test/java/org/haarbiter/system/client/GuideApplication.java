package org.haarbiter.system.client;

import com.zaxxer.hikari.HikariDataSource;
import org.haarbiter.client.HaDataSource;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.flyway.autoconfigure.FlywayAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceProperties;
import org.springframework.context.annotation.Bean;

/** A Spring Boot application with the bean of {@code connect-application.md}, Flyway, and a second data source. */
@ImportAutoConfiguration({DataSourceAutoConfiguration.class, FlywayAutoConfiguration.class})
class GuideApplication {
    @Bean
    static BeanPostProcessor haDataSources() {
        return new BeanPostProcessor() {
            @Override
            public Object postProcessAfterInitialization(Object bean, String name) {
                return bean instanceof HikariDataSource pool ? new HaDataSource(pool) : bean;
            }
        };
    }

    @Bean(defaultCandidate = false)
    @ConfigurationProperties("second")
    DataSourceProperties secondProperties() {
        return new DataSourceProperties();
    }

    @Bean(defaultCandidate = false)
    HikariDataSource second(@Qualifier("secondProperties") DataSourceProperties properties) {
        return properties
                .initializeDataSourceBuilder()
                .type(HikariDataSource.class)
                .build();
    }
}
