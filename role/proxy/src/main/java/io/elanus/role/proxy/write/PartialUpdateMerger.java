package io.elanus.role.proxy.write;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.common.inference.TextEmbeddings;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.KeyFilter;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.reduce.DynamicKeys;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.status.WireStatus;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/// Completes the rows of a partial upsert: reads the stored rows at a timestamp and fills in the
/// omitted fields. Dynamic fields are merged key by key, and arrays according to their [ArrayOp]. A
/// row with a new primary key must supply every required field.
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

  PartialUpdateMerger(ProxyDeps deps, ShardReader shardReader, CallContext requestContext) {
    this.deps = deps;
    this.requestContext = requestContext;
    this.shardReader = shardReader;
  }

  /// Completes `rows` in place from the stored rows with the primary keys `keys`.
  CompletableFuture<Void> merge(
      CallContext context,
      ReadRequest.Guarantee guarantee,
      CachedCollection collection,
      PartitionId partition,
      RowAssembler rows,
      PrimaryKeys keys,
      Map<String, ArrayOp> ops) {

    List<PartitionId> partitions =
        collection.partitionKey() == null ? List.of(partition) : List.of();
    List<FieldId> outputs = new ArrayList<>();
    for (FieldSchema field : collection.schema().fields()) {
      boolean isMerged = field.isDynamic() || ops.containsKey(field.name());
      boolean isMissing = !rows.has(field) && !field.isPrimaryKey();
      if (field.flags().functionOutput()
          ? isMissing && !needsRecomputation(collection.schema(), field, rows)
          : isMissing || isMerged) {
        outputs.add(field.id());
      }
    }
    String filter = KeyFilter.expression(collection.primaryKey(), keys);
    Set<VChannel> shards = RowRouter.shardsOf(collection, keys);
    CompletableFuture<RankedRows> read =
        collection.writePolicy().spansPartitions()
            ? shardReader.readRowsOfAllPartitions(
                context, collection, shards, guarantee, filter, outputs)
            : shardReader.readRows(
                context, collection, shards, partitions, guarantee, filter, outputs);
    return read.exceptionallyCompose(failure ->
            CompletableFuture.failedFuture(
                WireStatus.classify(failure).inContext("failed to query")))
        .thenCompose(stored -> {
          long bytes = mergeBytes(collection.schema(), outputs, rows, stored);
          long more = Math.max(0, bytes - reservedBytes.getAndAccumulate(bytes, Math::max));
          return deps.withMemory(
              requestContext,
              collection,
              more,
              () -> {
                fill(collection, outputs, rows, keys, ops, stored);
                return CompletableFuture.completedFuture(null);
              });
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

  /// An embedding is kept unless its input is updated, because the client may have supplied the
  /// vector itself. Other function outputs are always recomputed.
  private static boolean needsRecomputation(
      CollectionSchema schema, FieldSchema output, RowAssembler rows) {
    FunctionSchema function = TextEmbeddings.functionOf(schema, output);
    return function == null
        || rows.has(Objects.requireNonNull(schema.field(function.inputs().getFirst())));
  }

  /// Merges the `stored` values of `fields` into `rows`. If any key is new or not backfilled yet,
  /// function outputs are left out, so that they are computed for all rows.
  private static void fill(
      CachedCollection collection,
      List<FieldId> fields,
      RowAssembler rows,
      PrimaryKeys keys,
      Map<String, ArrayOp> ops,
      RankedRows stored) {
    rows.allowStoredDynamicKeys();
    // The offset in `stored` of each primary key. New keys are absent.
    Map<Object, Integer> rowOf = new HashMap<>();
    for (int i = 0; i < stored.keys().size(); i++) {
      rowOf.put(stored.keys().keyAt(i), i);
    }
    boolean hasNew = rowOf.size() < keys.size();
    for (FieldSchema field : collection.schema().fields()) {
      if (!fields.contains(field.id())
          || (field.flags().functionOutput()
              && (hasNew || (field.isNullable() && stored.column(field).hasNulls())))) {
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

  private static Column copyStored(
      FieldSchema field, PrimaryKeys keys, Map<Object, Integer> rowOf, Column stored) {
    ColumnBuilder builder = new ColumnBuilder(field.type(), field.dim(), keys.size());
    for (int i = 0; i < keys.size(); i++) {
      Integer row = rowOf.get(keys.keyAt(i));
      if (row != null) {
        builder.addFrom(stored, row);
      } else if (field.defaultValue() != null || field.isNullable() || field.isDynamic()) {
        RowAssembler.addDefault(builder, field);
      } else {
        throw DbException.invalid(
            "fieldSchema(" + field.name() + ") has no corresponding fieldData pass in");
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
