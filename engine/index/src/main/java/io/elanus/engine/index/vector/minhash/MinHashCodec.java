package io.elanus.engine.index.vector.minhash;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.MinHashParams;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.util.Objects;

/// Stores a [MinHashIndex]. The header parameters are the band count and the bytes per signature
/// element. Section 50 holds the band tables.
///
/// The *kind* is the number in the file header that identifies the layout; see [IndexCodec].
final class MinHashCodec implements IndexCodec {
  private static final int KIND = 10;
  private static final int BAND_TABLES = 50;

  @Override
  public boolean reads(int kind) {
    return kind == KIND;
  }

  @Override
  public IndexFileWriter encode(VectorIndex index) {
    MinHashIndex minHash = (MinHashIndex) index;
    IndexFileWriter file =
        new IndexFileWriter(index, KIND, minHash.params.bandCount(), minHash.params.elementBytes());
    file.addSection(BAND_TABLES, Objects.requireNonNull(minHash.entries));
    return file;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    if (file.metric() != MetricType.MHJACCARD) {
      throw file.unsupportedKind();
    }
    Column vectors = file.vectors();
    MinHashParams params =
        new MinHashParams(file.param(0), file.param(1), /* scoreByJaccard= */ false);
    if (params.elementBytes() < 1 || 8L * params.elementBytes() > vectors.dim()) {
      throw file.corrupt("invalid element width of " + params.elementBytes() + " bytes");
    }
    return new MinHashIndex(
        vectors, params, file.section(BAND_TABLES, MinHashIndex.entryBytes(vectors, params)));
  }
}
