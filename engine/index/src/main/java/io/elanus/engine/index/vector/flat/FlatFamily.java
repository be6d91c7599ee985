package io.elanus.engine.index.vector.flat;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.DenseIndexFamily;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import java.util.Map;

/// Implements the index types FLAT and BIN_FLAT, which have no parameters.
public final class FlatFamily extends DenseIndexFamily {
  public static final IndexFamily INSTANCE = new FlatFamily();

  private FlatFamily() {
    super(FlatIndex::new);
  }

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return type == IndexType.BIN_FLAT
        ? dataType == DataType.BINARY_VECTOR
        : isFloatVector(dataType);
  }

  @Override
  public boolean supportsMetric(IndexType type, MetricType metric) {
    return metric != MetricType.MHJACCARD;
  }

  @Override
  public boolean isBruteForce() {
    return true;
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    return BuildParams.flat();
  }

  @Override
  protected DenseIndex buildIndex(VectorRows rows, BuildParams params, BuildContext context) {
    return new FlatIndex(rows);
  }

  @Override
  public IndexCodec codec() {
    return new FlatCodec();
  }
}
