package io.elanus.engine.index.vector.cluster;

import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.DenseIndexFamily;
import io.elanus.engine.index.vector.dense.QuantizationParams;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.ivf.IvfFamily;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.IndexParamParser;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Implements IVF_RABITQ, which takes the parameters of the other IVF types, and builds the
/// AUTOINDEX of numeric vectors of 32 or more dimensions, which takes none.
public final class ClusteredFamily extends DenseIndexFamily {
  public static final IndexFamily INSTANCE = new ClusteredFamily(/* shared= */ null);

  private final @Nullable SharedLists shared;

  /// Creates a family whose builds use the lists `shared` where these suit the rows.
  public ClusteredFamily(@Nullable SharedLists shared) {
    super(FlatIndex::new);
    this.shared = shared;
  }

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return isFloatVector(dataType);
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    int nlist = IvfFamily.INSTANCE.parseBuild(IndexType.IVF_FLAT, params).nlist();
    // Only validated: the error bounds of the codes determine which rows are rescored.
    QuantizationParams.parseRefine(params, /* allowSq4= */ false);
    return new BuildParams(type, /* m= */ 0, /* efConstruction= */ 0, nlist);
  }

  @Override
  public Map<String, String> persistedParams(BuildParams params) {
    return IvfFamily.INSTANCE.persistedParams(params);
  }

  @Override
  public int parseNprobe(Map<String, String> params) throws InvalidParamException {
    return IvfFamily.INSTANCE.parseNprobe(params);
  }

  /// Validates two parameters that have no effect.
  @Override
  public float parseRefineK(IndexType type, Map<String, String> params)
      throws InvalidParamException {
    IndexParamParser.searchInt(
        params, "rbq_bits_query", /* defaultValue= */ 0, /* min= */ 0, /* max= */ 8);
    return QuantizationParams.parseRefineK(params);
  }

  @Override
  protected DenseIndex buildIndex(VectorRows rows, BuildParams params, BuildContext context) {
    return rows.count() == 0
        ? new FlatIndex(rows)
        : ClusteredIndexBuilder.build(rows, params, shared, context);
  }

  @Override
  public IndexCodec codec() {
    return new ClusteredCodec();
  }
}
