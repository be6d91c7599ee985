package io.elanus.engine.text.function;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.analyzer.TextValues;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Computes the term frequencies of a string field as a SPARSE_FLOAT_VECTOR. BM25 weights are
/// applied at search time.
///
/// Immutable.
public final class Bm25Function extends TextFunction {
  private final FieldAnalyzer analyzer;

  /// The field whose value names each row's analyzer, or null if there is only one analyzer.
  private final @Nullable FieldSchema analyzerNames;

  /// Creates the function from a validated schema.
  Bm25Function(FunctionSchema function, CollectionSchema schema) {
    super(function, schema);
    this.analyzer = FieldAnalyzer.of(input());
    String byField = analyzer.byField();
    this.analyzerNames = byField == null ? null : schema.field(byField);
  }

  @Override
  public List<FieldSchema> inputs() {
    return analyzerNames == null ? List.of(input()) : List.of(input(), analyzerNames);
  }

  @Override
  public Column apply(ColumnBatch rows, int from, int to, boolean isStored) {
    Column texts = Objects.requireNonNull(rows.column(input().id()));
    Column names = analyzerNames == null ? null : rows.column(analyzerNames.id());
    TermCounter counter = new TermCounter();
    ColumnBuilder out = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, /* dim= */ 0, to - from);
    for (int row = from; row < to; row++) {
      String name = names == null || names.isNull(row) ? "" : names.stringAt(row);
      Analyzer named = analyzer.named(name);
      byte[] terms;
      try (var _ = WorkScope.temporary()) {
        terms =
            counter.count(TextValues.read(texts, row), isStored ? named::tokenizeStored : named);
      }
      WorkScope.reserve(terms.length);
      out.addBytes(terms);
      WorkScope.release(terms.length);
    }
    return out.build();
  }

  /// Returns the analyzer for query strings. `name` selects one on a multi-analyzer field.
  public Analyzer queryAnalyzer(String name) {
    return analyzer.named(name).forQueries();
  }

  @Override
  public Column encodeQueries(List<String> texts, String analyzerName) {
    TermCounter counter = new TermCounter();
    ColumnBuilder out = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, /* dim= */ 0, texts.size());
    for (String text : texts) {
      out.addBytes(counter.count(text, queryAnalyzer(analyzerName)));
    }
    return out.build();
  }
}
