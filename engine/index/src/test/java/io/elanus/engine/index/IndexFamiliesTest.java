package io.elanus.engine.index;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.TypedVectors;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.engine.index.vector.sparse.SparseTestVectors;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Checks the contract of every registered index type, so a new type is covered automatically.
class IndexFamiliesTest {
  private static final int DIM = 64;

  /// Few rows, because an index is built for every combination of type and metric.
  private static final int ROWS = 120;

  @Test
  void noFileKindHasTwoCodecs() {
    for (int kind = 0; kind < 256; kind++) {
      Set<String> owners = new TreeSet<>();
      for (IndexType type : IndexType.values()) {
        IndexCodec codec = IndexFamilies.of(type).codec();
        if (codec.reads(kind)) {
          owners.add(codec.getClass().getName());
        }
      }
      assertThat(owners).as("codecs of kind %d", kind).hasSizeLessThanOrEqualTo(1);
    }
  }

  @ParameterizedTest
  @EnumSource(IndexType.class)
  void roundTripsEverySupportedCombination(IndexType type) throws IOException {
    IndexFamily family = IndexFamilies.of(type);
    int combinations = 0;
    for (DataType dataType : DataType.values()) {
      for (MetricType metric : MetricType.values()) {
        if (family.supports(type, dataType)
            && VectorMetrics.supports(dataType, metric)
            && family.supportsMetric(type, metric)) {
          assertRoundTrip(type, dataType, metric);
          combinations++;
        }
      }
    }
    assertThat(combinations).isPositive();
  }

  private static void assertRoundTrip(IndexType type, DataType dataType, MetricType metric)
      throws IOException {
    Column vectors =
        dataType == DataType.SPARSE_FLOAT_VECTOR
            ? SparseTestVectors.random(
                /* seed= */ 1, ROWS, /* terms= */ 50, /* entries= */ 10, /* integerValues= */ true)
            : TypedVectors.clustered(dataType, /* seed= */ 1, ROWS, DIM, /* clusters= */ 4);
    BuildParams params = IndexParams.parseBuild(type, Map.of());
    byte[] file =
        serialize(
            VectorIndexBuilder.build(
                params, metric, vectors, BuildContext.singleThreaded(/* seed= */ 1)));

    VectorIndex reopened = VectorIndexFormat.open("index", MemorySegment.ofArray(file), vectors);

    assertThat(serialize(reopened)).as("%s %s", dataType, metric).isEqualTo(file);
  }

  private static byte[] serialize(VectorIndex index) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    VectorIndexFormat.write(index, out);
    return out.toByteArray();
  }
}
