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
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.LoadedSegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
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

  /// The default vector dimension.
  static final int DIM = 4;

  private static final Map<String, String> FLAT = Map.of("index_type", "FLAT", "metric_type", "L2");

  private final BenchCluster cluster;
  private final String name;
  private final int dim;

  private BenchCollection(BenchCluster cluster, String name, int dim) {
    this.cluster = cluster;
    this.name = name;
    this.dim = dim;
  }

  static DdlRequest createRequest(String name) {
    return createRequest(name, DIM);
  }

  private static DdlRequest createRequest(String name, int dim) {
    FieldSchema key =
        FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema vector =
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "" + dim));
    return new DdlRequest.CreateCollection(
        DB,
        new CollectionSchema(
            name, "", /* dynamicFieldEnabled= */ false, /* version= */ 1, List.of(key, vector)),
        /* shards= */ 1,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }

  /// Creates and loads a collection with the default dimension and a FLAT index.
  static BenchCollection createAndLoad(BenchCluster cluster, String name)
      throws InterruptedException {
    return createAndLoad(cluster, name, DIM, FLAT);
  }

  /// Creates and loads a collection with the given dimension and index parameters.
  static BenchCollection createAndLoad(
      BenchCluster cluster, String name, int dim, Map<String, String> params)
      throws InterruptedException {
    cluster.proxy().ddl(cluster.context(), createRequest(name, dim)).join();
    cluster
        .proxy()
        .ddl(cluster.context(), new DdlRequest.CreateIndex(DB, name, "v", "i", params, params))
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
    return new BenchCollection(cluster, name, dim);
  }

  /// Inserts rows with the keys `[first, first + count)`.
  CompletableFuture<WriteResponse> insert(long first, int count) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, count);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, dim, count);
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

  private float[] vector(long key) {
    SplittableRandom random = new SplittableRandom(key);
    float[] vector = new float[dim];
    for (int i = 0; i < dim; i++) {
      vector[i] = (float) random.nextGaussian();
    }
    return vector;
  }

  /// Flushes the collection and waits until every row is indexed and loaded.
  void flush() throws InterruptedException {
    cluster.proxy().flush(cluster.context(), DB, name).join();
    while (!isIndexed()) {
      Thread.sleep(50);
    }
  }

  private boolean isIndexed() {
    IndexStatus index =
        cluster
            .proxy()
            .describeIndexes(cluster.context(), DB, name, "")
            .join()
            .indexes()
            .getFirst();
    long loaded =
        cluster
            .proxy()
            .read(cluster.context(), QueryCoordService.listLoadedSegments(DB, name))
            .join()
            .segments()
            .stream()
            .mapToLong(LoadedSegment::rows)
            .sum();
    return index.pendingRows() == 0 && loaded == index.totalRows();
  }

  /// Searches for the neighbors of the vector generated from `key`.
  SearchResponse search(long key, ConsistencyLevel level, Map<String, String> params) {
    ByteBuffer query = ByteBuffer.allocate(4 * dim).order(ByteOrder.LITTLE_ENDIAN);
    query.asFloatBuffer().put(vector(key));
    ReadTarget target = new ReadTarget(DB, name, List.of(), "", Map.of(), List.of());
    SearchRequest request =
        new SearchRequest(
            target,
            new SearchRequest.Queries(DataType.FLOAT_VECTOR, List.of(query.array()), 1),
            params,
            new Consistency(/* useDefault= */ false, level, 0));
    return cluster.proxy().search(cluster.context(), request).join();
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
