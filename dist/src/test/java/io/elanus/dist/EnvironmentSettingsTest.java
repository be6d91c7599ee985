package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EnvironmentSettingsTest {
  private static final Set<String> KEYS =
      ConfigBinder.knownKeys(UserSettings.declared(ServerKind.CLUSTER));

  private static EnvironmentSettings read(Map<String, String> environment) {
    return EnvironmentSettings.read(environment, KEYS, _ -> false);
  }

  @Test
  void everyKeyHasItsOwnVariable() {
    for (String declared : KEYS) {
      String key = declared.replace("*", "name.option");
      assertThat(read(Map.of(EnvironmentSettings.variableOf(key), "v")).values())
          .containsExactly(entry(key, "v"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "ELANUS_LOG_LEVEL, log.level",
    "ELANUS_CLUSTER_SECRET, elanus.cluster.secret",
    "ELANUS_KAFKA_BROKER_LIST, kafka.brokerList",
    "ELANUS_CREDENTIAL_MAIN_APIKEY, credential.main.apikey",
    "ELANUS_FUNCTION_TEXT_EMBEDDING_PROVIDERS_AZURE__OPENAI_RESOURCE__NAME,"
        + " function.textEmbedding.providers.azure_openai.resource_name",
    "ETCD_ENDPOINTS, etcd.endpoints",
    "MINIO_ADDRESS, minio.address",
    "MINIO_ACCESS_KEY_ID, minio.accessKeyID",
    "KAFKA_BROKER_LIST, kafka.brokerList",
    "COMMON_SECURITY_AUTHORIZATIONENABLED, common.security.authorizationEnabled",
  })
  void mapsVariableToKey(String variable, String key) {
    assertThat(read(Map.of(variable, "v")).values()).containsExactly(entry(key, "v"));
  }

  @Test
  void prefixedVariableOverridesMilvusVariable() {
    Map<String, String> environment =
        Map.of(
            "ETCD_ENDPOINTS", "milvus",
            "ELANUS_ETCD_ENDPOINTS", "elanus",
            "COMMON_STORAGETYPE", "milvus",
            "ELANUS_COMMON_STORAGETYPE", "elanus");

    assertThat(read(environment).values())
        .containsOnly(entry("etcd.endpoints", "elanus"), entry("common.storageType", "elanus"));
  }

  @ParameterizedTest
  @CsvSource({
    "ELANUS_PORT, tcp://10.0.0.1:19530",
    "ELANUS_PROXY_PORT, tcp://10.0.0.1:19530",
    "MINIO_PORT, tcp://10.0.0.1:9000",
    "ELANUS_SERVICE_HOST, 10.0.0.1",
    "ELANUS_PROXY_SERVICE_PORT_GRPC, 19530",
    "ELANUS_PORT_19530_TCP, tcp://10.0.0.1:19530",
    "ELANUS_PORT_19530_TCP_ADDR, 10.0.0.1",
    "ELANUS_JAVA_HOME, /opt/jdk",
    "ELANUS_DOWNLOAD_MIRROR, /srv/mirror",
    "ELANUS_NO_DOWNLOAD, 1",
    "PROXY_PORT, 3128",
  })
  void silentlyIgnoresVariablesOfOthers(String variable, String value) {
    assertThat(read(Map.of(variable, value)))
        .isEqualTo(new EnvironmentSettings(Map.of(), Set.of()));
  }

  @Test
  void reportsMistypedVariableWithoutItsValue() {
    EnvironmentSettings settings =
        read(Map.of("ELANUS_CLUSTER_SECERT", "hunter2", "ELANUS_CLUSTER_SECRET", "hunter2"));

    assertThat(settings.unknown()).containsExactly("ELANUS_CLUSTER_SECERT");
    assertThat(settings.toString()).doesNotContain("hunter2");
  }

  @Test
  void overridesFileAndYieldsToCommandLine(@TempDir Path directory) throws Exception {
    Path file =
        Files.writeString(
            directory.resolve("c.yaml"), "proxy: {maxDimension: 1, maxFieldNum: 1, port: 1}");
    ServerOptions options =
        ServerOptions.parse(
                ServerKind.STANDALONE, List.of("--config", file.toString(), "--port", "3"))
            .orElseThrow()
            .withEnvironment(Map.of("ELANUS_PROXY_MAXFIELDNUM", "2", "ELANUS_PROXY_PORT", "2"));

    Settings settings = UserSettings.read(ServerKind.STANDALONE, options).settings();

    assertThat(settings.get("proxy.maxDimension")).isEqualTo("1");
    assertThat(settings.get("proxy.maxFieldNum")).isEqualTo("2");
    assertThat(settings.get("proxy.port")).isEqualTo("3");
  }
}
