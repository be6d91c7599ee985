package io.elanus.role.proxy.write;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.engine.text.function.TextFunctions;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.wire.service.CallContext;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;

/// Estimates the heap that a write allocates in the proxy in addition to its parsed request.
///
/// @param bytes for defaults, nulls, embeddings, keys, and the copies made by routing
/// @param functionBytes for analyzers and for BM25 and MinHash outputs, which reserve more if they
///   turn out larger
record WriteFootprint(long bytes, long functionBytes) {
  /// Heap per row for its shard, partition and index, in lists that grow by doubling.
  private static final int ROUTING_BYTES = 20;

  /// Estimated heap for the `String` object of a VARCHAR key.
  private static final int STRING_BYTES = 48;

  /// Heap for a boxed key in a hash set.
  private static final int KEY_SET_BYTES = 80;

  /// A model's vectors exist as floats, as bytes and as a column.
  private static final int EMBEDDING_COPIES = 3;

  static WriteFootprint of(CachedCollection collection, RowAssembler rows) {
    CollectionSchema schema = collection.schema();
    long count = rows.rows();
    // Rows are split by shard and partition, which copies them unless there is only one group.
    long groups =
        (long) collection.meta().vchannels().size()
            * (collection.partitionKey() == null ? 1 : collection.hashedPartitions().size());
    int routingCopies = groups > 1 ? 1 : 0;
    // The column objects of each message exist twice: here, and as a view of its encoded form.
    long bytes =
        ROUTING_BYTES * count
            + 2L * Columns.OVERHEAD_BYTES * Math.min(groups, count) * (2 + schema.fields().size());
    long functionBytes = 0;
    for (FieldSchema field : schema.fields()) {
      FunctionSchema function = schema.functionOf(field);
      Column kept = function == null ? null : rows.column(field);
      if (function == null || (kept != null && !kept.hasNulls())) {
        long size = rows.completeBytes(field);
        bytes += size * (routingCopies + (rows.isFilledIn(field) ? 1 : 0));
        if (field.isPrimaryKey() || field.flags().partitionKey()) {
          // Keys are also extracted from their column into arrays.
          bytes +=
              (1 + routingCopies)
                  * (size + (field.type().isVariableWidth() ? STRING_BYTES * count : 0));
        }
        continue;
      }
      long input =
          rows.completeBytes(Objects.requireNonNull(schema.field(function.inputs().getFirst())));
      // A sparse BM25 vector is assumed to be as large as its input text.
      long output =
          field.type().isVariableWidth() ? input : count * field.type().widthBytes(field.dim());
      if (function.type() == FunctionType.TEXT_EMBEDDING) {
        bytes += EMBEDDING_COPIES * (input + output);
      } else {
        functionBytes += 2 * output;
      }
    }
    functionBytes += TextFunctions.workingBytes(schema, rows::column);
    return new WriteFootprint(bytes, functionBytes);
  }

  /// Returns the bytes needed to route a delete of `keys`.
  static long ofDelete(PrimaryKeys keys) {
    return (long) (ROUTING_BYTES + Long.BYTES) * keys.size();
  }

  /// Returns the bytes needed to convert the given columns to the types of their fields.
  static long ofConversion(CachedCollection collection, List<NamedColumn> columns) {
    long bytes = 0;
    for (NamedColumn supplied : columns) {
      FieldSchema field = collection.schema().field(supplied.name());
      // Strings are stored as they arrive.
      if (field != null && field.type() != supplied.column().type() && !field.type().isString()) {
        bytes += StringEncodedTypes.conversionBytes(field.type(), supplied.column());
      }
    }
    return bytes;
  }

  /// Returns the bytes needed to check an upsert's keys for duplicates and to delete their old
  /// rows.
  static long ofReplacedKeys(CachedCollection collection, List<NamedColumn> columns) {
    return columns.stream()
        .filter(supplied -> supplied.name().equals(collection.primaryKey().name()))
        .mapToLong(supplied ->
            2 * supplied.column().sizeBytes() + (long) KEY_SET_BYTES * supplied.column().rows())
        .sum();
  }

  /// Returns the bytes needed to give the one row `values` to each of `keys`, and to select and
  /// index the stored rows of those.
  static long ofUpdate(List<NamedColumn> values, PrimaryKeys keys) {
    long keyBytes =
        keys instanceof PrimaryKeys.Strings(String[] strings)
            ? Arrays.stream(strings).mapToLong(key -> 3L * key.length()).sum()
            : (long) Long.BYTES * keys.size();
    return 2 * keyBytes + (KEY_SET_BYTES + WriteSteps.sizeBytes(values)) * keys.size();
  }

  /// Returns the bytes needed to generate `count` primary keys.
  static long ofGeneratedKeys(FieldSchema key, int count) {
    return (long) count * (key.type().isVariableWidth() ? STRING_BYTES : Long.BYTES);
  }

  long totalBytes() {
    return bytes + functionBytes;
  }

  /// Returns a callback that uses up `functionBytes`, then grows the request's reservation. A
  /// negative size returns bytes for reuse.
  LongConsumer functionMeter(CallContext context) {
    long[] prepaid = {functionBytes};
    return needed -> {
      if (needed > prepaid[0]) {
        context.memory().grow(needed - prepaid[0]);
      }
      prepaid[0] = Math.max(0, prepaid[0] - needed);
    };
  }
}
