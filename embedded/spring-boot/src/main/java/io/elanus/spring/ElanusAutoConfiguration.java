package io.elanus.spring;

import io.elanus.server.embedded.Elanus;
import java.io.IOException;
import java.nio.file.Path;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;

/// Provides an [Elanus] bean that stops with the application context, unless the application
/// defines its own or sets `elanus.enabled` to `false`.
@AutoConfiguration
@ConditionalOnProperty(name = "elanus.enabled", havingValue = "true", matchIfMissing = true)
@EnableConfigurationProperties(ElanusProperties.class)
public final class ElanusAutoConfiguration {
  @Bean
  @ConditionalOnMissingBean
  Elanus elanus(ElanusProperties properties) throws IOException {
    String directory = properties.directory();
    return directory == null || directory.isBlank()
        ? Elanus.inMemory(properties.settings())
        : Elanus.start(Path.of(directory), properties.settings());
  }
}
