package io.elanus.spring;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/// The application properties with the prefix `elanus`.
///
/// @param directory the data directory, empty to keep all data in memory, or null for the default.
///   It is a string because Spring resolves a `Path` against the class path first.
/// @param settings server settings by the keys of docs/reference/settings.md
@ConfigurationProperties("elanus")
public record ElanusProperties(
    @Nullable String directory, @DefaultValue Map<String, String> settings) {
  public ElanusProperties {
    settings = Map.copyOf(settings);
  }
}
