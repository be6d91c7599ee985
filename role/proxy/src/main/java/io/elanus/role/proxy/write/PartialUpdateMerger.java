package io.elanus.role.proxy.write;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.common.ingest.RowPartitioner.RowList;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.reduce.DynamicKeys;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.status.WireStatus;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/// Completes the rows of a partial upsert: reads the stored rows at a timestamp and fills in the
/// omitted fields. Dynamic fields are merged key by key, and arrays according to their [ArrayOp]. A
/// row with a new primary key must supply every required field.
///
/// Each row keeps the function outputs whose input is unchanged, and its partition unless the
/// request names one.
///
/// Thread-safe.
final class PartialUpdateMerger {
  /// A merged column is built in a buffer that grows by doubling.
  private static final int BUFFER_GROWTH = 2;

  private final ProxyDeps deps;
  private final ShardReader shardReader;

  /// The context that memory is charged to. The context passed to [#merge] does not track memory in
  /// a retry.
  private final CallContext requestContext;

  /// The largest merge reservation of any attempt. A retry that finds larger rows reserves only the
  /// difference.
  private final AtomicLong reservedBytes = new AtomicLong();

  /// Whether a key identifies one row of the whole collection, rather than of a partition.
  private final boolean spansPartitions;

  PartialUpdateMerger(
      ProxyDeps deps,
      ShardReader shardReader,
      CallContext requestContext,
      boolean spansPartitions) {
    this.spansPartitions = spansPartitions;
    this.deps = deps;
    this.requestContext = requestContext;
    this.shardReader = shardReader;
  }

  /// Completes the rows of `input` in place from the stored rows.
  ///
  /// @return the offsets of the rows of each partition; empty if the request determines it
  CompletableFuture<Map<PartitionId, RowList>> merge(
      CallContext context,
      ReadRequest.Guarantee guarantee,
      KeyedRows.Input input,
      WriteRequest.Upsert request) {
    CachedCollection collection = input.collection();
    Map<String, ArrayOp> ops = request.options().arrayOps();
    List<FieldId> outputs = fieldsToRead(collection.schema(), input.rows(), ops);
    boolean keepsPartition = request.partition().isEmpty() && collection.partitionKey() == null;
    return read(context, guarantee, input, outputs, keepsPartition)
        .exceptionallyCompose(failure ->
            CompletableFuture.failedFuture(
                WireStatus.classify(failure).inContext("failed to query")))
        .thenCompose(stored -> {
          long bytes = mergeBytes(collection.schema(), outputs, input.rows(), stored);
          long more = Math.max(0, bytes - reservedBytes.getAndAccumulate(bytes, Math::max));
          return deps.withMemory(
              requestContext,
              collection,
              more,
              () -> {
                // The offset in `stored` of each primary key. New keys are absent.
                Map<Object, Integer> rowOf = stored.keys().positions();
                checkGeneratedKeysExist(input, rowOf);
                fill(input, outputs, ops, rowOf, stored);
                if (!keepsPartition) {
                  return CompletableFuture.completedFuture(Map.of());
                }
                return spansPartitions
                    ? CompletableFuture.completedFuture(partitionsOf(input, rowOf, stored))
                    : rejectKeysOfOtherPartitions(context, guarantee, input, rowOf)
                        .thenApply(_ -> Map.of());
              });
        });
  }

  /// A row keeps its key, so a new row would get one that the server has not generated.
  private static void checkGeneratedKeysExist(KeyedRows.Input input, Map<Object, Integer> rowOf) {
    CachedCollection collection = input.collection();
    if (!collection.primaryKey().isAutoId()
        || collection.isEnabled(PropertyKeys.ALLOW_INSERT_AUTO_ID)) {
      return;
    }
    for (int i = 0; i < input.keys().size(); i++) {
      Object key = input.keys().keyAt(i);
      if (!rowOf.containsKey(key)) {
        throw DbException.invalid(
            "no row has the generated primary key %s; insert a new row instead of updating it"
                .formatted(ErrorText.abbreviate(key.toString(), 256)));
      }
    }
  }

  private static List<FieldId> fieldsToRead(
      CollectionSchema schema, RowAssembler rows, Map<String, ArrayOp> ops) {
    Set<FieldId> ids = new TreeSet<>();
    for (FieldSchema field : schema.fields()) {
      FunctionSchema function = schema.functionOf(field);
      if (function == null) {
        if (rows.has(field)
            ? field.isDynamic() || ops.containsKey(field.name())
            : !field.isPrimaryKey()) {
          ids.add(field.id());
        }
      } else if (!rows.has(field) && function.type() != FunctionType.BM25) {
        // Clients can supply all outputs but those of BM25, which are simply recomputed.
        ids.addAll(List.of(field.id(), inputOf(schema, function).id()));
      }
    }
    return List.copyOf(ids);
  }

  private static FieldSchema inputOf(CollectionSchema schema, FunctionSchema function) {
    return Objects.requireNonNull(schema.field(function.inputs().getFirst()));
  }

  private CompletableFuture<RankedRows> read(
      CallContext context,
      ReadRequest.Guarantee guarantee,
      KeyedRows.Input input,
      List<FieldId> outputs,
      boolean keepsPartition) {
    CachedCollection collection = input.collection();
    String filter = KeyFilter.expression(collection.primaryKey(), input.keys());
    Set<VChannel> shards = RowRouter.shardsOf(collection, input.keys());
    if (!spansPartitions) {
      List<PartitionId> partitions =
          collection.partitionKey() == null ? List.of(input.partition()) : List.of();
      return shardReader.readRows(
          context, collection, shards, partitions, guarantee, filter, outputs);
    }
    List<FieldId> ids = new ArrayList<>(outputs);
    if (keepsPartition) {
      ids.add(CollectionSchema.PARTITION.id());
    }
    // As in Milvus, rows can be updated while the partitions of other rows are released.
    return shardReader
        .readRows(context, collection, shards, /* partitions= */ List.of(), guarantee, filter, ids)
        .thenCompose(loaded -> {
          int found = loaded.keys().size();
          if (found == input.keys().size() || collection.meta().partitions().size() == 1) {
            return CompletableFuture.completedFuture(loaded);
          }
          return shardReader
              .findKeys(context, collection, shards, guarantee, filter)
              .thenCompose(all ->
                  all.keys().size() == found
                      ? CompletableFuture.completedFuture(loaded)
                      : shardReader.readRowsOfAllPartitions(
                          context, collection, shards, guarantee, filter, ids));
        });
  }

  /// Groups the rows by the partition of their stored row. New ones go to the default partition.
  private static Map<PartitionId, RowList> partitionsOf(
      KeyedRows.Input input, Map<Object, Integer> rowOf, RankedRows stored) {
    Column ids = stored.column(CollectionSchema.PARTITION);
    Map<PartitionId, RowList> groups = new TreeMap<>();
    for (int i = 0; i < input.keys().size(); i++) {
      Integer row = rowOf.get(input.keys().keyAt(i));
      PartitionId partition = row == null ? input.partition() : new PartitionId(ids.longAt(row));
      groups.computeIfAbsent(partition, _ -> new RowList()).add(i);
    }
    return groups;
  }

  /// Without unique keys, a request that names no partition addresses the default one. Its rows
  /// would hide the values of a key whose newest row is in another partition.
  private CompletableFuture<Void> rejectKeysOfOtherPartitions(
      CallContext context,
      ReadRequest.Guarantee guarantee,
      KeyedRows.Input input,
      Map<Object, Integer> rowOf) {
    CachedCollection collection = input.collection();
    if (collection.meta().partitions().size() == 1) {
      return CompletableFuture.completedFuture(null);
    }
    String filter = KeyFilter.expression(collection.primaryKey(), input.keys());
    Set<VChannel> shards = RowRouter.shardsOf(collection, input.keys());
    // As in Milvus, existing rows can be updated while other partitions are released.
    List<FieldId> ids = List.of(CollectionSchema.PARTITION.id());
    CompletableFuture<RankedRows> read =
        rowOf.size() == input.keys().size()
            ? shardReader.readRows(
                context, collection, shards, /* partitions= */ List.of(), guarantee, filter, ids)
            : shardReader.readRowsOfAllPartitions(
                context, collection, shards, guarantee, filter, ids);
    return read.exceptionally(
            failure -> {
              throw WireStatus.classify(failure)
                  .inContext("failed to query the other partitions, since the request names none");
            })
        .thenAccept(newest -> {
          Column partitions = newest.column(CollectionSchema.PARTITION);
          for (int row = 0; row < newest.keys().size(); row++) {
            Object key = newest.keys().keyAt(row);
            if (!rowOf.containsKey(key) || partitions.longAt(row) != input.partition().value()) {
              throw DbException.invalid(
                  "the newest row of primary key %s is not in the default partition; name the partition to update"
                      .formatted(ErrorText.abbreviate(key.toString(), 256)));
            }
          }
        });
  }

  /// Estimates the bytes that [#fill] allocates for stored values, supplied values and the defaults
  /// of new rows.
  private static long mergeBytes(
      CollectionSchema schema, List<FieldId> outputs, RowAssembler rows, RankedRows stored) {
    List<FieldSchema> fields =
        schema.fields().stream().filter(field -> outputs.contains(field.id())).toList();
    RankedRows.Size size = stored.measure(fields);
    int newKeys = rows.rows() - stored.keys().size();
    long bytes = size.bytes();
    for (FieldSchema field : fields) {
      long complete = rows.completeBytes(field);
      bytes += rows.has(field) ? complete : complete / rows.rows() * newKeys;
    }
    return BUFFER_GROWTH * bytes + size.copiedBytes();
  }

  /// Merges the `stored` values of `fields` into the rows of `input`.
  private static void fill(
      KeyedRows.Input input,
      List<FieldId> fields,
      Map<String, ArrayOp> ops,
      Map<Object, Integer> rowOf,
      RankedRows stored) {
    CollectionSchema schema = input.collection().schema();
    RowAssembler rows = input.rows();
    PrimaryKeys keys = input.keys();
    rows.allowStoredDynamicKeys();
    // The outputs come first, while `rows` has only the inputs that the request supplied.
    for (FieldSchema field : schema.fields()) {
      FunctionSchema function = schema.functionOf(field);
      if (function != null && fields.contains(field.id())) {
        rows.put(field, keepOutputs(field, inputOf(schema, function), input, rowOf, stored));
      }
    }
    for (FieldSchema field : schema.fields()) {
      if (!fields.contains(field.id())) {
        continue;
      }
      Column supplied = rows.column(field);
      ArrayOp op = ops.get(field.name());
      if (supplied == null) {
        rows.put(field, copyStored(field, keys, rowOf, stored.column(field)));
      } else if (field.isDynamic()) {
        rows.put(field, mergeDynamicKeys(supplied, keys, rowOf, stored.column(field)));
      } else if (op != null) {
        rows.put(field, mergeArrays(field, op, supplied, keys, rowOf, stored.column(field)));
      }
    }
  }

  /// Returns the stored `output` of each row whose `text` is unchanged, and null where it must be
  /// computed.
  private static Column keepOutputs(
      FieldSchema output,
      FieldSchema text,
      KeyedRows.Input input,
      Map<Object, Integer> rowOf,
      RankedRows stored) {
    Column outputs = stored.column(output);
    Column after = input.rows().has(text) ? input.rows().completeColumn(text) : null;
    Column before = after == null ? null : stored.column(text);
    ColumnBuilder builder = new ColumnBuilder(output.type(), output.dim(), input.keys().size());
    for (int i = 0; i < input.keys().size(); i++) {
      Integer row = rowOf.get(input.keys().keyAt(i));
      if (row == null
          || (after != null
              && before != null
              && !Arrays.equals(after.bytesAt(i), before.bytesAt(row)))) {
        builder.addNull();
      } else {
        builder.addFrom(outputs, row);
      }
    }
    return builder.build();
  }

  private static Column copyStored(
      FieldSchema field, PrimaryKeys keys, Map<Object, Integer> rowOf, Column stored) {
    ColumnBuilder builder = new ColumnBuilder(field.type(), field.dim(), keys.size());
    Column fallback = RowAssembler.defaultOf(field);
    for (int i = 0; i < keys.size(); i++) {
      Integer row = rowOf.get(keys.keyAt(i));
      if (row != null) {
        builder.addFrom(stored, row);
      } else if (field.defaultValue() != null || field.isNullable() || field.isDynamic()) {
        builder.addFrom(fallback, 0);
      } else {
        throw DbException.invalid(
                "fieldSchema(" + field.name() + ") has no corresponding fieldData pass in")
            .inContext(
                "no row has the primary key %s, and a new row needs every required field"
                    .formatted(ErrorText.abbreviate(keys.keyAt(i).toString(), 256)));
      }
    }
    return builder.build();
  }

  /// A missing row or a stored null is treated as an empty array. A null operand leaves the value
  /// unchanged.
  private static Column mergeArrays(
      FieldSchema field,
      ArrayOp op,
      Column supplied,
      PrimaryKeys keys,
      Map<Object, Integer> rowOf,
      Column stored) {
    DataType element = field.arrayElement();
    byte[] empty = new ArrayRows.Writer(element).finish();
    ColumnBuilder builder = new ColumnBuilder(DataType.ARRAY, /* dim= */ 0, keys.size());
    for (int i = 0; i < keys.size(); i++) {
      Integer row = rowOf.get(keys.keyAt(i));
      byte[] storedArray = row == null || stored.isNull(row) ? null : stored.bytesAt(row);
      if (supplied.isNull(i) && storedArray == null) {
        builder.addNull();
        continue;
      }
      byte[] before = storedArray == null ? empty : storedArray;
      byte[] after = supplied.isNull(i) ? before : op.apply(element, before, supplied.bytesAt(i));
      int length = ArrayRows.length(element, after, 0, after.length);
      if (length > field.maxCapacity()) {
        throw DbException.withMessageSuffix(
                ErrorCode.UNEXPECTED,
                "array length " + length + " exceeds max_capacity " + field.maxCapacity())
            .asInput();
      }
      builder.addBytes(after);
    }
    return builder.build();
  }

  private static Column mergeDynamicKeys(
      Column supplied, PrimaryKeys keys, Map<Object, Integer> rowOf, Column stored) {
    ColumnBuilder builder = new ColumnBuilder(supplied.type(), /* dim= */ 0, keys.size());
    for (int i = 0; i < keys.size(); i++) {
      Integer row = rowOf.get(keys.keyAt(i));
      if (row == null || stored.isNull(row)) {
        builder.addFrom(supplied, i);
      } else if (supplied.isNull(i)) {
        builder.addFrom(stored, row);
      } else {
        builder.addBytes(DynamicKeys.merge(stored.bytesAt(row), supplied.bytesAt(i)));
      }
    }
    return builder.build();
  }
}
