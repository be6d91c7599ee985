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
import io.elanus.server.node.ClusterProcess;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationConnector;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests Strong reads of a collection with one shard, which take no timestamp if the WAL is in the
/// object store (rule C-13). The collection of a [Simulation] has two shards. Odd seeds run three
/// processes with all roles.
class ObjectWalSimulationTest {
  private static final String NAME = "one_shard";

  @Test
  void strongReadOfOneShardDoesNotWaitForAnUpload() {
    Run run = new Run(/* seed= */ 1);
    run.await(run.insert(1));
    run.cluster
        .processes()
        .keySet()
        .forEach(machine -> run.network.partition(machine, SimObjects.HOST));
    CompletableFuture<?> stuck = run.insert(2);
    run.scheduler.run(Duration.ofSeconds(1), () -> false);

    assertThat(run.await(run.read())).containsExactly(1L);

    run.scheduler.run(Duration.ofSeconds(7), () -> false);
    assertThat(run.cluster.processes().values()).allMatch(SimCluster::isReady);
    assertThat(stuck).isNotDone();
    run.cluster.heal();
    run.await(run.insert(3));
    assertThat(run.await(run.read())).containsExactly(1L, 2L, 3L);
  }

  @Test
  void nodesKeepTheirWorkAndServeReadsWithoutTheMetadataStore() {
    Run run = new Run(/* seed= */ 1);
    run.await(run.insert(1));
    run.scheduler.run(Duration.ofSeconds(1), () -> false);
    var ids = run.cluster.processes().values().stream().map(ClusterProcess::id).toList();

    run.cluster.interruptMetaStore(Duration.ofSeconds(20));

    for (int second = 0; second < 30; second++) {
      CompletableFuture<List<Long>> read = run.read();
      run.scheduler.run(Duration.ofSeconds(2), read::isDone);
      assertThat(read).as("after %s s", second).isCompletedWithValue(List.of(1L));
      run.scheduler.run(Duration.ofSeconds(1), () -> false);
    }
    run.await(run.insert(2));
    assertThat(run.cluster.processes().values()).map(ClusterProcess::id).isEqualTo(ids);
    assertThat(run.violations.all()).isEmpty();
  }

  static LongStream seeds() {
    return SimRuns.seeds(1, 8);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("full")
  void strongReadsSeeEveryKeyThatWasAcknowledgedOrReadBefore(long seed) {
    Run run = new Run(seed);
    Set<Long> known = new TreeSet<>();
    List<Long> missed = new ArrayList<>();
    long[] next = {0};
    Supplier<CompletableFuture<?>> write =
        () -> {
          long key = ++next[0];
          return run.insert(key).thenRun(() -> known.add(key));
        };
    Supplier<CompletableFuture<?>> read =
        () -> {
          Set<Long> required = new TreeSet<>(known);
          return run.read()
              .thenAccept(keys -> {
                keys.forEach(required::remove);
                missed.addAll(required);
                known.addAll(keys);
              });
        };
    List.of(write, write, read, read).forEach(run::repeat);
    FaultInjector faults = new FaultInjector(run.scheduler, run.cluster, run.rng.split("faults"));

    faults.start();
    run.scheduler.run(Duration.ofSeconds(15), () -> false);
    faults.stop();
    int before = known.size();
    run.scheduler.run(Duration.ofSeconds(90), () -> known.size() > before + 20);

    assertThat(missed).isEmpty();
    assertThat(known).hasSizeGreaterThan(before + 20);
    assertThat(run.violations.all()).isEmpty();
  }

  private static final class Run {
    final Violations violations = new Violations(EnumSet.allOf(Checker.class));
    final Rng rng;
    final SimScheduler scheduler;
    final SimNetwork network;
    final SimMachine client;
    final SimCluster cluster;

    Run(long seed) {
      rng = new Rng(seed);
      scheduler = new SimScheduler(rng.split("schedule"));
      network = new SimNetwork(scheduler, rng.split("network"), Mutation.NONE);
      network.makeStoresReliable();
      client = new SimMachine(scheduler, rng.split("client"), "client", violations::reportFault);
      Map<String, String> settings = new TreeMap<>(SimCluster.SETTINGS);
      settings.put("mq.type", SimObjectWal.TYPE);
      if (seed % 2 == 1) {
        settings.put(SimCluster.NODES, "3");
      }
      settings.put("dataCoord.segment.maxRows", "64");
      SimIdentity identity = new SimIdentity(settings, _ -> ReplicationConnector.NONE);
      cluster = new SimCluster(scheduler, network, rng, violations, Mutation.NONE, identity);
      scheduler.run(Duration.ofSeconds(3), () -> false);
      create();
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
              new DdlRequest.CreateIndex(DATABASE, NAME, "v", "", index, Map.of()),
              new DdlRequest.Load(DATABASE, NAME, List.of(), /* replicas= */ 1, List.of()))) {
        await(proxy().ddl(context(), request));
      }
      await(read());
    }

    private ProxyApi proxy() {
      List<String> up = cluster.proxies();
      String address = up.isEmpty() ? "nobody" : up.get(rng.nextInt(up.size()));
      return network.client(client, address, ProxyApi.class);
    }

    private CallContext context() {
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
      QueryRequest request =
          new QueryRequest(
              new ReadTarget(DATABASE, NAME, List.of(), "id > 0", Map.of(), List.of("id")),
              Map.of(),
              new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0));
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
}
