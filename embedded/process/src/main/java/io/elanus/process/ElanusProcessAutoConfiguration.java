package io.elanus.process;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;

/// Provides an [ElanusProcess] bean from the properties `elanus.directory` and `elanus.settings`.
/// It starts only when it is injected, because a project may have this artifact just for JUnit.
@AutoConfiguration
@ConditionalOnProperty(name = "elanus.enabled", havingValue = "true", matchIfMissing = true)
public final class ElanusProcessAutoConfiguration {
  /// Set by `@SpringBootTest`. Its contexts run side by side and must not see an application's
  /// data.
  private static final String IN_TEST =
      "org.springframework.boot.test.context.SpringBootTestContextBootstrapper";

  @Bean
  @Lazy
  @ConditionalOnMissingBean
  ElanusProcess elanusProcess(Environment environment) throws IOException {
    String directory =
        environment.getProperty(
            "elanus.directory", environment.containsProperty(IN_TEST) ? "" : "elanus-data");
    Map<String, String> settings =
        Binder.get(environment)
            .bind("elanus.settings", Bindable.mapOf(String.class, String.class))
            .orElse(Map.of());
    if (!directory.isBlank()) {
      return ElanusProcess.start(Path.of(directory), settings);
    }
    System.getLogger(getClass().getName())
        .log(
            System.Logger.Level.WARNING,
            "elanus.directory is empty, so the data is discarded when the application stops");
    return ElanusProcess.temporary(settings);
  }
}
