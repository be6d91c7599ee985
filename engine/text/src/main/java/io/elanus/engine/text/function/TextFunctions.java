package io.elanus.engine.text.function;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.Columns;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.analyzer.TextValues;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Runs the BM25 and MinHash functions of a schema on written rows, and enforces the expansion
/// limit of text match analyzers.
///
/// Immutable.
public final class TextFunctions {
  /// The number of rows computed between two memory reservations.
  private static final int STEP_ROWS = 16;

  private final List<TextFunction> functions;

  /// The analyzers of text match fields that can exceed the expansion limit.
  private final Map<FieldId, Analyzer> expandingAnalyzers = new TreeMap<>();

  /// Creates the functions of a validated schema.
  public TextFunctions(CollectionSchema schema) {
    this.functions =
        schema.functions().stream()
            .filter(f -> f.type() != FunctionType.TEXT_EMBEDDING) // Run by model providers.
            .<TextFunction>map(f -> function(f, schema))
            .toList();
    for (FieldSchema field : schema.fields()) {
      if (field.type().isString() && FieldAnalyzer.isMatchEnabled(field)) {
        Analyzer analyzer = FieldAnalyzer.of(field).defaultAnalyzer();
        if (analyzer.canExpand()) {
          expandingAnalyzers.put(field.id(), analyzer);
        }
      }
    }
  }

  private static TextFunction function(FunctionSchema function, CollectionSchema schema) {
    return switch (function.type()) {
      case BM25 -> new Bm25Function(function, schema);
      case MIN_HASH -> new MinHashFunction(function, schema);
      case UNKNOWN, TEXT_EMBEDDING, RERANK ->
          throw new IllegalArgumentException("function of type " + function.type());
    };
  }

  /// Returns the heap that a write reserves for analyzing its longest value. It does so even if
  /// only text match will analyze the value, and for the whole length, so that the server stores no
  /// value that it lacks the memory to index and search.
  ///
  /// @param columns returns the written values of a field, or null if there are none
  public static long workingBytes(
      CollectionSchema schema, Function<FieldSchema, @Nullable Column> columns) {
    int longestChars = 0;
    for (FieldSchema field : schema.fields()) {
      Column texts =
          field.type().isString() && isAnalyzed(field, schema) ? columns.apply(field) : null;
      for (int row = 0; texts != null && row < texts.rows(); row++) {
        if (!texts.isNull(row) && texts.lengthBytesAt(row) > longestChars) {
          // A VARCHAR value is too short for the difference between bytes and characters to matter.
          int chars =
              field.type() == DataType.TEXT ? codePoints(texts, row) : texts.lengthBytesAt(row);
          longestChars = Math.max(longestChars, chars);
        }
      }
    }
    return (long) Analyzer.WORKING_BYTES * longestChars;
  }

  /// Counts without decoding, since nothing is reserved yet.
  private static int codePoints(Column texts, int row) {
    MemorySegment utf8 = texts.data(texts.offsetAt(row), texts.lengthBytesAt(row));
    int count = 0;
    for (long i = 0; i < utf8.byteSize(); i++) {
      count += (utf8.get(ValueLayout.JAVA_BYTE, i) & 0xc0) == 0x80 ? 0 : 1;
    }
    return count;
  }

  private static boolean isAnalyzed(FieldSchema field, CollectionSchema schema) {
    return FieldAnalyzer.isMatchEnabled(field)
        || schema.functions().stream()
            .anyMatch(
                f -> f.type() != FunctionType.TEXT_EMBEDDING && f.inputs().contains(field.name()));
  }

  /// Returns whether [#complete] has nothing to compute or check.
  public boolean isEmpty() {
    return functions.isEmpty() && expandingAnalyzers.isEmpty();
  }

  /// Returns the function that produces `output`, or null if there is none.
  public @Nullable TextFunction of(FieldSchema output) {
    for (TextFunction function : functions) {
      if (function.output().id().equals(output.id())) {
        return function;
      }
    }
    return null;
  }

  /// Returns `rows` with the missing function outputs added. Existing values are kept.
  ///
  /// @param reserve receives the additional heap bytes needed after every few rows, and may throw
  ///   to stop the computation
  /// @throws io.elanus.base.error.DbException `PARAMETER_TOO_LARGE` if a value exceeds its
  ///   analyzer's expansion limit
  public ColumnBatch complete(ColumnBatch rows, LongConsumer reserve) {
    expandingAnalyzers.forEach((field, analyzer) -> checkExpansion(rows.column(field), analyzer));
    if (functions.isEmpty()) {
      return rows;
    }
    Map<FieldId, Column> columns = new TreeMap<>(rows.columns());
    for (TextFunction function : functions) {
      if (!rows.isComplete(function.output().id())) {
        columns.merge(
            function.output().id(),
            applyInSteps(function, rows, reserve),
            TextFunctions::fillNulls);
      }
    }
    return new ColumnBatch(rows.rows(), columns);
  }

  private static Column fillNulls(Column kept, Column computed) {
    ColumnBuilder out = new ColumnBuilder(kept.type(), kept.dim(), kept.rows());
    for (int row = 0; row < kept.rows(); row++) {
      out.addFrom(kept.isNull(row) ? computed : kept, row);
    }
    return out.build();
  }

  private static void checkExpansion(@Nullable Column texts, Analyzer analyzer) {
    for (int row = 0; texts != null && row < texts.rows(); row++) {
      if (!texts.isNull(row)) {
        try (var _ = WorkScope.temporary()) {
          analyzer.tokenize(TextValues.read(texts, row), _ -> {});
        }
      }
    }
  }

  private static Column applyInSteps(
      TextFunction function, ColumnBatch rows, LongConsumer reserve) {
    List<Column> parts = new ArrayList<>();
    int from = 0;
    do {
      try (var _ = WorkScope.temporary()) {
        Column part =
            function.apply(
                rows, from, Math.min(rows.rows(), from + STEP_ROWS), /* isStored= */ false);
        // Each part exists twice: on its own and in the final column.
        reserve.accept(2 * part.sizeBytes() + Columns.OVERHEAD_BYTES);
        parts.add(Columns.concat(List.of(part), Columns.HEAP)); // Drops the spare capacity.
      }
      from += STEP_ROWS;
    } while (from < rows.rows());
    return Columns.concat(parts, Columns.HEAP);
  }
}
