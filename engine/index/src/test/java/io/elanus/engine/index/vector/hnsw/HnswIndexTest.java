package io.elanus.engine.index.vector.hnsw;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.TestVectors;
import io.elanus.engine.index.vector.VectorIndex;
import org.junit.jupiter.api.Test;

/// Tests that inspect the graph of an [HnswIndex].
class HnswIndexTest {
  private static VectorIndex build(BuildParams params, MetricType metric, TestVectors vectors) {
    return VectorIndexBuilder.build(
        params, metric, vectors.column(), BuildContext.singleThreaded(/* seed= */ 7));
  }

  @Test
  void singleThreadedBuildIsDeterministic() {
    TestVectors base =
        TestVectors.clustered(/* seed= */ 8, /* count= */ 3000, /* dim= */ 10, /* clusters= */ 30);
    HnswIndex first =
        (HnswIndex)
            build(BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 50), MetricType.L2, base);
    HnswIndex second =
        (HnswIndex)
            build(BuildParams.hnsw(/* m= */ 6, /* efConstruction= */ 50), MetricType.L2, base);

    assertThat(first.graph().links0.mismatch(second.graph().links0)).isEqualTo(-1);
    assertThat(first.graph().upperLinks.mismatch(second.graph().upperLinks)).isEqualTo(-1);
  }
}
