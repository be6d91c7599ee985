package io.elanus.engine.segment.reduce;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.growing.GrowingSegment;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class NewestRowsTest {
  private static final FieldSchema KEY =
      FieldSchema.of(100, "id", DataType.VARCHAR).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 1, List.of(KEY));

  /// A concurrent read sees the same intermediate states as one that follows a failure.
  @Test
  void unfinishedReadDoesNotMisleadOneAtAnEarlierTimestamp() {
    boolean finished = false;
    for (int granted = 0; !finished; granted++) {
      List<GrowingSegment> segments =
          List.of(new GrowingSegment(SCHEMA), new GrowingSegment(SCHEMA));
      insert(segments.getFirst(), "other", 1);
      insert(segments.getLast(), "key", 1);
      assertThat(count(segments, 1)).isEqualTo(2);
      insert(segments.getFirst(), "key", 2);
      insert(segments.getLast(), "key", 3);

      finished = finishes(matches(segments, 3), granted);

      assertThat(count(segments, 2)).as("after %d reservations", granted).isEqualTo(2);
      segments.forEach(GrowingSegment::release);
    }
  }

  @Test
  void spreadsTheComparisonOfManySegmentsOverSeveralReads() {
    List<GrowingSegment> segments =
        Stream.generate(() -> new GrowingSegment(SCHEMA)).limit(40).toList();
    for (int row = 0; row < 1000; row++) {
      insert(segments.get(row % segments.size()), "key" + row % 990, row + 1);
    }

    assertThat(NewestRows.of(matches(segments, 1000))).isNull();

    NewestRows.of(matches(segments, 1000));
    assertThat(count(segments, 1000)).isEqualTo(990);
    segments.forEach(GrowingSegment::release);
  }

  /// Runs a read that is denied memory after `granted` reservations.
  private static boolean finishes(List<SegmentMatches> matches, int granted) {
    AtomicInteger left = new AtomicInteger(granted);
    LongConsumer meter =
        bytes -> {
          if (bytes > 0 && left.getAndDecrement() == 0) {
            throw DbException.of(ErrorCode.RATE_LIMIT);
          }
        };
    try (var _ = WorkScope.metered(Cancellation.NONE, Reservation.UNTRACKED.pool(), meter)) {
      NewestRows.of(matches);
      return true;
    } catch (DbException e) {
      assertThat(e.code()).isEqualTo(ErrorCode.RATE_LIMIT);
      return false;
    }
  }

  private static void insert(GrowingSegment segment, String key, long ts) {
    ColumnBuilder keys = new ColumnBuilder(KEY.type(), /* dim= */ 0, 1);
    keys.addString(key);
    segment.append(new ColumnBatch(1, Map.of(KEY.id(), keys.build())), new HybridTs(ts));
  }

  private static List<SegmentMatches> matches(List<GrowingSegment> segments, long ts) {
    return IntStream.range(0, segments.size())
        .mapToObj(i ->
            new SegmentMatches(
                new SegmentId(i),
                new PartitionId(i),
                segments.get(i),
                segments.get(i).select(new HybridTs(ts), /* filter= */ null)))
        .toList();
  }

  private static int count(List<GrowingSegment> segments, long ts) {
    return requireNonNull(NewestRows.of(matches(segments, ts))).stream()
        .mapToInt(newest -> newest.rows().cardinality())
        .sum();
  }
}
