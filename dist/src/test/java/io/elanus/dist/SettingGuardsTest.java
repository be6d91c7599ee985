package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.server.config.StartupException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SettingGuardsTest {
  private static final String FORCE = "elanus.storage.forceStart";

  @TempDir Path directory;

  private static Settings resolve(String value) throws StartupException {
    return SettingGuards.withDatedOverrides(
        Settings.of(Map.of(FORCE, value)), LocalDate.of(2027, 1, 31));
  }

  @Test
  void lastingOverrideAppliesOnlyOnItsDate() throws StartupException {
    assertThat(resolve("2027-01-31").get(FORCE)).isEqualTo("true");
    assertThat(resolve("2027-01-30").get(FORCE)).isEqualTo("false");
    assertThat(resolve("false").get(FORCE)).isEqualTo("false");
    assertThatThrownBy(() -> resolve("true")).hasMessageContaining("2027-01-31");
  }

  private Settings load(String yaml, Map<String, String> environment) throws Exception {
    return load(ServerKind.STANDALONE, yaml, environment);
  }

  private Settings load(ServerKind kind, String yaml, Map<String, String> environment)
      throws Exception {
    Path file = Files.writeString(directory.resolve("milvus.yaml"), yaml);
    ServerOptions options =
        ServerOptions.parse(kind, List.of("--config", file.toString())).orElseThrow();
    return UserSettings.merge(kind, options.withEnvironment(environment)).settings();
  }

  /// The right keys are set too, as in Milvus's stock file.
  @ParameterizedTest
  @CsvSource({
    "common.authorizationEnabled, common.security.authorizationEnabled",
    "common.security.authorisationEnabled, common.security.authorizationEnabled",
    "common.security.authEnabled, common.security.authorizationEnabled",
    "common.security.tls_mode, common.security.tlsMode",
    "common.security.tslMode, common.security.tlsMode",
    "common.tlsMode, common.security.tlsMode",
    "tlsMode, tlsMode",
    "common.security, unknown setting",
    "common.rootShouldBindRole, common.security.rootShouldBindRole",
    "common.enablePublicPrivilege, common.security.enablePublicPrivilege",
    "http.allowedHosts, elanus.http.allowedHosts",
    "minio.useSLL, minio.useSSL",
    "etcd.atuh.enabled, etcd.auth.enabled",
    "elanus.memory.budget, unknown setting"
  })
  void rejectsMisspelledOrMisplacedKey(String key, String advice) {
    String yaml = "common: {security: {authorizationEnabled: false, tlsMode: 0}}\n" + key + ": 1";

    assertThatThrownBy(() -> load(ServerKind.NODE, yaml, Map.of()))
        .hasMessageContaining(key)
        .hasMessageContaining(advice);
  }

  @ParameterizedTest
  @ValueSource(strings = {"ELANUS_AUTHORIZATION_ENABLED", "COMMON_SECURITY_AUTHORISATIONENABLED"})
  void rejectsMisspelledVariableUnlessTheSettingHasItsValue(String name) throws Exception {
    String key = "common.security.authorizationEnabled";

    assertThatThrownBy(() -> load(key + ": false", Map.of(name, "true"))).hasMessageContaining(key);
    assertThat(load(key + ": true", Map.of(name, "true")).get(key)).isEqualTo("true");
  }

  /// These keys of Milvus's stock files, and those of a cluster, only look like mistakes.
  @Test
  void ignoresTheKeysOfMilvusAndOfOtherCommands() throws Exception {
    String yaml =
        """
        etcd: {ssl: {enabled: false}, auth: {enabled: false, password: }}
        tikv: {ssl: {enabled: false, tlsCert: }}
        minio: {secretAccessKey: minioadmin, ssl: {tlsMinVersion: default, useCRC32C: false}}
        proxy:
          connectionClientInfoTTLSeconds: 86400
          resolveAliasForPrivilege: true
          accessLog: {cacheSize: 0}
        tls: {allowedPath: }
        common: {security: {exprEnabled: false, adminAuthEnabled: false}}
        common.security.rbac: {overrideBuiltInPrivilgeGroups: {enabled: false}}
        common.storage.parquetReaderBackend: cpp
        credential: {aksk1: {secret_access_key: }, oauth: {apikey: key}}
        elanus: {cache: {path: cache}}
        """;

    Settings settings = load(yaml, Map.of("ELANUS_MINIO_SECRETACCESSKEY", "secret"));

    assertThat(settings.get("credential.oauth.apikey")).isEqualTo("key");
  }

  @ParameterizedTest
  @ValueSource(strings = {"${ROOT_PASSWORD}", "${ROOT_PASSWORD:?set it}", "$(ROOT_PASSWORD)"})
  void rejectsUnexpandedVariable(String value) {
    String key = "common.security.defaultRootPassword";

    assertThatThrownBy(() -> load(key + ": " + value, Map.of()))
        .hasMessageContaining("refers to a variable");
    assertThatThrownBy(() -> load("", Map.of(EnvironmentSettings.variableOf(key), value)))
        .hasMessageContaining("refers to a variable");
  }
}
