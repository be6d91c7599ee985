package outside;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.JsonParser;
import dev.langchain4j.data.embedding.Embedding;
import dev.langchain4j.data.segment.TextSegment;
import dev.langchain4j.store.embedding.EmbeddingSearchRequest;
import dev.langchain4j.store.embedding.milvus.MilvusEmbeddingStore;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.embedded.ElanusExtension;
import io.milvus.common.clientenum.ConsistencyLevelEnum;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Runs without the optional artifacts.
class EmbeddedTest {
  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  @Test
  void servesLangChain4j() {
    var store =
        MilvusEmbeddingStore.builder()
            .uri(db.uri())
            .dimension(2)
            .consistencyLevel(ConsistencyLevelEnum.STRONG)
            .build();
    store.add(Embedding.from(new float[] {1, 0}), TextSegment.from("north"));
    store.add(Embedding.from(new float[] {0, 1}), TextSegment.from("east"));

    var query = EmbeddingSearchRequest.builder().queryEmbedding(Embedding.from(new float[] {1, 9}));

    assertEquals("east", store.search(query.build()).matches().getFirst().embedded().text());
  }

  @Test
  void relocatesEveryClass() throws Exception {
    assertEquals(List.of(), Support.unrelocatedEntries(Elanus.class));
  }

  @Test
  void servesMetrics() throws Exception {
    int port;
    try (var free = new ServerSocket(0)) {
      port = free.getLocalPort();
    }

    try (var _ = Elanus.inMemory(Map.of("common.http.managementPort", Integer.toString(port)));
        var in = URI.create("http://127.0.0.1:" + port + "/metrics").toURL().openStream()) {
      assertTrue(new String(in.readAllBytes(), UTF_8).contains("# TYPE"));
    }
  }

  @Test
  void analyzesEnglish() throws Exception {
    String response = Support.analyze(db.uri(), "{'type': 'english'}", "the running dogs");

    assertTrue(response.contains("\"dog\""), response);
  }

  @ParameterizedTest
  @FieldSource("outside.LanguagesTest#CASES")
  void namesTheMissingLanguageArtifact(LanguagesTest.Case example) throws Exception {
    String response = Support.analyze(db.uri(), example.params(), example.text());

    assertTrue(response.contains("requires the dependency io.elanus:elanus-languages"), response);
  }

  @Test
  void namesTheMissingModelArtifacts() throws Exception {
    try (var server = Elanus.inMemory(Map.of("elanus.model.folder", System.getenv("MODELS")))) {
      String response =
          Support.post(
              server.uri(),
              "collections/create",
              """
              {'collectionName': 'c', 'schema': {
                'fields': [
                  {'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},
                  {'fieldName': 't', 'dataType': 'VarChar', 'elementTypeParams': {'max_length': 9}},
                  {'fieldName': 'v', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': 4}}],
                'functions': [{
                  'name': 'f', 'type': 'TextEmbedding',
                  'inputFieldNames': ['t'], 'outputFieldNames': ['v'],
                  'params': {'provider': 'onnx', 'model_name': 'embedder'}}]}}
              """);

      assertTrue(response.contains("require com.microsoft.onnxruntime:onnxruntime"), response);
    }
  }

  /// Each codec is another library, which is either relocated or has native code.
  @ParameterizedTest
  @ValueSource(
      strings = {"delta-zstd-v2", "dictionary-snappy-v2", "lengths-lz4-v1", "split-brotli-v2"})
  @Timeout(120)
  void importsParquet(String layout) throws Exception {
    try (var server = Elanus.inMemory(Map.of("elanus.import.folder", System.getenv("PARQUET")))) {
      Support.post(
          server.uri(),
          "collections/create",
          "{'collectionName': 'c', 'dimension': 2, 'vectorFieldName': 'v'}");
      String created =
          Support.post(
              server.uri(),
              "jobs/import/create",
              "{'collectionName': 'c', 'files': [['types-%s-7.parquet']]}".formatted(layout));
      String job = JsonParser.parseString(created).getAsJsonObject().get("data").toString();

      String state;
      do {
        state = Support.post(server.uri(), "jobs/import/describe", job);
      } while (!state.matches("(?s).*\"state\":\"(Completed|Failed)\".*"));

      assertFalse(state.contains("Failed"), state);
    }
  }

  /// Covers SEC 1, PKCS #1 and PKCS #8, because the jar contains only part of Bouncy Castle.
  @ParameterizedTest
  @ValueSource(
      strings = {"ecparam -genkey -name prime256v1", "genrsa -traditional 2048", "genrsa 2048"})
  void servesTls(String keyCommand, @TempDir Path directory) throws Exception {
    String script =
        "openssl %s >key.pem && openssl req -x509 -key key.pem -out cert.pem -subj /CN=test"
            + " -addext subjectAltName=IP:127.0.0.1";
    var openssl = new ProcessBuilder("sh", "-c", script.formatted(keyCommand));
    assertEquals(0, openssl.directory(directory.toFile()).start().waitFor());
    Path certificate = directory.resolve("cert.pem");
    var settings =
        Map.of(
            "common.security.tlsMode", "1",
            "tls.serverPemPath", certificate.toString(),
            "tls.serverKeyPath", directory.resolve("key.pem").toString());

    try (var server = Elanus.inMemory(settings)) {
      String response = Support.send(trusting(certificate), server.uri(), "databases/list", "{}");

      assertTrue(server.uri().startsWith("https:") && response.contains("default"), response);
    }
  }

  private static HttpClient trusting(Path certificate) throws Exception {
    var keys = KeyStore.getInstance("PKCS12");
    keys.load(null, null);
    try (var in = Files.newInputStream(certificate)) {
      keys.setCertificateEntry("a", CertificateFactory.getInstance("X.509").generateCertificate(in));
    }
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(keys);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return HttpClient.newBuilder().sslContext(context).build();
  }
}
