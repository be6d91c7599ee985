package io.elanus.examples.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.elanus.server.embedded.Elanus;
import io.elanus.server.embedded.ElanusExtension;
import io.milvus.client.MilvusServiceClient;
import io.milvus.param.ConnectParam;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.ai.document.Document;
import org.springframework.ai.vectorstore.VectorStore;
import org.springframework.ai.vectorstore.milvus.autoconfigure.MilvusServiceClientConnectionDetails;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;

class VectorStoreTest {
  private static final String LOGINS = "elanus.settings.common.security.authorizationEnabled=true";
  private static final String ROOT_PASSWORD =
      "elanus.settings.common.security.defaultRootPassword=change-this";

  @EnableAutoConfiguration
  static class Application {}

  record Address(String getHost, int getPort) implements MilvusServiceClientConnectionDetails {}

  record LastWriter(VectorStore store) implements DisposableBean {
    @Override
    public void destroy() {
      store.add(List.of(new Document("last words")));
    }
  }

  /// Starts an application. Properties that do not begin with `elanus` or `spring` are those of
  /// Spring AI's store.
  private static ConfigurableApplicationContext start(
      Consumer<GenericApplicationContext> beans, String... properties) {
    String[] arguments =
        Arrays.stream(properties)
            .map(property ->
                (property.matches("(elanus|spring).*") ? "--" : "--spring.ai.vectorstore.milvus.")
                    + property)
            .toArray(String[]::new);
    return new SpringApplicationBuilder(Application.class, WordCountModel.class)
        .properties("elanus.directory=")
        .initializers(context -> beans.accept((GenericApplicationContext) context))
        .run(arguments);
  }

  private static ConfigurableApplicationContext start(String... properties) {
    return start(_ -> {}, properties);
  }

  private static String find(ConfigurableApplicationContext context, String query) {
    return context.getBean(VectorStore.class).similaritySearch(query).getFirst().getText();
  }

  private static void assertAddsAndFinds(ConfigurableApplicationContext context) {
    context
        .getBean(VectorStore.class)
        .add(List.of(new Document("a boat leaves"), new Document("the sea is deep")));
    assertEquals("the sea is deep", find(context, "deep sea"));
  }

  private static void assertFailsToStart(String expected, String... properties) {
    String message =
        assertThrows(RuntimeException.class, () -> start(properties).close()).getMessage();
    assertTrue(message.contains(expected), message);
  }

  private static boolean hasCollection(String uri, String database) throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create(uri + "/v2/vectordb/collections/list"))
            .POST(HttpRequest.BodyPublishers.ofString("{\"dbName\": \"" + database + "\"}"));
    try (var http = HttpClient.newHttpClient()) {
      String response = http.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
      assertTrue(response.contains("\"code\":0"), response);
      return response.contains("vector_store");
    }
  }

  private static String embeddedUri(ConfigurableApplicationContext context) {
    return context.getBean(Elanus.class).uri();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"elanus.enabled=true", "spring.main.lazy-initialization=true", "client.host="})
  void usesTheEmbeddedServer(String property) throws Exception {
    try (var context = start(property)) {
      assertAddsAndFinds(context);
      assertTrue(hasCollection(embeddedUri(context), "default"));
    }
  }

  @Test
  void usesTheServerThatTheApplicationDefines() throws Exception {
    var server = Elanus.inMemory();
    try (var context = start(beans -> beans.registerBean(Elanus.class, () -> server))) {
      assertAddsAndFinds(context);
      assertTrue(hasCollection(server.uri(), "default"));
    }
  }

  @Test
  void recognizesTheAddressOfTheEmbeddedServer() throws Exception {
    int port;
    try (var free = new ServerSocket(0)) {
      port = free.getLocalPort();
    }

    try (var context =
        start(
            "elanus.settings.proxy.port=" + port, "client.host=localhost", "client.port=" + port)) {
      assertAddsAndFinds(context);
    }
  }

  @Test
  void keepsAWriteDuringShutdownInItsDatabase(@TempDir Path directory) throws Exception {
    String[] properties = {"elanus.directory=" + directory, "databaseName=notes"};
    start(beans -> beans.registerBean(LastWriter.class), properties).close();

    try (var context = start(properties)) {
      assertEquals("last words", find(context, "words"));
      assertTrue(hasCollection(embeddedUri(context), "notes"));
      assertFalse(hasCollection(embeddedUri(context), "default"));
    }
  }

  @Test
  void keepsTheSchemaPropertiesOfTheApplication() throws Exception {
    try (var context = start("initializeSchema=false")) {
      assertFalse(hasCollection(embeddedUri(context), "default"));
    }
    try (var context = start("embeddingDimension=3")) {
      assertThrows(RuntimeException.class, () -> assertAddsAndFinds(context));
    }
  }

  @Test
  void reportsADatabaseThatCannotBeCreated() {
    assertFailsToStart("cannot create the database 1st", "database-name=1st");
  }

  @ParameterizedTest
  @ValueSource(strings = {"database-name=notes", ROOT_PASSWORD})
  void signsInAsRoot(String property) {
    try (var context = start(LOGINS, property)) {
      assertAddsAndFinds(context);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"client.username=guest", "client.password=wrong", "client.token=guest:wrong"})
  void neverReplacesCredentialsWithThoseOfRoot(String property) {
    assertFailsToStart("auth check failure", LOGINS, ROOT_PASSWORD, property);
  }

  @Test
  void createsItsDatabaseOverTls(@TempDir Path directory) throws Exception {
    String script =
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=test -addext subjectAltName=DNS:test";
    assertEquals(
        0, new ProcessBuilder(script.split(" ")).directory(directory.toFile()).start().waitFor());

    try (var context =
        start(
            "elanus.settings.common.security.tlsMode=1",
            "elanus.settings.tls.serverPemPath=" + directory.resolve("cert.pem"),
            "elanus.settings.tls.serverKeyPath=" + directory.resolve("key.pem"),
            "client.secure=true",
            "client.server-pem-path=" + directory.resolve("cert.pem"),
            "client.server-name=test",
            "database-name=notes")) {
      assertAddsAndFinds(context);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"https://example.com", "http://example.com/notes", "example.com:19530"})
  void rejectsAUriThatSpringAiWouldIgnore(String uri) {
    assertFailsToStart("client.uri must be", "client.uri=" + uri);
  }

  @Nested
  class WithAnotherServer {
    @RegisterExtension final ElanusExtension other = new ElanusExtension();

    private int port() {
      return URI.create(other.uri()).getPort();
    }

    /// The schema is created there only on request, as without the starter.
    private void assertUsesTheOtherServer(
        Consumer<GenericApplicationContext> beans, String... properties) throws Exception {
      start(beans, properties).close();
      assertFalse(hasCollection(other.uri(), "default"));

      var all = new ArrayList<>(List.of(properties));
      all.addAll(List.of("initialize-schema=true", "embedding-dimension=64"));
      try (var context = start(beans, all.toArray(String[]::new))) {
        assertAddsAndFinds(context);
        assertTrue(hasCollection(other.uri(), "default"));
        assertFalse(hasCollection(embeddedUri(context), "default"));
      }
    }

    @ParameterizedTest
    @ValueSource(
        strings = {
          "client.host=127.0.0.1 client.port=%d",
          "client.port=%d",
          "client.uri=http://127.0.0.1:%d"
        })
    void usesTheAddressInTheProperties(String properties) throws Exception {
      assertUsesTheOtherServer(_ -> {}, properties.formatted(port()).split(" "));
    }

    @Test
    void usesTheConnectionDetailsOfTheApplication() throws Exception {
      assertUsesTheOtherServer(
          beans -> beans.registerBean(Address.class, () -> new Address("127.0.0.1", port())));
    }

    @Test
    void usesTheClientOfTheApplication() throws Exception {
      var connection = ConnectParam.newBuilder().withUri(other.uri()).build();
      assertUsesTheOtherServer(beans ->
          beans.registerBean(MilvusServiceClient.class, () -> new MilvusServiceClient(connection)));
    }

    @Test
    void startsNoServerIfDisabled() {
      try (var context =
          start(
              "elanus.enabled=false",
              "client.port=" + port(),
              "initialize-schema=true",
              "embedding-dimension=64")) {
        assertAddsAndFinds(context);
        assertEquals(0, context.getBeanNamesForType(Elanus.class).length);
      }
    }
  }
}
