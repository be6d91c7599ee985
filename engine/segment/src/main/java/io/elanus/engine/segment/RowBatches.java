package io.elanus.engine.segment;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.source.ColumnSource;
import java.util.Arrays;
import java.util.List;
import java.util.function.ObjIntConsumer;

/// Copies fields of scattered rows to the heap in batches of bounded size, for code that needs them
/// as columns only briefly.
public final class RowBatches {
  private static final int BATCH_BYTES = 1 << 20;
  private static final int BATCH_ROWS = 4096;
  private static final int KEY_BATCH_ROWS = 256;

  private RowBatches() {}

  /// Passes each batch to `action` with the index in `rows` at which it starts, a multiple of 64.
  /// Memory that `action` reserves is released when it returns.
  static void forEach(
      Segment segment, int[] rows, List<FieldSchema> fields, ObjIntConsumer<ColumnBatch> action) {
    for (int from = 0, to; from < rows.length; from = to) {
      to = endOfBatch(segment, rows, from, fields);
      try (var _ = WorkScope.temporary()) {
        action.accept(segment.fetch(Arrays.copyOfRange(rows, from, to), fields), from);
      }
    }
  }

  /// Returns the index in `rows` after the batch that starts at `from`.
  public static int endOfBatch(Segment segment, int[] rows, int from, List<FieldSchema> fields) {
    List<Segment.FieldReader> readers = fields.stream().map(segment::reader).toList();
    int to = from;
    long bytes = 0;
    while (to < rows.length && to - from < BATCH_ROWS && (bytes < BATCH_BYTES || to % 64 != 0)) {
      for (Segment.FieldReader reader : readers) {
        bytes += reader.dataBytes(rows[to]);
      }
      to++;
    }
    return to;
  }

  /// Passes the primary key of each of `rows` to `action`, with its index in `rows`.
  public static void forEachKey(Segment segment, int[] rows, ObjIntConsumer<Object> action) {
    for (int from = 0; from < rows.length; from += KEY_BATCH_ROWS) {
      WorkScope.checkCancelled();
      try (var _ = WorkScope.temporary()) {
        int to = Math.min(rows.length, from + KEY_BATCH_ROWS);
        PrimaryKeys keys = segment.keysAt(Arrays.copyOfRange(rows, from, to));
        for (int i = from; i < to; i++) {
          action.accept(keys.keyAt(i - from), i);
        }
      }
    }
  }

  /// Returns a bit for each of `rows` that is set if the row passes `predicate`.
  static long[] test(
      Segment segment, int[] rows, List<FieldSchema> fields, CompiledFilter predicate) {
    long[] passed = new long[CompiledFilter.words(rows.length)];
    forEach(
        segment,
        rows,
        fields,
        (batch, from) -> {
          long[] bits = predicate.evaluate(ColumnSource.of(batch));
          System.arraycopy(bits, 0, passed, from >> 6, bits.length);
        });
    return passed;
  }
}
