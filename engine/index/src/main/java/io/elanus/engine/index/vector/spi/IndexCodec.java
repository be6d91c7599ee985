package io.elanus.engine.index.vector.spi;

import io.elanus.engine.index.vector.VectorIndex;

/// Maps the indexes of one [IndexFamily] to and from the sections of an index file.
///
/// A codec owns one or more *kinds*, the numbers that identify a layout in the file header. Kinds
/// are persistent and unique across codecs; docs/internals/format/index-files.md lists them.
///
/// Thread-safe: implementations are stateless.
public interface IndexCodec {
  /// Returns whether this codec owns `kind`.
  boolean reads(int kind);

  /// Lays out an index of this codec's family as a file. Large sections refer to the index's memory
  /// and are not copied.
  IndexFileWriter encode(VectorIndex index);

  /// Opens an index in place from a file whose kind this codec owns.
  ///
  /// @throws io.elanus.base.error.DbException DATA_INTEGRITY if the file is corrupt or does not
  ///   match the column
  VectorIndex decode(IndexFileReader file);
}
