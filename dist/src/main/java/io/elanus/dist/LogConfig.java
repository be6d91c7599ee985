package io.elanus.dist;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;

/// Settings of the server log. An embedded server logs through its application's SLF4J instead.
public record LogConfig(
    @Key(
            value = "log.level",
            defaultValue = "info",
            doc =
                "Lowest level that is logged: trace, debug, info, warn or error. Milvus's panic and fatal mean error.")
        String level) {
  public LogConfig {
    if (!level.matches("(?i)trace|debug|info|warn|error|panic|fatal")) {
      throw Settings.invalid("log.level", "trace, debug, info, warn or error", level);
    }
  }
}
