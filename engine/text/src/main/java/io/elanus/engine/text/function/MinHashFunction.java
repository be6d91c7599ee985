package io.elanus.engine.text.function;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;

/// Computes the MinHash signatures of a string field as a BINARY_VECTOR. The fraction of equal
/// components in two signatures estimates the Jaccard similarity of their shingle sets (Broder, "On
/// the resemblance and containment of documents", 1997).
///
/// Immutable.
public final class MinHashFunction extends TextFunction {
  private final MinHashFunctionParams params;
  private final Analyzer analyzer;

  /// Creates the function from a validated schema.
  MinHashFunction(FunctionSchema function, CollectionSchema schema) {
    super(function, schema);
    this.params = MinHashFunctionParams.read(function, output());
    this.analyzer = FieldAnalyzer.of(input()).defaultAnalyzer();
  }

  /// Signature component `i` permutes shingle hashes by `factors[i] * hash + offsets[i]`. The
  /// arrays are drawn for each use, because they are far larger than the schema that would retain
  /// them.
  private MinHasher hasher(boolean isStored) {
    long[] factors = new long[params.numHashes()];
    long[] offsets = new long[params.numHashes()];
    MersenneTwister random = new MersenneTwister(params.seed());
    for (int i = 0; i < factors.length; i++) {
      factors[i] = Long.remainderUnsigned(random.next(), MinHasher.PRIME - 1) + 1;
      offsets[i] = Long.remainderUnsigned(random.next(), MinHasher.PRIME);
    }
    return new MinHasher(params, isStored ? analyzer::tokenizeStored : analyzer, factors, offsets);
  }

  @Override
  public Column apply(ColumnBatch rows, int from, int to, boolean isStored) {
    Column texts = Objects.requireNonNull(rows.column(input().id()));
    MinHasher hasher = hasher(isStored);
    ColumnBuilder out = new ColumnBuilder(DataType.BINARY_VECTOR, output().dim(), to - from);
    for (int row = from; row < to; row++) {
      out.addBytes(hasher.signature(texts.data(texts.offsetAt(row), texts.lengthBytesAt(row))));
    }
    return out.build();
  }

  /// Ignores `analyzerName`: MinHash always uses the field's default analyzer.
  @Override
  public Column encodeQueries(List<String> texts, String analyzerName) {
    MinHasher hasher = hasher(/* isStored= */ false);
    ColumnBuilder out = new ColumnBuilder(DataType.BINARY_VECTOR, output().dim(), texts.size());
    for (String text : texts) {
      try (var _ = WorkScope.temporary()) {
        WorkScope.reserve(3L * text.length()); // A character takes up to 3 bytes in UTF-8.
        out.addBytes(
            hasher.signature(MemorySegment.ofArray(text.getBytes(StandardCharsets.UTF_8))));
      }
    }
    return out.build();
  }
}
