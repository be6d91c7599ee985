package io.elanus.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests that Milvus settings for unsupported security features fail startup.
class UnsupportedSettingsTest {
  @Test
  void rejectsUnsupportedSecuritySettings() {
    Map.of(
            "cipherPlugin.soPathGo",
            "cipher.so",
            "proxy.http.enabled",
            "false",
            "proxy.accessLog.minioEnable",
            "1")
        .forEach((key, value) ->
            assertThatThrownBy(() -> NodeSettings.bind(Settings.of(Map.of(key, value))))
                .hasMessageContaining("setting " + key));
  }

  @Test
  void acceptsMilvusDefaults() {
    Settings stock =
        Settings.of(
            Map.of(
                "proxy.http.enabled",
                "true",
                "proxy.accessLog.minioEnable",
                "False",
                "proxy.soPath",
                ""));

    assertThatCode(() -> NodeSettings.bind(stock)).doesNotThrowAnyException();
  }

  @Test
  void listsNoImplementedSetting() {
    assertThat(ConfigBinder.knownKeys(NodeSettings.declared()))
        .doesNotContainAnyElementsOf(UnsupportedSettings.keys());
  }
}
