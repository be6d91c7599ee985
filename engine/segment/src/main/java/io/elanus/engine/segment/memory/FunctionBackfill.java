package io.elanus.engine.segment.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.function.TextFunction;
import io.elanus.engine.text.function.TextFunctions;
import java.lang.foreign.SegmentAllocator;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// What functions make of the rows of a segment that is older than the fields they fill. A field is
/// computed when it is first read, and kept off-heap.
///
/// Thread-safe: who needs a field that is being computed waits for it.
public final class FunctionBackfill {
  /// Rows whose output may lie on the heap.
  private static final int BATCH_ROWS = 64;

  private final Function<TextFunction, List<ColumnBatch>> rows;
  private final Map<FieldId, TextFunction> functions = new ConcurrentHashMap<>();
  private final Map<FieldId, GrowingColumn> columns = new ConcurrentHashMap<>();
  private final SegmentAllocator arena;
  private final Cancellation cancellation;

  /// `rows` answers all rows with those inputs of a function that are stored. Once a function was
  /// added there are no more rows.
  public FunctionBackfill(
      Function<TextFunction, List<ColumnBatch>> rows,
      SegmentAllocator arena,
      Cancellation cancellation) {
    this.cancellation = cancellation;
    this.arena = arena;
    this.rows = rows;
  }

  /// Takes over the functions of `schema` that fill a field which the segment doesn't have.
  public void register(CollectionSchema schema, Predicate<FieldId> isStored) {
    for (TextFunction function :
        missing(schema, id -> functions.containsKey(id) || isStored.test(id))) {
      functions.putIfAbsent(function.output().id(), function);
    }
  }

  private static List<TextFunction> missing(CollectionSchema schema, Predicate<FieldId> isPresent) {
    List<TextFunction> missing = new ArrayList<>(0);
    TextFunctions compiled = null;
    for (FieldSchema field : schema.fields()) {
      if (field.flags().functionOutput() && !isPresent.test(field.id())) {
        compiled = compiled == null ? new TextFunctions(schema) : compiled;
        TextFunction function = compiled.of(field);
        if (function != null) {
          missing.add(function);
        }
      }
    }
    return missing;
  }

  /// Rows with the outputs of `schema` that they lack, on the heap.
  public static ColumnBatch complete(ColumnBatch rows, CollectionSchema schema) {
    List<TextFunction> missing = missing(schema, id -> rows.column(id) != null);
    if (missing.isEmpty()) {
      return rows;
    }
    Map<FieldId, Column> columns = new TreeMap<>(rows.columns());
    for (TextFunction function : missing) {
      columns.put(function.output().id(), function.apply(inputs(function, rows), 0, rows.rows()));
    }
    return new ColumnBatch(rows.rows(), columns);
  }

  /// A function's input may be younger than the rows too.
  private static ColumnBatch inputs(TextFunction function, ColumnBatch rows) {
    Map<FieldId, Column> inputs = new TreeMap<>();
    for (FieldSchema input : function.inputs()) {
      Column column = rows.column(input.id());
      inputs.put(input.id(), column == null ? DefaultColumns.column(input, rows.rows()) : column);
    }
    return new ColumnBatch(rows.rows(), inputs);
  }

  /// The fields that can be read here.
  public Set<FieldId> fields() {
    return functions.keySet();
  }

  /// The field that a function fills; null when none does.
  public @Nullable FieldSchema field(FieldId id) {
    TextFunction function = functions.get(id);
    return function == null ? null : function.output();
  }

  /// The field of all rows, computed now if need be; null when no function fills it.
  public @Nullable GrowingColumn column(FieldId id) {
    TextFunction function = functions.get(id);
    if (function == null) {
      return null;
    }
    try (var _ = WorkScope.detached()) {
      return columns.computeIfAbsent(id, _ -> compute(function));
    }
  }

  private GrowingColumn compute(TextFunction function) {
    List<ColumnBatch> batches = rows.apply(function);
    int count = batches.stream().mapToInt(ColumnBatch::rows).sum();
    GrowingColumn column = new GrowingColumn(function.output(), count, true, arena);
    int position = 0;
    for (ColumnBatch batch : batches) {

      for (int from = 0; from < batch.rows(); from += BATCH_ROWS) {
        cancellation.check();
        int to = Math.min(batch.rows(), from + BATCH_ROWS);
        column.append(
            function.apply(inputs(function, batch.slice(from, to)), 0, to - from),
            0,
            to - from,
            position);
        position += to - from;
      }
    }
    return column;
  }

  public long sizeBytes() {
    return columns.values().stream().mapToLong(GrowingColumn::sizeBytes).sum();
  }
}
