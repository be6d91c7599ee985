package io.elanus.engine.index.vector.cluster;

import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.DenseIndexFamily;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import java.util.Map;

/// Builds the AUTOINDEX of float32, float16, bfloat16 and int8 vectors of 32 or more dimensions. It
/// has no parameters.
public final class ClusteredFamily extends DenseIndexFamily {
  public static final IndexFamily INSTANCE = new ClusteredFamily();

  private ClusteredFamily() {
    super(FlatIndex::new);
  }

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return isFloatVector(dataType) || dataType == DataType.INT8_VECTOR;
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    return BuildParams.auto();
  }

  @Override
  protected DenseIndex buildIndex(VectorRows rows, BuildParams params, BuildContext context) {
    return rows.count() == 0 ? new FlatIndex(rows) : ClusteredIndexBuilder.build(rows, context);
  }

  @Override
  public IndexCodec codec() {
    return new ClusteredCodec();
  }
}
