package io.elanus.engine.index;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.cluster.ClusteredCodec;
import io.elanus.engine.index.vector.cluster.ClusteredFamily;
import io.elanus.engine.index.vector.cluster.ClusteredIndex;
import io.elanus.engine.index.vector.cluster.InvertedLists;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.channels.WritableByteChannel;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Writes a vector index as one immutable file, and opens such a file for searching in place. The
/// original vectors stay in the segment's column.
///
/// The container is shared, and each family's [IndexCodec] defines its sections. The format is
/// specified in docs/internals/format/index-files.md.
public final class VectorIndexFormat {
  private VectorIndexFormat() {}

  /// Returns the size of the file that `write` produces.
  public static long sizeBytes(VectorIndex index) {
    return encode(index).sizeBytes();
  }

  /// Writes an index at the channel's position and leaves the channel open.
  ///
  /// @param isEmbeddingList whether the vectors are the elements of an ARRAY_OF_VECTOR column
  public static void write(VectorIndex index, boolean isEmbeddingList, WritableByteChannel out)
      throws IOException {
    encode(index).writeTo(out, isEmbeddingList);
  }

  /// Opens an index and verifies its checksums, which reads the whole file.
  ///
  /// @param key the object key, for error messages
  /// @param file the file's bytes; native or mapped memory is used in place and must outlive the
  ///   index, heap memory is copied
  /// @param column the vectors or embedding lists that the index was built from
  /// @throws DbException DATA_INTEGRITY if the file is corrupt, has an unknown kind or does not
  ///   match `column`; OPERATION_UNSUPPORTED if a newer version wrote it
  public static VectorIndex open(String key, MemorySegment file, Column column) {
    return decode(new IndexFileReader(key, file, column, /* onLateCorruption= */ null));
  }

  /// Like [#open], but leaves the sections that searches use in parts, such as inverted lists, to
  /// be read and verified by those searches.
  ///
  /// @param onCorruption receives the DATA_INTEGRITY error whenever a search finds a corrupt block,
  ///   on the search's thread, and returns the error with which the search fails
  public static VectorIndex openPaged(
      String key, MemorySegment file, Column column, UnaryOperator<DbException> onCorruption) {
    return decode(new IndexFileReader(key, file, column, onCorruption));
  }

  /// Opens only the shared lists of an index, which needs no column. Fails as [#open] does.
  ///
  /// @return null if it has none
  public static @Nullable InvertedLists openSharedLists(String key, MemorySegment file) {
    return ClusteredCodec.openShared(
        new IndexFileReader(key, file, /* column= */ null, /* onLateCorruption= */ null));
  }

  /// Returns whether opening the index would fetch most of it, or its column, from a remote store.
  public static boolean isFetchedWhole(MemorySegment file) {
    int kind = IndexFileReader.peekRemoteKind(file);
    return Stream.of(IndexType.HNSW, IndexType.MINHASH_LSH)
        .anyMatch(type -> IndexFamilies.of(type).codec().reads(kind));
  }

  private static VectorIndex decode(IndexFileReader reader) {
    IndexFileReader appended = reader.appended();
    VectorIndex index = decodeKind(reader);
    if (appended == null) {
      return index;
    }
    if (index instanceof DenseIndex literal
        && decodeKind(appended) instanceof ClusteredIndex codes) {
      return codes.withLiteral(literal);
    }
    throw appended.unsupportedKind();
  }

  private static VectorIndex decodeKind(IndexFileReader reader) {
    for (IndexType type : IndexType.values()) {
      IndexCodec codec = IndexFamilies.of(type).codec();
      if (codec.reads(reader.kind())) {
        return codec.decode(reader);
      }
    }
    throw reader.unsupportedKind();
  }

  private static IndexFileWriter encode(VectorIndex index) {
    VectorIndex literal = index.literal();
    IndexFamily family =
        index instanceof ClusteredIndex ? ClusteredFamily.INSTANCE : IndexFamilies.of(index.type());
    IndexFileWriter file = family.codec().encode(index);
    return literal == null ? file : encode(literal).append(file);
  }
}
