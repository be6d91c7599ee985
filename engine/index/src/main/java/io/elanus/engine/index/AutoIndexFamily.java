package io.elanus.engine.index;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.engine.index.vector.cluster.ClusteredFamily;
import io.elanus.engine.index.vector.flat.FlatFamily;
import io.elanus.engine.index.vector.hnsw.HnswFamily;
import io.elanus.engine.index.vector.minhash.MinHashFamily;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.sparse.SparseFamily;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.Map;

/// Implements AUTOINDEX, which takes no build parameters and delegates to the family that suits the
/// data type and metric.
final class AutoIndexFamily implements IndexFamily {
  static final IndexFamily INSTANCE = new AutoIndexFamily();

  private AutoIndexFamily() {}

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return dataType == DataType.SPARSE_FLOAT_VECTOR
        || HnswFamily.INSTANCE.supports(IndexType.HNSW, dataType);
  }

  @Override
  public boolean supportsMetric(IndexType type, MetricType metric) {
    return !VectorMetrics.isStructure(metric);
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    return BuildParams.auto();
  }

  @Override
  public Map<String, String> persistedParams(BuildParams params) {
    return HnswFamily.INSTANCE.persistedParams(params);
  }

  @Override
  public int parseEf(IndexType type, Map<String, String> params) throws InvalidParamException {
    return HnswFamily.INSTANCE.parseEf(type, params);
  }

  @Override
  public VectorIndex build(
      BuildParams params, MetricType metric, Column vectors, BuildContext context) {
    return delegate(vectors.type(), vectors.dim(), metric).build(params, metric, vectors, context);
  }

  private static IndexFamily delegate(DataType dataType, int dim, MetricType metric) {
    if (dataType == DataType.SPARSE_FLOAT_VECTOR) {
      return SparseFamily.INSTANCE;
    }
    if (metric == MetricType.MHJACCARD) {
      return MinHashFamily.INSTANCE;
    }
    if (ScanCodes.suits(dataType, dim)) {
      return ClusteredFamily.INSTANCE;
    }
    return VectorMetrics.isStructure(metric) ? FlatFamily.INSTANCE : HnswFamily.INSTANCE;
  }

  /// Returns the codec of the clustered index. The other delegates report their own types.
  @Override
  public IndexCodec codec() {
    return ClusteredFamily.INSTANCE.codec();
  }
}
