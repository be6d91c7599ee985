package io.elanus.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder.Setting;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the defaults, ranges and units of all server settings.
final class NodeSettingsTest {
  @Test
  void defaultsAreValid() {
    NodeSettings settings = NodeSettings.bind(Settings.of(Map.of()));

    assertThat(settings.port().port()).isEqualTo(19530);
  }

  /// Uses -2, because -1 is valid for some settings.
  @Test
  void rejectsEveryNumberBelowItsRange() {
    for (Setting setting : NodeSettings.declared()) {
      if (setting.range().isEmpty() || setting.type() == boolean.class) {
        continue;
      }
      Settings settings = Settings.of(Map.of(setting.key().value(), "-2"));

      assertThatThrownBy(() -> NodeSettings.bind(settings))
          .as(setting.key().value())
          .isInstanceOf(DbException.class)
          .hasMessageContaining(setting.key().value())
          .hasMessageContaining(setting.range());
    }
  }

  @Test
  void readsUnitlessCoordinatorDurationsAsMilliseconds() {
    NodeSettings settings =
        NodeSettings.bind(
            Settings.of(
                Map.of(
                    "queryCoord.segmentTaskTimeout", "120000",
                    "queryCoord.channelTaskTimeout", "60000",
                    "queryCoord.checkInterval", "1000")));

    assertThat(settings.queryCoord().segmentTimeout()).isEqualTo(Duration.ofMinutes(2));
    assertThat(settings.queryCoord().channelTimeout()).isEqualTo(Duration.ofMinutes(1));
    assertThat(settings.queryCoord().checkInterval()).isEqualTo(Duration.ofSeconds(1));
  }
}
