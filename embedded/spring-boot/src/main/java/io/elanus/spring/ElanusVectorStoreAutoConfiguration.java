package io.elanus.spring;

import io.elanus.server.embedded.Elanus;
import io.milvus.client.MilvusServiceClient;
import io.milvus.param.ConnectParam;
import io.milvus.param.R;
import io.milvus.param.collection.CreateDatabaseParam;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.ai.embedding.EmbeddingModel;
import org.springframework.ai.vectorstore.milvus.autoconfigure.MilvusServiceClientConnectionDetails;
import org.springframework.ai.vectorstore.milvus.autoconfigure.MilvusServiceClientProperties;
import org.springframework.ai.vectorstore.milvus.autoconfigure.MilvusVectorStoreProperties;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.Environment;

/// Connects the `VectorStore` of Spring AI's Milvus starter to the [Elanus] bean, unless the
/// application names another server in Spring AI's properties or in a bean of its own.
///
/// For the embedded server only, it also replaces those of Spring AI's defaults that cannot work
/// with a new server. A property that the application sets is never changed.
@AutoConfiguration(
    after = ElanusAutoConfiguration.class,
    beforeName =
        "org.springframework.ai.vectorstore.milvus.autoconfigure.MilvusVectorStoreAutoConfiguration")
@ConditionalOnClass({
  MilvusServiceClientConnectionDetails.class,
  MilvusServiceClient.class,
  EmbeddingModel.class
})
@ConditionalOnBean(ElanusAutoConfiguration.class)
@EnableConfigurationProperties({
  MilvusServiceClientProperties.class,
  MilvusVectorStoreProperties.class
})
public final class ElanusVectorStoreAutoConfiguration {
  private static final Logger log =
      LoggerFactory.getLogger(ElanusVectorStoreAutoConfiguration.class);
  private static final String PREFIX = "spring.ai.vectorstore.milvus.";

  private final Binder binder;
  private final MilvusServiceClientProperties client;
  private final MilvusVectorStoreProperties store;

  ElanusVectorStoreAutoConfiguration(
      Environment environment,
      MilvusServiceClientProperties client,
      MilvusVectorStoreProperties store) {
    this.binder = Binder.get(environment);
    this.client = client;
    this.store = store;
  }

  /// Spring AI's client depends on this bean, so it connects after the server has started, closes
  /// before the server stops, and sees the defaults that are set here. The bean is lazy so that
  /// they do not apply if the application has its own client, which may be that of another server.
  @Bean
  @Lazy
  @ConditionalOnMissingBean
  MilvusServiceClientConnectionDetails elanusConnectionDetails(
      Elanus server, ElanusProperties properties, ObjectProvider<EmbeddingModel> models) {
    URI uri = URI.create(server.uri());
    Address embedded = new Address(uri.getHost(), uri.getPort());
    if (isSet("client.host") || isSet("client.port") || isSet("client.uri")) {
      Address named = namedAddress();
      if (!List.of(embedded, new Address("localhost", embedded.port())).contains(named)) {
        log.warn(
            "Spring AI uses the server at {}:{}, as set in {}client, and not the embedded one; remove that address or set elanus.enabled=false",
            named.host(),
            named.port(),
            PREFIX);
        return named;
      }
    }
    if (!isSet("client.username") && !isSet("client.password") && !isSet("client.token")) {
      // Spring lowers the case of keys that come from environment variables.
      Map<String, String> settings = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
      settings.putAll(properties.settings());
      client.setPassword(settings.getOrDefault("common.security.defaultRootPassword", "Milvus"));
    }
    if (!isSet("initialize-schema")) {
      store.setInitializeSchema(true);
    }
    if (store.isInitializeSchema()) {
      if (!isSet("embedding-dimension")) {
        models.ifUnique(model -> store.setEmbeddingDimension(model.dimensions()));
      }
      if (!store.getDatabaseName().equals("default")) {
        createDatabaseIfAbsent(embedded, store.getDatabaseName());
      }
    }
    return embedded;
  }

  private boolean isSet(String property) {
    return binder
        .bind(PREFIX + property, String.class)
        .map(value -> !value.isBlank())
        .orElse(false);
  }

  /// Spring AI reads the URI only for secure connections, and otherwise falls back to localhost.
  private Address namedAddress() {
    if (!isSet("client.uri") || (isSet("client.host") && !client.isSecure())) {
      return new Address(isSet("client.host") ? client.getHost() : "localhost", client.getPort());
    }
    URI uri = URI.create(client.getUri());
    boolean isPlain = "http".equals(uri.getScheme()) && List.of("", "/").contains(uri.getPath());
    if (uri.getHost() == null || !(isPlain || client.isSecure())) {
      throw new IllegalStateException(
          PREFIX + "client.uri must be http://HOST:PORT, or a URL with client.secure=true");
    }
    return new Address(uri.getHost(), uri.getPort() < 0 ? client.getPort() : uri.getPort());
  }

  /// Spring AI creates only the collection, and its client cannot connect to a missing database.
  private void createDatabaseIfAbsent(Address server, String name) {
    ConnectParam.Builder connection =
        ConnectParam.newBuilder()
            .withHost(server.host())
            .withPort(server.port())
            .withAuthorization(client.getUsername(), client.getPassword());
    if (client.isSecure()) {
      connection.withUri("https://" + server.host() + ":" + server.port());
      ifSet(client.getToken(), connection::withToken);
      ifSet(client.getServerPemPath(), connection::withServerPemPath);
      ifSet(client.getServerName(), connection::withServerName);
      ifSet(client.getCaPemPath(), connection::withCaPemPath);
      ifSet(client.getClientPemPath(), connection::withClientPemPath);
      ifSet(client.getClientKeyPath(), connection::withClientKeyPath);
    }
    MilvusServiceClient admin = new MilvusServiceClient(connection.build());
    try {
      if (!dataOf(admin.listDatabases(), name).getDbNamesList().contains(name)) {
        dataOf(
            admin.createDatabase(CreateDatabaseParam.newBuilder().withDatabaseName(name).build()),
            name);
      }
    } finally {
      admin.close();
    }
  }

  private static void ifSet(@Nullable String value, Consumer<String> setter) {
    if (value != null && !value.isBlank()) {
      setter.accept(value);
    }
  }

  private static <T> T dataOf(R<T> response, String database) {
    if (response.getException() != null) {
      throw new IllegalStateException(
          "cannot create the database " + database + ": " + response.getMessage(),
          response.getException());
    }
    return response.getData();
  }

  private record Address(String host, int port) implements MilvusServiceClientConnectionDetails {
    @Override
    public String getHost() {
      return host;
    }

    @Override
    public int getPort() {
      return port;
    }
  }
}
