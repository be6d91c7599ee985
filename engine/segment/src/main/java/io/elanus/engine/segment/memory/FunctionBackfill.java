package io.elanus.engine.segment.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.Columns;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.json.AdoptedKey;
import io.elanus.engine.text.function.TextFunction;
import io.elanus.engine.text.function.TextFunctions;
import java.lang.foreign.SegmentAllocator;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Computes the fields that were added after a segment was written and that derive from its rows:
/// the outputs of BM25 and MinHash functions, and [adopted dynamic keys][AdoptedKey]. Each column
/// is computed on first use and cached off-heap.
///
/// Thread-safe: readers of a column that is being computed block until it is complete. If the
/// reader that computes it is cancelled or out of memory, the next one continues where it stopped.
public final class FunctionBackfill {
  // A batch, whose output is on the heap, ends at either limit on its input.
  private static final int BATCH_ROWS = 64;
  private static final int BATCH_BYTES = 128 << 10;

  private final Function<List<FieldSchema>, List<ColumnBatch>> rows;
  private final Map<FieldId, Derivation> functions = new ConcurrentHashMap<>();
  private final Map<FieldId, Computation> computations = new ConcurrentHashMap<>();
  private final SegmentAllocator arena;
  private final Cancellation cancellation;

  /// Computes the column of `output` from a batch with those of `inputs` that are stored.
  private record Derivation(
      FieldSchema output, List<FieldSchema> inputs, Function<ColumnBatch, Column> compute) {}

  /// Creates a backfill without functions.
  ///
  /// @param rows supplies all rows of the segment with those of the given fields that it stores; no
  ///   rows may be appended once a function is registered
  public FunctionBackfill(
      Function<List<FieldSchema>, List<ColumnBatch>> rows,
      SegmentAllocator arena,
      Cancellation cancellation) {
    this.cancellation = cancellation;
    this.arena = arena;
    this.rows = rows;
  }

  /// Registers the derived fields of `schema` that are not stored in the segment. Idempotent.
  public void register(CollectionSchema schema, Predicate<FieldId> isStored) {
    TextFunctions compiled = null;
    for (FieldSchema field : schema.fields()) {
      if (isStored.test(field.id()) || functions.containsKey(field.id())) {
        continue;
      }
      FieldSchema dynamic = schema.dynamicField();
      if (field.flags().functionOutput()) {
        compiled = compiled == null ? new TextFunctions(schema) : compiled;
        TextFunction function = compiled.of(field);
        if (function != null) {
          functions.putIfAbsent(field.id(), outputOf(function, dynamic, isStored));
        }
      } else if (field.adoptsDynamicKey() && dynamic != null) {
        functions.putIfAbsent(
            field.id(),
            new Derivation(field, List.of(dynamic), batch -> valuesOf(field, dynamic, batch)));
      }
    }
  }

  private static Derivation outputOf(
      TextFunction function, @Nullable FieldSchema dynamic, Predicate<FieldId> isStored) {
    List<FieldSchema> inputs = new ArrayList<>(function.inputs());
    if (dynamic != null
        && inputs.stream()
            .anyMatch(input -> input.adoptsDynamicKey() && !isStored.test(input.id()))) {
      inputs.add(dynamic);
    }
    return new Derivation(
        function.output(),
        inputs,
        batch -> {
          Map<FieldId, Column> values = new TreeMap<>();
          function
              .inputs()
              .forEach(input -> values.put(input.id(), valuesOf(input, dynamic, batch)));
          return function.apply(
              new ColumnBatch(batch.rows(), values), 0, batch.rows(), /* isStored= */ true);
        });
  }

  /// Returns the values of a field that is no function output, even if `rows` predate it.
  private static Column valuesOf(
      FieldSchema field, @Nullable FieldSchema dynamic, ColumnBatch rows) {
    Column stored = rows.column(field.id());
    if (stored != null) {
      return stored;
    }
    return field.adoptsDynamicKey() && dynamic != null
        ? AdoptedKey.column(field, rows.column(dynamic.id()), rows.rows())
        : DefaultColumns.column(field, rows.rows());
  }

  /// Returns `rows` with any missing derived fields, which are valid until `task` is closed.
  public static ColumnBatch complete(ColumnBatch rows, CollectionSchema schema, Workspace task) {
    FunctionBackfill backfill =
        new FunctionBackfill(_ -> List.of(rows), task.arena(), task.cancellation());
    backfill.register(schema, id -> rows.column(id) != null);
    Map<FieldId, Column> columns = new TreeMap<>(rows.columns());
    for (FieldId id : backfill.fields()) {
      columns.put(id, Objects.requireNonNull(backfill.column(id)).view(rows.rows()));
    }
    return new ColumnBatch(rows.rows(), columns);
  }

  /// Returns the rows that lack the output of an embedding function. An empty text has no
  /// embedding.
  public static IntStream unembeddedRows(
      ColumnBatch rows, CollectionSchema schema, FunctionSchema function) {
    Column texts =
        Objects.requireNonNull(
            rows.column(Objects.requireNonNull(schema.field(function.inputs().getFirst())).id()));
    Column vectors =
        rows.column(Objects.requireNonNull(schema.field(function.outputs().getFirst())).id());
    return IntStream.range(0, rows.rows())
        .filter(row -> (vectors == null || vectors.isNull(row)) && texts.lengthBytesAt(row) > 0);
  }

  /// Returns the output fields of the registered functions.
  public Set<FieldId> fields() {
    return functions.keySet();
  }

  /// Returns the schema of a registered output field, or null if there is none.
  public @Nullable FieldSchema field(FieldId id) {
    Derivation function = functions.get(id);
    return function == null ? null : function.output();
  }

  /// Returns a registered output column, computing it if necessary, or null if there is none.
  public @Nullable GrowingColumn column(FieldId id) {
    Derivation function = functions.get(id);
    if (function == null) {
      return null;
    }
    Computation computation = computations.computeIfAbsent(id, _ -> new Computation(function));
    return computation.isComplete ? computation.column : computation.finish();
  }

  /// Lets later readers compute the columns again. The old ones stay valid, and stay allocated.
  public void discard() {
    computations.clear();
  }

  /// The resumable computation of one output column.
  private final class Computation {
    private final Derivation function;
    private final GrowingColumn column;
    private int position;
    private volatile boolean isComplete;

    Computation(Derivation function) {
      this.function = function;
      this.column = new GrowingColumn(function.output());
      resize(column, new GrowingColumn.Capacity(/* rows= */ 0, /* dataBytes= */ 0), 0);
    }

    synchronized GrowingColumn finish() {
      List<ColumnBatch> batches = rows.apply(function.inputs());
      int count = batches.stream().mapToInt(ColumnBatch::rows).sum();
      int firstRow = 0;
      for (ColumnBatch batch : batches) {
        while (position < firstRow + batch.rows()) {
          cancellation.check();
          WorkScope.checkCancelled();
          int from = position - firstRow;
          try (var _ = WorkScope.temporary()) {
            append(batch.slice(from, endOfBatch(batch, from)), count);
          }
        }
        firstRow += batch.rows();
      }
      isComplete = true;
      return column;
    }

    private int endOfBatch(ColumnBatch batch, int from) {
      List<Column> inputs =
          function.inputs().stream()
              .flatMap(each -> Stream.ofNullable(batch.column(each.id())))
              .toList();
      int to = Math.min(batch.rows(), from + BATCH_ROWS);
      for (Column input : inputs) {
        while (to > from + 1 && Columns.dataBytes(input, from, to) > BATCH_BYTES) {
          to--;
        }
      }
      return to;
    }

    private void append(ColumnBatch batch, int totalRows) {
      Column output = function.compute().apply(batch);
      GrowingColumn.Capacity required = column.required(output, 0, batch.rows(), position);
      if (!column.hasRoomFor(required)) {
        // Extrapolating from few rows could reserve far too much.
        int planned = (int) Math.min(totalRows, 8L * required.rows());
        long bytesPerRow = Math.ceilDiv(required.dataBytes(), required.rows());
        resize(column, column.extend(required, planned, bytesPerRow), position);
      }
      column.append(output, 0, batch.rows(), position);
      position += batch.rows();
    }
  }

  private void resize(GrowingColumn column, GrowingColumn.Capacity capacity, int rowCount) {
    column.moveTo(arena.allocate(column.sizeBytes(capacity), Long.BYTES), 0, capacity, rowCount);
  }

  public long sizeBytes() {
    return computations.values().stream()
        .mapToLong(each -> each.isComplete ? each.column.sizeBytes() : 0)
        .sum();
  }
}
