package io.elanus.engine.index.vector.flat;

import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseSections;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;

/// Stores a [FlatIndex]. The file has no header parameters, and no section other than the norms.
///
/// The *kind* is the number in the file header that identifies the layout; see [IndexCodec].
final class FlatCodec implements IndexCodec {
  private static final int KIND = 1;

  @Override
  public boolean reads(int kind) {
    return kind == KIND;
  }

  @Override
  public IndexFileWriter encode(VectorIndex index) {
    IndexFileWriter file = new IndexFileWriter(index, KIND);
    DenseSections.writeRows(((FlatIndex) index).vectorRows(), file);
    return file;
  }

  @Override
  public VectorIndex decode(IndexFileReader file) {
    return new FlatIndex(DenseSections.readRows(file));
  }
}
