package io.elanus.it.replication;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import io.elanus.base.error.DbException;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.SystemClock;
import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.Endpoint;
import io.elanus.cli.replication.ReplicationAdmin;
import io.elanus.cli.replication.ReplicationAdmin.Joining;
import io.elanus.frontend.grpc.client.ReplicationClient;
import io.elanus.frontend.grpc.convert.ReplicateConfigConverter;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.rpc.GrpcReplicationConnector;
import io.elanus.server.rpc.ReplicationTlsConfig;
import io.elanus.server.transport.EventLoops;
import io.elanus.testkit.BackgroundWork;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.proto.common.MessageID;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.AllocTimestampRequest;
import io.elanus.wire.proto.milvus.DumpMessagesRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.proto.milvus.UpdateReplicateConfigurationRequest;
import io.elanus.wire.proto.newer.CreateSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreSnapshotResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.FindStatus;
import io.elanus.wire.service.ReplicationRequest.Verify;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.LinkStatus;
import io.elanus.wire.service.ReplicationResponse.ReplicationStatus;
import io.elanus.wire.service.ReplicationResponse.Verification;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.milvus.v2.service.vector.request.InsertReq;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/// An embedded server with its own cluster id and two PChannels, and the clients that tests use on
/// it. The row helpers work on collections from [#create].
final class Site implements AutoCloseable {
  static final int CHANNELS = 2;
  static final ReplicationTlsConfig NO_TLS = new ReplicationTlsConfig("", "", "");

  final String id;
  private final @Nullable Path directory;
  private final Map<String, String> settings = new HashMap<>();
  private final EventLoops loops =
      new EventLoops("site", /* threads= */ 1, Thread::startVirtualThread);
  private final ByteArrayOutputStream output = new ByteArrayOutputStream();

  final BackgroundWork background = BackgroundWork.onFreePort();
  private final RestClient rest;
  private final ManagedChannel channel;
  private Elanus db;
  private String token = "";
  private ReplicationTlsConfig tls = NO_TLS;

  /// A call of the command line's client.
  interface Command {
    boolean run(ReplicationAdmin admin);
  }

  /// Starts a server, which keeps its data in memory if `directory` is null.
  Site(String id, @Nullable Path directory, Map<String, String> overrides) {
    this.id = id;
    this.directory = directory;
    settings.put("msgChannel.chanNamePrefix.cluster", id);
    settings.put("rootCoord.dmlChannelNum", Integer.toString(CHANNELS));
    settings.put("quotaAndLimits.flushRate.enabled", "false");
    settings.putAll(background.settings(overrides));
    db = start(directory, settings);
    URI address = URI.create(db.uri());
    settings.put("proxy.port", Integer.toString(address.getPort()));
    rest = new RestClient(db.uri());
    channel =
        ManagedChannelBuilder.forAddress(address.getHost(), address.getPort())
            .usePlaintext()
            .build();
  }

  static Site inMemory(String id) {
    return new Site(id, /* directory= */ null, Map.of());
  }

  private static Elanus start(@Nullable Path directory, Map<String, String> settings) {
    try {
      return directory == null ? Elanus.inMemory(settings) : Elanus.start(directory, settings);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Polls until `condition` holds, bounded only by the test's timeout.
  static void await(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      if (Thread.currentThread().isInterrupted()) {
        throw new AssertionError("the condition does not hold");
      }
      new CompletableFuture<Void>().completeOnTimeout(null, 20, TimeUnit.MILLISECONDS).join();
    }
  }

  void stop() {
    db.close();
  }

  /// Starts the server again on the same port.
  void restart() {
    db.close();
    db = start(directory, settings);
  }

  /// Sets the token of the replication clients.
  void useToken(String value) {
    token = value;
  }

  /// Sets the TLS settings of the replication clients.
  void useTls(ReplicationTlsConfig config) {
    tls = config;
  }

  String uri() {
    return rest.uri();
  }

  RestClient rest() {
    return rest;
  }

  ManagedChannel channel() {
    return channel;
  }

  /// Returns a stub that logs in with `credentials`, unless they are empty.
  MilvusServiceBlockingStub stub(String credentials) {
    Metadata headers = new Metadata();
    if (!credentials.isEmpty()) {
      headers.put(
          Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
          Base64.getEncoder().encodeToString(credentials.getBytes(UTF_8)));
    }
    return MilvusServiceGrpc.newBlockingStub(channel)
        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  // Replication.

  /// Returns the topology entry of a cluster with the default channel names.
  static Cluster cluster(String id, String uri, int channels) {
    return new Cluster(
        id,
        new Connection(uri, ""),
        IntStream.range(0, channels).mapToObj(i -> PChannel.of(id + "-rootcoord-dml", i)).toList());
  }

  Cluster cluster() {
    return new Cluster(id, new Connection(uri(), token), cluster(id, uri(), CHANNELS).pchannels());
  }

  /// Returns the topology in which this cluster replicates to `target`.
  ReplicateConfig topologyWith(Cluster target) {
    return new ReplicateConfig(List.of(cluster(), target), List.of(new Link(id, target.id())));
  }

  Joining joining() {
    return new Joining(token, /* advertisedUri= */ null, /* awaitCopy= */ true);
  }

  private <T> T withClient(Function<ReplicationClient, CompletableFuture<T>> call) {
    try (ReplicationClient client =
        new GrpcReplicationConnector(loops, SystemClock.INSTANCE, tls)
            .connect(new Connection(uri(), token))) {
      return call.apply(client).orTimeout(1, TimeUnit.MINUTES).join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof DbException error ? error : e;
    }
  }

  ReplicationResponse call(ReplicationRequest request) {
    return withClient(client -> client.call(CallContext.background("test"), request));
  }

  void update(ReplicateConfig topology) {
    UpdateReplicateConfigurationRequest request =
        UpdateReplicateConfigurationRequest.newBuilder()
            .setReplicateConfiguration(ReplicateConfigConverter.toProto(topology))
            .build();
    try (ApiClient client = apiClient()) {
      client.call("default", stub -> stub.updateReplicateConfiguration(request));
    }
  }

  private ApiClient apiClient() {
    return new ApiClient(
        new Endpoint(
            Endpoint.parse(uri()),
            token,
            pathOrNull(tls.authorities()),
            pathOrNull(tls.certificate()),
            pathOrNull(tls.key())),
        "--token");
  }

  private static @Nullable Path pathOrNull(String file) {
    return file.isEmpty() ? null : Path.of(file);
  }

  /// Runs `command` against this cluster, and returns whether it succeeded.
  boolean admin(Command command) {
    output.reset();
    PrintStream out = new PrintStream(output, /* autoFlush= */ true, UTF_8);
    try (ApiClient client = apiClient()) {
      return command.run(new ReplicationAdmin(client, out::println, _ -> {}));
    }
  }

  /// Returns what the last command printed.
  String output() {
    return output.toString(UTF_8);
  }

  /// Adds `target` as a secondary and waits for its initial copy.
  void add(Site target) {
    assertThat(admin(admin -> admin.add(target.uri(), target.joining()))).isTrue();
  }

  void switchOverTo(Site target) {
    assertThat(admin(admin -> admin.switchover(target.id))).isTrue();
  }

  void promote() {
    assertThat(admin(admin -> admin.promote(/* confirmed= */ true))).isTrue();
  }

  /// Replaces the data of `target` with a copy of this cluster's.
  void resync(Site target) {
    assertThat(
            admin(admin ->
                admin.resync(
                    target.uri(), target.joining(), /* confirmed= */ true, /* force= */ false)))
        .isTrue();
  }

  ReplicationStatus status() {
    return (ReplicationStatus) call(new FindStatus());
  }

  /// Waits until the link to `target` is in `state`, and returns its status.
  LinkStatus awaitLink(Site target, LinkState state) {
    List<LinkStatus> found = new ArrayList<>();
    await(() ->
        found.addAll(
            status().links().stream()
                .filter(link -> link.target().equals(target.id) && link.state() == state)
                .toList()));
    return found.getFirst();
  }

  /// Asserts that `target` has the same catalog and rows. On return it has received all earlier
  /// writes.
  Verification assertAgreesWith(Site target) {
    awaitLink(target, LinkState.STREAMING);
    Verification result = (Verification) call(new Verify(target.id));
    assertThat(result.differences()).isEmpty();
    assertThat(result.inconclusive()).isEmpty();
    return result;
  }

  /// Returns the messages of `pchannel` that follow the position `start`, up to the current time.
  List<WalMessage> dump(PChannel pchannel, MessageID start) {
    MilvusServiceBlockingStub stub = stub(token);
    long now = stub.allocTimestamp(AllocTimestampRequest.getDefaultInstance()).getTimestamp();
    List<WalMessage> messages = new ArrayList<>();
    stub.dumpMessages(
            DumpMessagesRequest.newBuilder()
                .setPchannel(pchannel.name())
                .setStartMessageId(start)
                .setEndTimetick(now)
                .build())
        .forEachRemaining(response -> {
          assertThat(response.getStatus().getReason()).isEmpty();
          messages.add(MessageCodec.decode(response.getMessage().getPayload().toByteArray()));
        });
    return messages;
  }

  // Data.

  /// Creates a loaded collection with two shards, the key `id`, a `vector` of `dim` dimensions and
  /// dynamic keys.
  void create(String collection, int dim) {
    rest.postOk(
        "collections/create",
        "{'collectionName':'%s','dimension':%d,'metricType':'L2','params':{'shardsNum':2}}"
            .formatted(collection, dim));
  }

  /// Inserts two-dimensional rows with the given keys.
  void insert(String collection, long... keys) {
    rest.postOk("entities/insert", rows(collection, keys));
  }

  private static String rows(String collection, long... keys) {
    return LongStream.of(keys)
        .mapToObj(key -> "{'id':%d,'vector':[%d,1]}".formatted(key, key))
        .collect(Collectors.joining(",", "{'collectionName':'" + collection + "','data':[", "]}"));
  }

  /// Creates a collection and inserts random vectors with the keys 0 to `count - 1` in one request.
  void createWithRandomRows(String collection, int dim, int count) {
    Random random = new Random(1);
    List<JsonObject> rows = new ArrayList<>();
    for (int key = 0; key < count; key++) {
      float[] vector = new float[dim];
      for (int i = 0; i < dim; i++) {
        vector[i] = random.nextFloat();
      }
      rows.add(SdkCalls.row(key, /* version= */ 0, vector));
    }
    try (SdkCalls.CloseableClient sdk = SdkCalls.open(uri())) {
      SdkCalls.createAndLoadCollection(sdk.client(), collection, dim);
      sdk.client().insert(InsertReq.builder().collectionName(collection).data(rows).build());
    }
  }

  void delete(String collection, long key) {
    rest.postOk(
        "entities/delete",
        "{'collectionName':'%s','filter':'id in [%d]'}".formatted(collection, key));
  }

  void flush(String collection) {
    rest.postOk("collections/flush", "{'collectionName':'%s'}".formatted(collection));
  }

  void assertRejectsWrites(String collection) {
    assertThat(rest.post("entities/insert", rows(collection, -1)).toString())
        .contains("cluster is not primary");
    assertThat(
            rest.post("collections/drop", "{'collectionName':'%s'}".formatted(collection))
                .toString())
        .contains("cluster is not primary");
  }

  /// Returns all fields of the rows that match `filter`, in key order, once the collection is
  /// loaded.
  JsonArray query(String collection, String filter) {

    rest.awaitLoaded(collection);
    return rest.postOk(
            "entities/query",
            "{'collectionName':'%s','filter':'%s','outputFields':['*'],'limit':1000,'consistencyLevel':'Strong'}"
                .formatted(collection, filter))
        .getAsJsonArray();
  }

  List<Long> keys(String collection, String filter) {
    return query(collection, filter).asList().stream()
        .map(row -> row.getAsJsonObject().get("id").getAsLong())
        .toList();
  }

  List<Long> keys(String collection) {
    return keys(collection, "");
  }

  List<String> collections() {
    return rest.postOk("collections/list", "{}").getAsJsonArray().asList().stream()
        .map(JsonElement::getAsString)
        .toList();
  }

  /// Creates the snapshot `name`. The Java SDK has no snapshot calls.
  void snapshot(String collection, String name) {
    assertThat(
            unary(
                    "CreateSnapshot",
                    CreateSnapshotRequest.newBuilder()
                        .setCollectionName(collection)
                        .setName(name)
                        .build(),
                    Status.getDefaultInstance())
                .getReason())
        .isEmpty();
  }

  /// Restores a snapshot into the new collection `target`, waits for the job, and loads the
  /// collection.
  void restore(String collection, String name, String target) {
    restore(collection, name, target, () -> {});
  }

  void restore(String collection, String name, String target, Runnable meanwhile) {
    RestoreSnapshotResponse response =
        unary(
            "RestoreSnapshot",
            RestoreSnapshotRequest.newBuilder()
                .setCollectionName(collection)
                .setName(name)
                .setTargetCollectionName(target)
                .build(),
            RestoreSnapshotResponse.getDefaultInstance());
    assertThat(response.getStatus().getReason()).isEmpty();
    meanwhile.run();
    await(() ->
        rest.postOk("jobs/snapshot/describe", "{'jobId':'%d'}".formatted(response.getJobId()))
            .toString()
            .matches(".*(Completed|Failed).*"));
    rest.postOk("collections/load", "{'collectionName':'%s'}".formatted(target));
  }

  private <Q extends com.google.protobuf.Message, R extends com.google.protobuf.Message> R unary(
      String name, Q request, R prototype) {
    MethodDescriptor<Q, R> method =
        MethodDescriptor.newBuilder(
                ProtoUtils.marshaller(request), ProtoUtils.marshaller(prototype))
            .setType(MethodDescriptor.MethodType.UNARY)
            .setFullMethodName(MilvusServiceGrpc.SERVICE_NAME + "/" + name)
            .build();
    return ClientCalls.blockingUnaryCall(channel, method, CallOptions.DEFAULT, request);
  }

  @Override
  public void close() {
    channel.shutdownNow();
    rest.close();
    loops.close();
    db.close();
  }
}
