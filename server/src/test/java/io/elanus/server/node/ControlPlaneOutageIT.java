package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.config.StartupException;
import io.elanus.server.storage.StorageBackends;
import io.elanus.wire.proto.milvus.CheckHealthRequest;
import io.elanus.wire.proto.milvus.ConnectRequest;
import io.elanus.wire.proto.milvus.ListDatabasesRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Takes the control plane from a cluster with authentication, whose nodes run in one JVM and
/// communicate over gRPC. Clients then use a proxy that has not served a request before.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
class ControlPlaneOutageIT {
  private static final JsonMapper JSON = new JsonMapper();
  private static final String CREDENTIALS = "root:Milvus";
  private static final Map<String, String> SETTINGS =
      Map.of(
          "proxy.port", "0",
          "common.http.managementPort", "0",
          "common.security.authorizationEnabled", "true",
          "rootCoord.dmlChannelNum", "2");

  private final List<AutoCloseable> open = new ArrayList<>();
  private final HttpClient http = register(HttpClient.newHttpClient());
  private final SystemThreads threads =
      register(new SystemThreads("stores", (_, fault) -> assertThat(fault).isNull()));
  private final MetaStore meta = register(new MemoryMetaStore(threads.clock(), threads.timers()));
  private final WalBackend wal = register(new MemoryWal());
  private final ObjectStore objects = register(new MemoryObjectStore());

  /// Incomplete while the nodes are cut off from the metadata store.
  private volatile CompletableFuture<Void> reachable = Futures.done();

  private record Shared(MetaStore meta, WalBackend wal, ObjectStore objects)
      implements StorageBackends {
    @Override
    public void close() {}
  }

  private <T extends AutoCloseable> T register(T resource) {
    open.add(resource);
    return resource;
  }

  @AfterEach
  void stop() throws Exception {
    reachable.complete(null);
    for (AutoCloseable resource : open.reversed()) {
      resource.close();
    }
  }

  private ClusterNode start(Role role) throws StartupException {
    // Only the responses are held back, because the watches would still report expired leases.
    MetaStore link =
        SessionGuard.intercept(
            MetaStore.class,
            meta,
            (_, call) ->
                call.apply(meta).thenCompose(response -> reachable.thenApply(_ -> response)));
    return start(role, link);
  }

  private ClusterNode start(Role role, MetaStore link) throws StartupException {
    return register(
        ClusterNode.start(
            List.of(role),
            Settings.of(SETTINGS),
            Tracer.NONE,
            "memory",
            _ -> new Shared(link, wal, objects)));
  }

  private JsonNode post(ClusterNode proxy, String route, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(
                URI.create("http://127.0.0.1:" + proxy.port() + "/v2/vectordb/" + route))
            .header("Authorization", "Bearer " + CREDENTIALS)
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
            .build();
    JsonNode response =
        JSON.readTree(http.send(request, HttpResponse.BodyHandlers.ofString()).body());
    assertThat(response.get("code").asInt()).as("%s: %s", route, response).isZero();
    return response.path("data");
  }

  private int probe(ClusterNode node, String path) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + node.managementPort() + path);
    return http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.discarding())
        .statusCode();
  }

  /// Polls until `condition` holds. The test's timeout bounds the wait.
  private static void await(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) {
      LockSupport.parkNanos(10_000_000);
      assertThat(Thread.interrupted()).as("timed out").isFalse();
    }
  }

  private MilvusServiceGrpc.MilvusServiceBlockingStub grpc(ClusterNode proxy) {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", proxy.port()).usePlaintext().build();
    register(channel::shutdownNow);
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
        Base64.getEncoder().encodeToString(CREDENTIALS.getBytes(StandardCharsets.UTF_8)));
    return MilvusServiceGrpc.newBlockingStub(channel)
        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  private void connectAndRead(ClusterNode proxy) throws Exception {
    var milvus = grpc(proxy);
    assertThat(milvus.connect(ConnectRequest.getDefaultInstance()).getIdentifier()).isPositive();
    assertThat(milvus.listDatabases(ListDatabasesRequest.getDefaultInstance()).getDbNamesList())
        .containsExactly("default");
    assertThat(
            milvus
                .showCollections(ShowCollectionsRequest.getDefaultInstance())
                .getCollectionNamesList())
        .containsExactly("c");
    assertThat(post(proxy, "collections/has", "{'collectionName':'absent'}").get("has").asBoolean())
        .isFalse();
    assertThat(post(proxy, "collections/describe", "{'collectionName':'c'}").get("load").asString())
        .isEqualTo("LoadStateLoaded");
    assertThat(post(proxy, "entities/search", "{'collectionName':'c','data':[[1,0]]}")).hasSize(2);
    assertThat(probe(proxy, "/readyz")).isEqualTo(200);
  }

  /// Returns a client of the metadata store whose calls fail whenever `fails` says so.
  private MetaStore failing(BooleanSupplier fails) {
    return SessionGuard.intercept(
        MetaStore.class,
        meta,
        (_, call) ->
            fails.getAsBoolean()
                ? CompletableFuture.failedFuture(DbException.of(ErrorCode.IO_FAILED))
                : call.apply(meta));
  }

  @Test
  void startsAlthoughItsFirstRequestsFail() throws Exception {
    AtomicInteger requests = new AtomicInteger();

    ClusterNode node = start(Role.DATA_NODE, failing(() -> requests.incrementAndGet() <= 3));

    assertThat(node.process().isAlive()).isTrue();
  }

  @Test
  void checkHealthNamesAProcessWithoutASessionUntilItStops() throws Exception {
    AtomicBoolean isCut = new AtomicBoolean();
    for (Role role :
        List.of(Role.COORDINATOR, Role.STREAMING_NODE, Role.QUERY_NODE, Role.DATA_NODE)) {
      start(role);
    }
    ClusterNode isolated = start(Role.DATA_NODE, failing(isCut::get));
    ClusterNode proxy = start(Role.PROXY);
    var milvus = grpc(proxy);
    CheckHealthRequest check = CheckHealthRequest.getDefaultInstance();
    await(() -> milvus.checkHealth(check).getIsHealthy());

    isCut.set(true);
    await(() -> !proxy.process().members().contains(isolated.process().id()));

    String reason =
        "datanode" + isolated.process().id() + ": no valid session in the metadata store";
    await(() -> milvus.checkHealth(check).getReasonsList().contains(reason));
    isolated.close();
    await(() ->
        milvus.checkHealth(check).getIsHealthy() && proxy.process().members().lost().isEmpty());
  }

  @Test
  void clientsConnectAndReadWithoutTheMetadataStore() throws Exception {
    ClusterNode coordinator = start(Role.COORDINATOR);
    ClusterNode streaming = start(Role.STREAMING_NODE);
    start(Role.QUERY_NODE);
    ClusterNode writer = start(Role.PROXY);
    ClusterNode reader = start(Role.PROXY);
    post(writer, "collections/create", "{'collectionName':'c','dimension':2}");
    post(writer, "entities/insert", "{'collectionName':'c','data':[{'id':1,'vector':[1,0]}]}");
    post(writer, "collections/flush", "{'collectionName':'c'}");
    post(writer, "entities/insert", "{'collectionName':'c','data':[{'id':2,'vector':[1,1]}]}");
    post(writer, "entities/search", "{'collectionName':'c','data':[[1,0]]}");

    reachable = new CompletableFuture<>();
    await(() -> !reader.process().isAlive() && !coordinator.process().isLeader());
    await(() -> reader.process().failsafe().mayRead());

    connectAndRead(reader);
    assertThat(probe(reader, "/healthz")).isEqualTo(500);

    reachable.complete(null);
    await(() -> reader.process().isAlive() && streaming.process().isAlive());
    post(reader, "entities/delete", "{'collectionName':'c','filter':'id in [3]'}");
    connectAndRead(reader);
  }
}
