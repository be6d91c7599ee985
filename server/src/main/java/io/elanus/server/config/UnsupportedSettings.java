package io.elanus.server.config;

import io.elanus.base.config.Settings;
import java.util.List;

/// The Milvus settings that enable a security or isolation feature that Elanus lacks. Other unknown
/// settings only cause a warning, but ignoring these would be unsafe, so they fail startup.
final class UnsupportedSettings {
  /// A setting, its only accepted non-empty value, and the feature that any other value enables.
  private record Rule(String key, String allowedValue, String feature) {}

  private static final List<Rule> RULES =
      List.of(
          new Rule("common.namespace.enabled", "false", "isolation by namespace"),
          new Rule("cipherPlugin.soPathGo", "", "encryption at rest"),
          new Rule("cipherPlugin.soPathCpp", "", "encryption at rest"),
          new Rule("cipherPlugin.kms.defaultKey", "", "encryption at rest"),
          new Rule(
              "minio.ssl.tlsMinVersion", "default", "a minimum TLS version for the object store"),
          new Rule("proxy.accessLog.minioEnable", "false", "uploading the access log"),
          new Rule("proxy.http.enabled", "true", "disabling the REST API"),
          new Rule("proxy.http.enableHSTS", "false", "the Strict-Transport-Security header"),
          new Rule("proxy.mustUsePartitionKey", "false", "requiring a partition key"),
          new Rule("proxy.soPath", "", "a hook plugin"));

  private UnsupportedSettings() {}

  static List<String> keys() {
    return RULES.stream().map(Rule::key).toList();
  }

  /// Throws `PARAMETER_INVALID` if `settings` enable one of these features.
  static void reject(Settings settings) {
    for (Rule rule : RULES) {
      String value = settings.get(rule.key());
      if (value != null
          && !value.isBlank()
          && !value.strip().equalsIgnoreCase(rule.allowedValue())) {
        throw Settings.invalid(
            rule.key(), rule.feature() + " is not supported; remove the setting");
      }
    }
  }
}
