package org.haarbiter.client;

import java.util.Map;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;

/**
 * Makes {@link HaDriver} the default driver for its URLs in Spring Boot, which only knows a fixed list of URL prefixes.
 * Stateless.
 */
public final class SpringDriverInitializer implements ApplicationContextInitializer<ConfigurableApplicationContext> {
    /** For Spring Boot. */
    public SpringDriverInitializer() {}

    @Override
    public void initialize(ConfigurableApplicationContext context) {
        ConfigurableEnvironment environment = context.getEnvironment();
        // Unlike getProperty, this tolerates a placeholder that a later property source resolves.
        if (environment.resolvePlaceholders("${spring.datasource.url:}").startsWith(HaDriver.URL_PREFIX)) {
            environment
                    .getPropertySources()
                    .addLast(new MapPropertySource(
                            "ha-client", Map.of("spring.datasource.driver-class-name", HaDriver.class.getName())));
        }
    }
}
