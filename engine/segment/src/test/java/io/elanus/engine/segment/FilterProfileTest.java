package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.FilterProfile;
import io.elanus.base.trace.FilterProfile.Entry;
import io.elanus.base.trace.RecordedSpan;
import io.elanus.base.trace.Span;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.segment.format.SegmentFormat;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.assertj.core.groups.Tuple;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests what a sealed segment of three zones skips, and what it reports to `explain`.
class FilterProfileTest {
  private static final int ZONE = SegmentFormat.ZONE_ROWS;
  private static final int ROWS = 2 * ZONE + 100;
  private static final CollectionSchema SCHEMA = SegmentFixtures.schema(/* stringKeys= */ false);

  /// The text of each zone.
  private static final List<String> TEXTS = List.of("ab", "abcdefgh " + "y".repeat(70), "é 语");

  private final SealedSegment segment = write();

  /// Row `i` has the key `2 * i` and the number `i`.
  private static SealedSegment write() {
    float[] vector = new float[SegmentFixtures.DIM];
    List<SegmentFixtures.Row> rows =
        IntStream.range(0, ROWS)
            .mapToObj(i ->
                new SegmentFixtures.Row(2L * i, vector, (long) i, TEXTS.get(i / ZONE), 0, null))
            .toList();
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "s", SCHEMA);
    writer.add(SegmentFixtures.batch(rows, /* stringKeys= */ false), new HybridTs(1));
    writer.finish();
    return SealedSegment.open(store, "s");
  }

  @AfterEach
  void release() {
    segment.release();
  }

  private List<Entry> explain(String filter) {
    return explain(SegmentFilter.compile(filter, SCHEMA));
  }

  private List<Entry> explain(@Nullable SegmentFilter filter) {
    RecordedSpan span = RecordedSpan.begin("read", SystemClock.INSTANCE, Span.NONE);
    FilterProfile.bind(span, () -> count(filter));
    return span.filterProfile().entries();
  }

  private int count(@Nullable SegmentFilter filter) {
    return segment.mayMatch(filter) ? segment.select(HybridTs.MAX, filter).cardinality() : 0;
  }

  @Test
  void prefixesSkipOnlyZonesWithoutMatches() {
    for (String text : TEXTS) {
      for (int length = 0; length <= text.length(); length++) {
        for (String last : List.of("", "a", "z", "语")) {
          String prefix = text.substring(0, length) + last;
          assertThat((long) count(SegmentFilter.compile("text like '" + prefix + "%'", SCHEMA)))
              .as(prefix)
              .isEqualTo(
                  IntStream.range(0, ROWS)
                      .filter(i -> TEXTS.get(i / ZONE).startsWith(prefix))
                      .count());
        }
      }
    }
    assertThat(explain("text like 'é%'"))
        .containsExactly(
            new Entry("text like \"é%\"", "scan", 100, 100 * (4 + 6)),
            new Entry("text like \"é%\"", "zone skip", 2 * ZONE, 0));
  }

  @Test
  void reportsScansSkipsAndCachedResults() {
    SegmentFilter filter = SegmentFilter.compile("text != 'x' and num >= 8200", SCHEMA);
    assertThat(explain(filter))
        .containsExactly(
            new Entry("num >= 8200", "scan", 100, 800),
            new Entry("num >= 8200", "zone skip", 2 * ZONE, 0),
            new Entry("text != \"x\"", "scan", 92, 4 * 100 + 6 * 92));
    assertThat(explain(filter)).extracting(Entry::method).containsExactly("cached");
    assertThat(explain("num < -1")).containsExactly(new Entry("num < -1", "zone skip", ROWS, 0));
  }

  @Test
  void reportsIndexes() {
    assertThat(explain("text_match(text, 'ab')"))
        .extracting(Entry::method, Entry::bytes)
        .containsExactly(Tuple.tuple("term index", 2L * ZONE));
    ScalarIndex index =
        ScalarIndexBuilder.build(
            Objects.requireNonNull(SCHEMA.field(SegmentFixtures.NUMBER)),
            Objects.requireNonNull(segment.column(SegmentFixtures.NUMBER)),
            Map.of(),
            Workspace.UNTRACKED);
    segment.attachScalarIndex("num", SegmentFixtures.NUMBER, LazyIndex.of(index, _ -> {}));
    assertThat(explain("num < 5 and real != 1"))
        .containsExactly(
            new Entry("num < 5", "scalar index", 5, 20), new Entry("real != 1.0", "scan", 5, 20));
  }

  @Test
  void reportsKeyLookups() {
    assertThat(explain("pk in [2, 3, 4] and real != 1"))
        .containsExactly(
            new Entry("pk in [2,3,4]", "key lookup", 2, 0), new Entry("real != 1.0", "scan", 2, 8));
    List<Entry> many =
        explain("pk in " + IntStream.range(0, 2000).map(i -> 3 * i).boxed().toList());
    assertThat(many.getFirst().condition()).hasSizeLessThan(250);
    assertThat(explain("pk == 3"))
        .containsExactly(new Entry("pk == 3", "Bloom filter skip", ROWS, 0));
  }

  @Test
  void sumsConditionsBeyondTheLimit() {
    List<String> conditions =
        IntStream.range(0, 150).mapToObj(i -> "text like '%" + i + "'").toList();
    List<Entry> entries = explain(String.join(" or ", conditions));
    assertThat(entries).hasSize(FilterProfile.MAX_CONDITIONS + 1);
    assertThat(entries.getLast().condition()).isEqualTo(FilterProfile.OTHERS);
    assertThat(entries.getLast().rows()).isEqualTo(50L * ROWS);
  }
}
