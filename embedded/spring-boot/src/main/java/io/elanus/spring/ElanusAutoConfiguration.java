package io.elanus.spring;

import io.elanus.server.embedded.Elanus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;

/// Provides an [Elanus] bean that stops with the application context, unless the application
/// defines its own or sets `elanus.enabled` to `false`.
@AutoConfiguration
@ConditionalOnProperty(name = "elanus.enabled", havingValue = "true", matchIfMissing = true)
@EnableConfigurationProperties(ElanusProperties.class)
public final class ElanusAutoConfiguration {
  private static final Logger log = LoggerFactory.getLogger(ElanusAutoConfiguration.class);

  /// Set by `@SpringBootTest`. Its contexts run side by side and must not see an application's
  /// data.
  private static final String IN_TEST =
      "org.springframework.boot.test.context.SpringBootTestContextBootstrapper";

  @Bean
  @ConditionalOnMissingBean
  Elanus elanus(ElanusProperties properties, Environment environment) throws IOException {
    String directory =
        Objects.requireNonNullElse(
            properties.directory(), environment.containsProperty(IN_TEST) ? "" : "elanus-data");
    if (!directory.isBlank()) {
      return Elanus.start(Path.of(directory), properties.settings());
    }
    log.warn("elanus.directory is empty, so the data is discarded when the application stops");
    return Elanus.inMemory(properties.settings());
  }
}
