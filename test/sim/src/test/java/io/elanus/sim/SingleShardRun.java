package io.elanus.sim;

import static io.elanus.sim.SimClient.DATABASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Deadline;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationConnector;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/// A simulated cluster with a collection of one shard. Odd seeds run three processes with all
/// roles, if the WAL is in the object store.
final class SingleShardRun {
  static final Map<String, String> OBJECT_WAL = Map.of("mq.type", SimObjectWal.TYPE);

  static final String NAME = "one_shard";

  final Violations violations = new Violations(EnumSet.allOf(Checker.class));
  final Rng rng;
  final SimScheduler scheduler;
  final SimNetwork network;
  final SimMachine client;
  final SimCluster cluster;

  SingleShardRun(long seed, int replicas, Map<String, String> overrides) {
    rng = new Rng(seed);
    scheduler = new SimScheduler(rng.split("schedule"));
    network = new SimNetwork(scheduler, rng.split("network"), Mutation.NONE);
    network.makeStoresReliable();
    client = new SimMachine(scheduler, rng.split("client"), "client", violations::reportFault);
    Map<String, String> settings = new TreeMap<>(SimCluster.SETTINGS);
    settings.putAll(overrides);
    if (seed % 2 == 1 && settings.containsKey("mq.type")) {
      settings.put(SimCluster.NODES, "3");
    }
    settings.put("dataCoord.segment.maxRows", "64");
    SimIdentity identity = new SimIdentity(settings, _ -> ReplicationConnector.NONE);
    cluster = new SimCluster(scheduler, network, rng, violations, Mutation.NONE, identity);
    scheduler.run(Duration.ofSeconds(3), () -> false);
    create();
    load(replicas);
  }

  private void create() {
    List<FieldSchema> fields =
        List.of(
            FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(0, "value", DataType.INT64),
            FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2")));
    Map<String, String> index = Map.of("index_type", "FLAT", "metric_type", "L2");
    for (DdlRequest request :
        List.of(
            new DdlRequest.CreateCollection(
                DATABASE,
                new CollectionSchema(
                    NAME, "", /* dynamicFieldEnabled= */ false, /* version= */ 0, fields),
                /* shards= */ 1,
                /* partitions= */ 0,
                new DdlRequest.CreateCollection.Options(ConsistencyLevel.STRONG, Map.of())),
            new DdlRequest.CreateIndex(DATABASE, NAME, "v", "", index, Map.of()))) {
      await(proxy().ddl(context(), request));
    }
  }

  void load(int replicas) {
    await(
        proxy()
            .ddl(context(), new DdlRequest.Load(DATABASE, NAME, List.of(), replicas, List.of())));
    await(read());
  }

  void pass(Duration duration) {
    scheduler.run(duration, () -> false);
  }

  ProxyApi proxy() {
    List<String> up = cluster.proxies();
    String address = up.isEmpty() ? "nobody" : up.get(rng.nextInt(up.size()));
    return network.client(client, address, ProxyApi.class);
  }

  CallContext context() {
    return new CallContext(Deadline.after(client.clock(), Duration.ofSeconds(10)), "test");
  }

  CompletableFuture<?> insert(long key) {
    var columns = SharedRows.columns(List.of(key));
    return proxy()
        .insert(
            context(),
            new WriteRequest.Insert(
                DATABASE, NAME, "", columns, /* rowCount= */ 1, /* schemaTimestamp= */ 0));
  }

  CompletableFuture<List<Long>> read() {
    return read(ConsistencyLevel.STRONG);
  }

  CompletableFuture<List<Long>> read(ConsistencyLevel level) {
    QueryRequest request =
        new QueryRequest(
            new ReadTarget(DATABASE, NAME, List.of(), "id > 0", Map.of(), List.of("id")),
            Map.of(),
            new Consistency(/* useDefault= */ false, level, 0));
    return proxy()
        .query(context(), request)
        .thenApply(response -> {
          Column ids = SimClient.column(response, "id");
          return IntStream.range(0, ids.rows()).mapToObj(ids::longAt).toList();
        });
  }

  /// Runs `operation` again 50 ms after each success or failure.
  void repeat(Supplier<CompletableFuture<?>> operation) {
    Futures.call(() -> operation.get().thenRun(() -> {}))
        .whenComplete((_, _) -> scheduler.after(50_000_000, () -> repeat(operation)));
  }

  <T> T await(CompletableFuture<T> response) {
    scheduler.run(Duration.ofSeconds(11), response::isDone);
    assertThat(response).isDone();
    return response.join();
  }
}
