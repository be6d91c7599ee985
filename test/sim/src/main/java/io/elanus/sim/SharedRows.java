package io.elanus.sim;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// One row per shard that all clients update concurrently, each checked by an [ArrayHistory].
///
/// Confined to the simulation thread.
final class SharedRows {
  static final FieldSchema ARRAY =
      new FieldSchema(
          new FieldId(0),
          "elements",
          "",
          DataType.ARRAY,
          DataType.INT64,
          FieldSchema.Flags.NULLABLE,
          Map.of("max_capacity", "4096"),
          null);

  private final SimScheduler scheduler;
  private final Violations violations;

  /// The history of each row, by primary key. The keys are chosen so that one hashes to each shard.
  private final TreeMap<Long, ArrayHistory> histories = new TreeMap<>();

  private long lastElement;

  SharedRows(SimScheduler scheduler, Violations violations) {
    this.scheduler = scheduler;
    this.violations = violations;
    for (long key = 1; histories.size() < SimClient.SHARDS; key++) {
      if (KeyHashing.hashLong(key) % SimClient.SHARDS == histories.size()) {
        histories.put(key, new ArrayHistory());
      }
    }
  }

  /// Races two writes, each through any proxy, and then checks the rows.
  CompletableFuture<?> runRandomOperation(SimClient client, Rng rng) {
    CompletableFuture<?> first = write(client, rng);
    CompletableFuture<?> second = write(client, rng);
    return CompletableFuture.allOf(first, second).thenCompose(_ -> check(client));
  }

  /// Writes one row or all rows: 20% updates of other fields, 60% appends, 10% replacements and 10%
  /// deletes. Half of the deletes add an always-true condition, so that they must read the rows
  /// first.
  private CompletableFuture<?> write(SimClient client, Rng rng) {
    List<Long> all = List.copyOf(histories.keySet());
    List<Long> keys = rng.nextInt(2) == 0 ? all : List.of(all.get(rng.nextInt(all.size())));
    long element = ++lastElement;
    int draw = rng.nextInt(10);
    if (draw < 2) {
      // Updates the other fields, which must leave the array alone.
      return upsert(
          client,
          keys,
          columns(keys),
          new WriteRequest.Upsert.Options(/* schemaTimestamp= */ 0, /* partial= */ true, Map.of()));
    }
    ArrayHistory.Kind kind =
        draw < 8
            ? ArrayHistory.Kind.APPEND
            : draw == 8 ? ArrayHistory.Kind.REPLACE : ArrayHistory.Kind.DELETE;
    List<ArrayHistory> written = keys.stream().map(histories::get).toList();
    written.forEach(history -> history.recordInvocation(kind, element, scheduler.nowNanos()));
    List<NamedColumn> columns = new ArrayList<>(columns(keys));
    columns.add(arrays(keys.size(), element));
    CompletableFuture<WriteResponse> response =
        switch (kind) {
          case APPEND ->
              upsert(
                  client,
                  keys,
                  columns,
                  new WriteRequest.Upsert.Options(
                      /* schemaTimestamp= */ 0,
                      /* partial= */ true,
                      Map.of(ARRAY.name(), ArrayOp.APPEND)));
          case REPLACE ->
              upsert(
                  client,
                  keys,
                  columns,
                  new WriteRequest.Upsert.Options(
                      /* schemaTimestamp= */ 0, /* partial= */ false, Map.of()));
          case DELETE -> {
            String filter = "id in " + keys + (rng.nextInt(2) == 0 ? "" : " and value > 0");
            yield client
                .proxy()
                .delete(
                    client.context(),
                    new WriteRequest.Delete(
                        SimClient.DATABASE, SimClient.COLLECTION, "", filter, Map.of()));
          }
        };
    return response.thenRun(
        () -> written.forEach(history -> history.recordAck(element, scheduler.nowNanos())));
  }

  private static CompletableFuture<WriteResponse> upsert(
      SimClient client,
      List<Long> keys,
      List<NamedColumn> columns,
      WriteRequest.Upsert.Options options) {
    return client
        .proxy()
        .upsert(
            client.context(),
            new WriteRequest.Upsert(
                SimClient.DATABASE, SimClient.COLLECTION, "", columns, keys.size(), options));
  }

  static List<NamedColumn> columns(List<Long> keys) {
    ColumnBuilder ids = new ColumnBuilder(DataType.INT64, 0, keys.size());
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, keys.size());
    for (long key : keys) {
      ids.addInteger(key);
      vectors.addFloatVector(new float[] {key, 0}, 0);
    }
    Column numbers = ids.build();
    return List.of(
        new NamedColumn("id", /* dynamic= */ false, numbers),
        new NamedColumn("value", /* dynamic= */ false, numbers),
        new NamedColumn("v", /* dynamic= */ false, vectors.build()));
  }

  private static NamedColumn arrays(int rows, long element) {
    ArrayRows.Writer writer = new ArrayRows.Writer(DataType.INT64);
    writer.addInteger(element);
    ColumnBuilder column = new ColumnBuilder(DataType.ARRAY, 0, rows);
    Collections.nCopies(rows, writer.finish()).forEach(column::addBytes);
    return NamedColumn.of(ARRAY, column.build());
  }

  CompletableFuture<?> check(SimClient client) {
    long startedAt = scheduler.nowNanos();
    return client
        .query("id in " + histories.keySet(), KeyHistory.Level.STRONG, List.of("id", ARRAY.name()))
        .thenAccept(response ->
            histories.forEach((key, history) -> {
              List<Long> array = arrayOf(response, key);
              String violation = history.check(array, startedAt);
              if (!violation.isEmpty()) {
                violations.report(
                    Checker.ARRAY_HISTORY,
                    "shared key " + key + " holds " + array + ": " + violation);
              }
            }));
  }

  private static List<Long> arrayOf(QueryResponse response, long key) {
    Column ids = SimClient.column(response, "id");
    Column arrays = SimClient.column(response, ARRAY.name());
    List<Long> elements = new ArrayList<>();
    for (int row = 0; row < ids.rows(); row++) {
      if (ids.longAt(row) == key && !arrays.isNull(row)) {
        byte[] bytes = arrays.bytesAt(row);
        for (int i = 0; i < ArrayRows.length(DataType.INT64, bytes, 0, bytes.length); i++) {
          elements.add(ArrayRows.integerAt(DataType.INT64, bytes, 0, i));
        }
      }
    }
    return elements;
  }
}
