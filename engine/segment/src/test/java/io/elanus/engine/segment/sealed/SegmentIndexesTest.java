package io.elanus.engine.segment.sealed;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests how [SegmentIndexes] chooses between an attached index and brute force.
class SegmentIndexesTest {
  private static final FieldId FIELD = SegmentFixtures.VECTOR;

  private final Column vectors = SegmentFixtures.queries(new float[] {1, 2, 3, 4});
  private final SegmentIndexes indexes = new SegmentIndexes();
  private final MemoryBudget budget =
      new MemoryBudget(/* heapBytes= */ 1 << 20, /* offHeapBytes= */ 1 << 20);
  private final SegmentArena arena = new SegmentArena(budget);

  @Test
  void chargesNormsOnceUntilTheSegmentIsClosed() {
    for (MetricType metric : List.of(MetricType.L2, MetricType.COSINE, MetricType.COSINE)) {
      indexes.forSearch(FIELD, metric, vectors, arena);
    }
    assertThat(budget.pool(MemoryUse.SEGMENTS).reservedBytes()).isEqualTo(4L * vectors.rows());

    arena.close();

    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void usesAttachedIndexOnlyForItsMetric() {
    VectorIndex attached = VectorIndexBuilder.exact(vectors, MetricType.L2);
    indexes.attachVector(FIELD, LazyIndex.of(attached, _ -> {}));

    VectorIndex fallback = indexes.forSearch(FIELD, MetricType.IP, vectors, arena);

    assertThat(fallback.metric()).isEqualTo(MetricType.IP);
    assertThat(indexes.forSearch(FIELD, MetricType.IP, vectors, arena)).isSameAs(fallback);
    assertThat(indexes.forSearch(FIELD, MetricType.L2, vectors, arena)).isSameAs(attached);
  }

  @Test
  void freesDetachedScalarIndexAfterItsLastUser() {
    List<String> freed = new ArrayList<>();
    indexes.detachScalar("idle", () -> freed.add("idle"));

    List<String> freedDuringUse =
        indexes.withScalarIndexes(() -> {
          indexes.detachScalar("used", () -> freed.add("used"));
          return List.copyOf(freed);
        });

    assertThat(freedDuringUse).containsExactly("idle");
    assertThat(freed).containsExactly("idle", "used");
  }

  @Test
  void reportsCorruptIndexOnceAndFallsBack() {
    DbException corrupt = DbException.of(ErrorCode.DATA_INTEGRITY);
    List<DbException> failures = new ArrayList<>();
    indexes.attachVector(
        FIELD,
        new LazyIndex<>(
            () -> {
              throw corrupt;
            },
            failures::add));
    assertThat(indexes.sizeBytes()).isZero();
    assertThat(failures).as("opened lazily").isEmpty();

    assertThat(indexes.forSearch(FIELD, MetricType.L2, vectors, arena).type())
        .isEqualTo(IndexType.FLAT);
    assertThat(indexes.vectorIndex(FIELD)).isNull();
    assertThat(failures).containsExactly(corrupt);
  }
}
