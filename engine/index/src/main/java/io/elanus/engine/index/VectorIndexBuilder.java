package io.elanus.engine.index;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.cluster.ClusteredFamily;
import io.elanus.engine.index.vector.cluster.ClusteredIndex;
import io.elanus.engine.index.vector.cluster.SharedLists;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.minhash.MinHashIndex;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.sparse.SparseIndex;
import org.jspecify.annotations.Nullable;

/// Builds vector indexes. Dense columns must not contain nulls. A native or mapped column is read
/// in place and must outlive the index; a heap column is copied to native memory where needed.
public final class VectorIndexBuilder {
  private VectorIndexBuilder() {}

  /// Builds an index, blocking until it is complete. Fails if the context's workspace is cancelled
  /// or cannot supply the memory.
  ///
  /// @param params parameters that passed [IndexParams#validateBuild] for this data type and metric
  /// @return an index that is valid until the context's workspace is closed
  public static VectorIndex build(
      BuildParams params, MetricType metric, Column vectors, BuildContext context) {
    return IndexFamilies.of(params.type()).build(params, metric, vectors, context);
  }

  /// Builds only the clustered codes, which stand in for the type of `params`. Blocks and fails as
  /// [#build] does.
  ///
  /// @param vectors numeric, with at least 32 dimensions
  /// @param shared the lists to use if they suit the vectors, or null to train some
  public static VectorIndex buildCodes(
      BuildParams params,
      MetricType metric,
      Column vectors,
      @Nullable SharedLists shared,
      BuildContext context) {
    VectorIndex built =
        new ClusteredFamily(shared).build(BuildParams.auto(), metric, vectors, context);
    return built instanceof ClusteredIndex codes ? codes.standingInFor(params) : built;
  }

  /// Adds the clustered codes with which an approximate dense index meets a recall target, whatever
  /// its build parameters. Returns `index` itself if it is exact or has them, or if they do not
  /// suit its vectors. Blocks and fails as [#build] does.
  public static VectorIndex addCodes(VectorIndex index, BuildContext context) {
    if (!(index instanceof DenseIndex literal)
        || index instanceof FlatIndex
        || index instanceof ClusteredIndex
        || !ScanCodes.suits(index.vectors().type(), index.dim())) {
      return index;
    }
    VectorIndex built = build(BuildParams.auto(), index.metric(), index.vectors(), context);
    return built instanceof ClusteredIndex codes ? codes.withLiteral(literal) : index;
  }

  /// Returns a brute-force index for a column that has no index. For COSINE, this computes the
  /// norms of all rows.
  public static VectorIndex exact(Column vectors, MetricType metric) {
    if (metric == MetricType.MHJACCARD) {
      return MinHashIndex.bruteForce(vectors);
    }
    return vectors.type() == DataType.SPARSE_FLOAT_VECTOR
        ? SparseIndex.bruteForce(vectors, metric)
        : FlatIndex.of(vectors, metric);
  }
}
