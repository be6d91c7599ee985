package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.server.config.StartupException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Gives every secret and every protection an empty value from each source.
class EmptySettingsTest {
  /// A new setting with such a name must reject an empty value, or be listed below.
  private static final Pattern SENSITIVE =
      Pattern.compile(
          "(?i)password|secret|accessKey|security|auth|tls|\\.ssl|useSSL|sasl|IAM|allow|deny|diskQuota|hub"
              + "|import\\.folder|onConflict|accessLog\\.enable|quotaAndLimits\\.(enabled|.*Rate)");

  /// An empty value allows nothing, and is therefore applied.
  private static final List<String> KEPT =
      List.of(
          "elanus.model.hub",
          "elanus.model.hubRedirectDomains",
          "elanus.replication.allowedTargets");

  /// The default allows no more than a value would. Without a client certificate or a private CA,
  /// the peer or the handshake rejects the connection.
  private static final Pattern SAFE_DEFAULT =
      Pattern.compile(
          "common\\.security\\.superUsers|elanus\\.http\\.allowedOrigins|elanus\\.model\\.allowedEndpoints"
              + "|(etcd|kafka|minio)\\.ssl\\.tls.*|elanus\\.replication\\.tls\\..*|internaltls\\.sni"
              + "|proxy\\.maxPasswordLength|proxy\\.http\\.acceptTypeAllowInt64|.*\\.allowRebalance");

  /// The settings that request the protections whose keys are empty in Milvus's template.
  private static final Map<String, String> REQUESTED =
      Map.of(
          "etcd.auth.enabled", "true",
          "etcd.auth.userName", "ann",
          "etcd.auth.password", "secret",
          "kafka.securityProtocol", "SASL_SSL",
          "kafka.saslMechanisms", "PLAIN",
          "kafka.saslUsername", "ann",
          "kafka.saslPassword", "secret");

  private interface Source {
    Settings load() throws StartupException, IOException;
  }

  @TempDir Path directory;

  static Stream<String> protections() {
    return Stream.concat(
        ConfigBinder.knownKeys(UserSettings.declared(ServerKind.CLUSTER)).stream()
            .filter(SENSITIVE.asPredicate())
            .filter(SAFE_DEFAULT.asMatchPredicate().negate())
            .filter(key -> !KEPT.contains(key)),
        Stream.of(
            "function.textEmbedding.providers.openai.enable",
            "function.rerank.model.providers.cohere.enable"));
  }

  private Settings load(String yaml, Map<String, String> environment, List<String> pairs)
      throws StartupException, IOException {
    Path file = Files.writeString(directory.resolve("milvus.yaml"), yaml);
    List<String> arguments = new ArrayList<>(List.of("--config", file.toString()));
    pairs.forEach(pair -> arguments.addAll(List.of("--set", pair)));
    ServerOptions options = ServerOptions.parse(ServerKind.CLUSTER, arguments).orElseThrow();
    return CheckCommand.validate(ServerKind.CLUSTER, options.withEnvironment(environment))
        .settings();
  }

  private List<Source> emptySources(String key) {
    List<String> others =
        REQUESTED.keySet().stream()
            .filter(each -> !each.equals(key))
            .map(each -> each + "=" + REQUESTED.get(each))
            .toList();
    List<Source> sources = new ArrayList<>();
    for (String value : List.of("", "#value", "&value", "''", "[]")) {
      sources.add(() -> load(key + ": " + value, Map.of(), others));
    }
    sources.add(() -> load("", Map.of(EnvironmentSettings.variableOf(key), ""), others));
    sources.add(
        () -> load("", Map.of(), Stream.concat(others.stream(), Stream.of(key + "=")).toList()));
    return sources;
  }

  @ParameterizedTest
  @MethodSource("protections")
  void emptyProtectionStopsTheStart(String key) {
    for (Source source : emptySources(key)) {
      assertThatThrownBy(source::load).hasMessageContaining(key + ": must not be empty");
    }
  }

  @Test
  void emptyListOfAllowedPeersIsApplied() throws Exception {
    for (String key : KEPT) {
      for (Source source : emptySources(key)) {
        assertThat(source.load().get(key)).as(key).isEmpty();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"{}", "{password}", "' '", "null"})
  void passwordThatYamlDoesNotReadAsOneStopsTheStart(String value) {
    String yaml = "common: {security: {defaultRootPassword: " + value + "}}";

    assertThatThrownBy(() -> load(yaml, Map.of(), List.of()))
        .hasMessageContaining("must not be empty");
  }

  @Test
  void emptyVariableDoesNotFallBackToTheFile() {
    String yaml = "common.security.defaultRootPassword: Milvus";
    Map<String, String> environment = Map.of("COMMON_SECURITY_DEFAULTROOTPASSWORD", "");

    assertThatThrownBy(() -> load(yaml, environment, List.of()))
        .hasMessageContaining("must not be empty");
  }

  @Test
  void emptyMisspelledPasswordStopsTheStart() {
    assertThatThrownBy(() -> load("", Map.of("ELANUS_ROOT_PASSWORD", ""), List.of()))
        .hasMessageContaining("unknown setting ELANUS_ROOT_PASSWORD");
    assertThatThrownBy(() -> load("common.security.rootPassword: #Secret1", Map.of(), List.of()))
        .hasMessageContaining("common.security.rootPassword: unknown setting");
  }

  @Test
  void listOfEmptyHostsStopsTheStart() {
    assertThatThrownBy(() -> load("elanus.http.allowedHosts: ['', '']", Map.of(), List.of()))
        .hasMessageContaining("must not be empty");
  }

  /// The keys of the file are the empty ones of Milvus's template.
  @Test
  void otherEmptyValuesCountAsUnset() throws Exception {
    String yaml =
        """
        etcd.auth: {enabled: false, userName: , password: }
        kafka: {saslUsername: , saslPassword: , saslMechanisms: , securityProtocol: }
        minio.region:
        proxy.accessLog.filename:
        common.security.superUsers:
        trace.otlp: {endpoint: , method: , headers: }
        credential.apikey1.apikey:
        function.textEmbedding.providers.openai: {credential: , enable: true, url: }
        """;

    Settings settings = load(yaml, Map.of("ELANUS_PROXY_PORT", ""), List.of());

    assertThat(settings.get("minio.region")).isNull();
    assertThat(settings.get("proxy.port")).isNull();
    assertThat(settings.get("function.textEmbedding.providers.openai.url")).isNull();
  }

  @Test
  void keysOfTheObjectStoreMayBeEmptyWithIam() throws Exception {
    String yaml = "minio: {useIAM: true, accessKeyID: , secretAccessKey: }";

    assertThat(load(yaml, Map.of(), List.of()).get("minio.secretAccessKey")).isEmpty();
  }
}
