package io.elanus.bench.streaming;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService.LoadState;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;

/// A loaded collection with a primary key and a vector field, accessed through the proxy. Each
/// vector is generated deterministically from its key.
///
/// Thread-safe.
final class BenchCollection {
  static final String DB = "default";

  /// The vector dimension.
  static final int DIM = 4;

  private static final Map<String, String> FLAT = Map.of("index_type", "FLAT", "metric_type", "L2");

  private final BenchCluster cluster;
  private final String name;

  private BenchCollection(BenchCluster cluster, String name) {
    this.cluster = cluster;
    this.name = name;
  }

  static DdlRequest createRequest(String name) {
    FieldSchema key =
        FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema vector =
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "" + DIM));
    return new DdlRequest.CreateCollection(
        DB,
        new CollectionSchema(
            name, "", /* dynamicFieldEnabled= */ false, /* version= */ 1, List.of(key, vector)),
        /* shards= */ 1,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }

  /// Creates and loads a collection with a FLAT index.
  static BenchCollection createAndLoad(BenchCluster cluster, String name)
      throws InterruptedException {
    cluster.proxy().ddl(cluster.context(), createRequest(name)).join();
    cluster
        .proxy()
        .ddl(cluster.context(), new DdlRequest.CreateIndex(DB, name, "v", "i", FLAT, FLAT))
        .join();
    cluster
        .proxy()
        .ddl(
            cluster.context(),
            new DdlRequest.Load(DB, name, List.of(), /* replicas= */ 0, List.of()))
        .join();
    CollectionTarget target = new CollectionTarget(DB, name, List.of());
    while (cluster.proxy().loadStatus(cluster.context(), target).join().state()
        != LoadState.LOADED) {
      Thread.sleep(5);
    }
    return new BenchCollection(cluster, name);
  }

  /// Inserts rows with the keys `[first, first + count)`.
  CompletableFuture<WriteResponse> insert(long first, int count) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, count);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, count);
    for (int i = 0; i < count; i++) {
      keys.addInteger(first + i);
      vectors.addFloatVector(vector(first + i), 0);
    }
    List<NamedColumn> columns =
        List.of(
            new NamedColumn("id", /* dynamic= */ false, keys.build()),
            new NamedColumn("v", /* dynamic= */ false, vectors.build()));
    return cluster
        .proxy()
        .insert(cluster.context(), new WriteRequest.Insert(DB, name, "", columns, count, 0));
  }

  private static float[] vector(long key) {
    SplittableRandom random = new SplittableRandom(key);
    float[] vector = new float[DIM];
    for (int i = 0; i < DIM; i++) {
      vector[i] = (float) random.nextGaussian();
    }
    return vector;
  }

  /// Returns whether a query at `level` finds the row with this key.
  boolean contains(long key, ConsistencyLevel level) {
    ReadTarget target =
        new ReadTarget(DB, name, List.of(), "id in [" + key + "]", Map.of(), List.of("id"));
    QueryResponse response =
        cluster
            .proxy()
            .query(
                cluster.context(),
                new QueryRequest(
                    target, Map.of(), new Consistency(/* useDefault= */ false, level, 0)))
            .join();
    return response.columns().stream().anyMatch(column -> column.column().rows() == 1);
  }
}
