package io.elanus.sim;

import static io.elanus.sim.SimClient.DATABASE;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DdlRequest;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/// A collection with the keys from 1 on, whose texts [SimModel] embeds as the vectors that the rows
/// were written with.
///
/// Confined to the simulation thread.
final class TextRows {
  static final String NAME = "texts";
  static final String EMBEDDING = "embedding";

  private final SimClient client;
  private int rows;

  TextRows(SimClient client) {
    this.client = client;
  }

  static List<DdlRequest> create() {
    List<FieldSchema> fields =
        List.of(
            FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(0, "value", DataType.INT64),
            vector("v"),
            FieldSchema.of(0, "text", DataType.VARCHAR)
                .withTypeParams(Map.of("max_length", "100")));
    return List.of(
        new DdlRequest.CreateCollection(
            DATABASE,
            new CollectionSchema(
                NAME, "", /* dynamicFieldEnabled= */ false, /* version= */ 0, fields),
            SimClient.SHARDS,
            /* partitions= */ 0,
            new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of())),
        index("v", "FLAT"),
        new DdlRequest.Load(DATABASE, NAME, List.of(), /* replicas= */ 1, List.of()));
  }

  static List<DdlRequest> addEmbeddings() {
    return List.of(
        new DdlRequest.AddField(
            DATABASE, NAME, vector(EMBEDDING).withFlags(FieldSchema.Flags.NULLABLE)),
        new DdlRequest.AddFunction(
            DATABASE,
            NAME,
            new FunctionSchema(
                0,
                "embed",
                "",
                FunctionType.TEXT_EMBEDDING,
                List.of("text"),
                List.of(EMBEDDING),
                Map.of("provider", "TEI", "endpoint", "http://model"))),
        index(EMBEDDING, "FLAT"));
  }

  private static FieldSchema vector(String name) {
    return FieldSchema.of(0, name, DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));
  }

  /// Returns the request that creates or replaces the index of a field.
  static DdlRequest index(String field, String type) {
    return new DdlRequest.CreateIndex(
        DATABASE,
        NAME,
        field,
        "",
        Map.of("index_type", type, "metric_type", "L2", IndexMeta.REPLACE, "true"),
        Map.of());
  }

  /// Adds `count` rows. Must be repeated until it succeeds.
  CompletableFuture<Void> add(int count) {
    int last = rows + count;
    List<Long> keys = LongStream.rangeClosed(rows + 1, last).boxed().toList();
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, 0, count);
    keys.forEach(
        key -> texts.addBytes("x".repeat(key.intValue()).getBytes(StandardCharsets.UTF_8)));
    List<NamedColumn> columns = new ArrayList<>(SharedRows.columns(keys));
    columns.add(new NamedColumn("text", /* dynamic= */ false, texts.build()));
    var options =
        new WriteRequest.Upsert.Options(/* schemaTimestamp= */ 0, /* partial= */ false, Map.of());
    return client
        .proxy()
        .upsert(
            client.context(), new WriteRequest.Upsert(DATABASE, NAME, "", columns, count, options))
        .thenRun(() -> rows = Math.max(rows, last));
  }

  /// Returns the type of the index of `v` that is in service.
  CompletableFuture<String> indexType() {
    return client
        .proxy()
        .describeIndexes(client.context(), DATABASE, NAME, "")
        .thenApply(list -> list.indexes().getFirst().index().buildParams().get("index_type"));
  }

  /// Searches for the origin, and returns an empty string if that finds every row at its distance.
  CompletableFuture<String> searchAll(String field) {
    SearchRequest request =
        new SearchRequest(
            new ReadTarget(DATABASE, NAME, List.of(), "", Map.of(), List.of()),
            new SearchRequest.Queries(DataType.FLOAT_VECTOR, List.of(new byte[2 * Float.BYTES]), 1),
            Map.of("anns_field", field, "topk", "50"),
            new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0));
    List<String> expected =
        IntStream.rangeClosed(1, rows).mapToObj(key -> key + " at " + key * key).toList();
    return client
        .proxy()
        .search(client.context(), request)
        .thenApply(response -> {
          List<String> hits =
              IntStream.range(0, response.keys().size())
                  .mapToObj(
                      i -> response.keys().keyAt(i) + " at " + Math.round(response.scores()[i]))
                  .toList();
          return hits.equals(expected)
              ? ""
              : "a search of " + field + " found " + hits + " instead of " + expected;
        });
  }
}
