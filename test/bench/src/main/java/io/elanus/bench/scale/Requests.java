package io.elanus.bench.scale;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.service.DdlRequest;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Builds the requests of the benchmarks. A collection has a generated key `id`, a vector `v` and
/// any number of INT64 fields.
///
/// Thread-safe.
final class Requests {
  static final String DB = "default";
  static final int DIM = 32;

  private static final Consistency STRONG =
      new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0);

  private Requests() {}

  static DdlRequest create(String name, int shards, int fields) {
    List<FieldSchema> schema = new ArrayList<>();
    schema.add(
        FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.AUTO_ID_PRIMARY_KEY));
    schema.add(
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "" + DIM)));
    while (schema.size() < fields) {
      schema.add(FieldSchema.of(0, "field" + schema.size(), DataType.INT64));
    }
    return new DdlRequest.CreateCollection(
        DB,
        new CollectionSchema(name, "", /* dynamicFieldEnabled= */ false, /* version= */ 1, schema),
        shards,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }

  static DdlRequest index(String name) {
    Map<String, String> params = Map.of("index_type", "FLAT", "metric_type", "L2");
    return new DdlRequest.CreateIndex(DB, name, "v", "i", params, params);
  }

  static DdlRequest load(String name) {
    return new DdlRequest.Load(DB, name, List.of(), /* replicas= */ 0, List.of());
  }

  /// Inserts random vectors into a collection without further fields.
  static WriteRequest.Insert insert(String name, int rows, Rng rng) {
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, rows);
    for (int i = 0; i < rows; i++) {
      vectors.addFloatVector(vector(rng), 0);
    }
    List<NamedColumn> columns =
        List.of(new NamedColumn("v", /* dynamic= */ false, vectors.build()));
    return new WriteRequest.Insert(DB, name, "", columns, rows, 0);
  }

  private static float[] vector(Rng rng) {
    float[] vector = new float[DIM];
    for (int i = 0; i < DIM; i++) {
      vector[i] = (float) rng.nextDouble();
    }
    return vector;
  }

  /// Returns a Strong query that finds no row.
  static QueryRequest query(String name) {
    return new QueryRequest(
        new ReadTarget(DB, name, List.of(), "id < 0", Map.of(), List.of("id")), Map.of(), STRONG);
  }

  /// Returns a Strong search for the neighbors of a random vector.
  static SearchRequest search(String name, int topK, List<String> outputs, Rng rng) {
    ByteBuffer query = ByteBuffer.allocate(4 * DIM).order(ByteOrder.LITTLE_ENDIAN);
    query.asFloatBuffer().put(vector(rng));
    return new SearchRequest(
        new ReadTarget(DB, name, List.of(), "", Map.of(), outputs),
        new SearchRequest.Queries(DataType.FLOAT_VECTOR, List.of(query.array()), 1),
        Map.of("anns_field", "v", "topk", "" + topK),
        STRONG);
  }
}
