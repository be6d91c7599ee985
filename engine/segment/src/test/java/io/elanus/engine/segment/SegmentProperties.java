package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.assertj.core.data.Offset;
import org.junit.jupiter.api.Test;

/// Compares growing and sealed segments with a naive row-by-row model on random histories.
///
/// Rows come from [SegmentFixtures]: `pk`, the 4-dimensional `vec`, and the scalars `num`, `text`,
/// `real` and `arr` (field ids 100 to 105). The string form of key 1 is `k1`.
class SegmentProperties {
  private static final Set<FieldId> INDEXED =
      Set.of(
          SegmentFixtures.NUMBER,
          SegmentFixtures.TEXT,
          SegmentFixtures.REAL,
          SegmentFixtures.ARRAY);

  private record Stored(SegmentFixtures.Row row, long ts) {}

  private record Deleted(long key, long tick) {}

  private record Filter(String text, Predicate<SegmentFixtures.Row> test) {}

  /// A random history of inserts, deletes and upserts, applied to a growing segment and to the
  /// model.
  private static final class History {
    final Rng rng;
    final boolean stringKeys;
    final CollectionSchema schema;
    final GrowingSegment growing;
    final List<Stored> rows = new ArrayList<>();
    final List<Deleted> deletes = new ArrayList<>();
    long tick = 100;

    History(Rng rng) {
      this.rng = rng;
      this.stringKeys = rng.nextInt(2) == 0;
      this.schema = SegmentFixtures.schema(stringKeys);
      this.growing = new GrowingSegment(schema);
    }

    /// Draws from a small range, including negative keys, so that inserts and deletes collide.
    long key() {
      return rng.nextInt(400) - 50L;
    }

    void step() {
      tick += 1 + rng.nextInt(5);
      switch (rng.nextInt(4)) {
        case 0 -> delete(1 + rng.nextInt(20));
        case 1 -> upsert();
        default -> insert(1 + rng.nextInt(rng.nextInt(6) == 0 ? 2500 : 40));
      }
    }

    void insert(int count) {
      List<SegmentFixtures.Row> batch = new ArrayList<>();
      for (int i = 0; i < count; i++) {
        batch.add(SegmentFixtures.row(rng, rng.nextInt(3) == 0 ? key() : 1000 + rows.size() + i));
      }
      insert(batch);
    }

    void insert(List<SegmentFixtures.Row> batch) {
      growing.append(SegmentFixtures.batch(batch, stringKeys), new HybridTs(tick));
      for (SegmentFixtures.Row row : batch) {
        rows.add(new Stored(row, tick));
      }
    }

    void delete(int count) {
      long[] keys = new long[count];
      for (int i = 0; i < count; i++) {
        keys[i] = key();
      }
      delete(keys);
    }

    void delete(long[] keys) {
      long[] ticks = new long[keys.length];
      Arrays.fill(ticks, tick);
      growing.applyDeletes(keysOf(keys), ticks);
      for (long key : keys) {
        deletes.add(new Deleted(key, tick));
      }
    }

    PrimaryKeys keysOf(long[] keys) {
      if (!stringKeys) {
        return PrimaryKeys.of(keys);
      }
      String[] strings = new String[keys.length];
      for (int i = 0; i < keys.length; i++) {
        strings[i] = SegmentFixtures.stringKey(keys[i]);
      }
      return PrimaryKeys.of(strings);
    }

    void upsert() {
      long key = key();
      delete(new long[] {key});
      insert(List.of(SegmentFixtures.row(rng, key)));
    }

    boolean isVisible(int row, long readTs, long expired) {
      Stored stored = rows.get(row);
      if (stored.ts > readTs || stored.ts <= expired) {
        return false;
      }
      for (Deleted delete : deletes) {
        if (delete.key == stored.row.key() && stored.ts < delete.tick && delete.tick <= readTs) {
          return false;
        }
      }
      return true;
    }

    List<Integer> visible(long readTs, long expired, Filter filter) {
      List<Integer> found = new ArrayList<>();
      for (int i = 0; i < rows.size(); i++) {
        if (isVisible(i, readTs, expired) && filter.test.test(rows.get(i).row)) {
          found.add(i);
        }
      }
      return found;
    }

    /// Writes the rows as a sealed segment and applies the deletes in random order, some of them
    /// twice.
    SealedSegment seal() {
      MemoryObjectStore store = new MemoryObjectStore();
      SegmentWriter writer = new SegmentWriter(store, "segments/1", schema);
      for (int from = 0; from < rows.size(); ) {
        int count = Math.min(rows.size() - from, 1 + rng.nextInt(3000));
        List<SegmentFixtures.Row> batch = new ArrayList<>();
        long[] ts = new long[count];
        for (int i = 0; i < count; i++) {
          batch.add(rows.get(from + i).row);
          ts[i] = rows.get(from + i).ts;
        }
        writer.add(SegmentFixtures.batch(batch, stringKeys), ts);
        from += count;
      }
      assertThat(writer.finish().rows()).isEqualTo(rows.size());
      SealedSegment sealed = SealedSegment.open(store, "segments/1");
      for (FieldSchema field : schema.fields()) {
        Column column = sealed.column(field.id());
        if (column != null && INDEXED.contains(field.id()) && rng.nextInt(2) == 0) {
          ScalarIndex index =
              ScalarIndexBuilder.build(field, column, Map.of(), Workspace.UNTRACKED);
          sealed.attachScalarIndex("of " + field.name(), field.id(), LazyIndex.of(index, _ -> {}));
        }
      }
      List<Deleted> order = new ArrayList<>(deletes);
      for (int i = order.size() - 1; i > 0; i--) {
        Collections.swap(order, i, rng.nextInt(i + 1));
      }
      order.addAll(deletes.subList(0, deletes.size() / 3));
      for (int i = 0; i < order.size(); i++) {
        Deleted delete = order.get(i);
        sealed.applyDeletes(keysOf(new long[] {delete.key}), new long[] {delete.tick});
        // Reads between deletes populate the cache of live rows, which must not go stale.
        if (i % 7 == 0) {
          sealed.select(new HybridTs(rng.nextInt(2) == 0 ? tick : 100 + rng.nextInt(300)), null);
        }
      }
      return sealed;
    }
  }

  private static Filter filter(History history) {
    Rng rng = history.rng;
    long a = rng.nextInt(50);
    long key = history.key();
    String keyText =
        history.stringKeys ? "\"" + SegmentFixtures.stringKey(key) + "\"" : Long.toString(key);
    String element = "e" + a % 4;
    return switch (rng.nextInt(13)) {
      case 12 ->
          new Filter(
              "text >= \"t" + a % 9 + "\" and text != \"t7\"",
              r -> r.text().compareTo("t" + a % 9) >= 0 && !r.text().equals("t7"));
      case 0 -> new Filter("num < " + a, r -> r.number() != null && r.number() < a);
      case 1 -> new Filter("num == " + (a + 100), r -> false);
      case 2 ->
          new Filter(
              "num >= 10 and real <= 5.0",
              r -> r.number() != null && r.number() >= 10 && r.real() <= 5.0f);
      case 11 ->
          new Filter(
              "text_match(text, \"T1, T4!\") and num > 20",
              r -> r.text().matches("t[14]") && r.number() != null && r.number() > 20);
      case 3 -> new Filter("text in [\"t1\", \"t4\"]", r -> r.text().matches("t[14]"));
      case 4 -> new Filter("pk in [" + keyText + "]", r -> r.key() == key);
      case 5 ->
          new Filter(
              "pk == " + keyText + " and num > 20",
              r -> r.key() == key && r.number() != null && r.number() > 20);
      case 6 ->
          new Filter(
              "array_contains(arr, \"" + element + "\")",
              r -> r.array() != null && r.array().contains(element));
      case 7 ->
          new Filter(
              "array_length(arr) == " + a % 5, r -> r.array() != null && r.array().size() == a % 5);
      case 8 ->
          new Filter(
              "arr[1] > \"" + element + "\"",
              r ->
                  r.array() != null
                      && r.array().size() > 1
                      && r.array().get(1).compareTo(element) > 0);
      case 9 ->
          new Filter(
              "arr is null or num < " + a,
              r -> r.array() == null || (r.number() != null && r.number() < a));
      default -> new Filter("", r -> true);
    };
  }

  private static void compare(History history, Segment segment) {
    for (int i = 0; i < 12; i++) {
      // From just before the history, which starts at 100, to just after its end.
      long readTs = 95L + history.rng.nextInt((int) history.tick - 90);
      long expired = history.rng.nextInt(3) == 0 ? readTs - history.rng.nextInt(100) : 0;
      Filter filter = filter(history);
      SegmentFilter compiled = SegmentFilter.compile(filter.text, history.schema);
      List<Integer> expected = history.visible(readTs, expired, filter);
      Selection selection =
          segment.select(
              ReadPoint.at(new HybridTs(readTs)).hidingRowsUpTo(new HybridTs(Math.max(0, expired))),
              compiled);
      assertThat(selection.toRows())
          .as("%s at %d", filter.text, readTs)
          .containsExactly(expected.stream().mapToInt(Integer::intValue).toArray());
      assertThat(selection.cardinality()).isEqualTo(expected.size());
      assertThat(segment.mayMatch(compiled) || expected.isEmpty()).as(filter.text).isTrue();
      compareKeyOrder(history, segment, selection, expected);
      compareSearch(history, segment, selection, expected);
    }
  }

  private static void compareKeyOrder(
      History history, Segment segment, Selection selection, List<Integer> visible) {
    Map<Long, Integer> newest = new HashMap<>();
    for (int row : visible) {
      newest.merge(history.rows.get(row).row.key(), row, Math::max);
    }
    Comparator<Integer> byKey =
        history.stringKeys
            ? Comparator.comparing(r -> SegmentFixtures.stringKey(history.rows.get(r).row.key()))
            : Comparator.comparingLong(r -> history.rows.get(r).row.key());
    long limit = history.rng.nextInt(3) == 0 ? -1 : history.rng.nextInt(50);
    int[] expected =
        newest.values().stream()
            .sorted(byKey)
            .limit(limit < 0 ? Long.MAX_VALUE : limit)
            .mapToInt(Integer::intValue)
            .toArray();
    assertThat(segment.firstByKey(selection, limit)).containsExactly(expected);
  }

  private static void compareSearch(
      History history, Segment segment, Selection selection, List<Integer> visible) {
    float[] query = SegmentFixtures.row(history.rng, 0).vector();
    int k = 1 + history.rng.nextInt(20);
    SearchSpec spec =
        new SearchSpec(
            SegmentFixtures.VECTOR, MetricType.L2, SegmentFixtures.queries(query), k, Map.of());
    TopK[] outs = {new TopK()};
    segment.search(spec, selection, 0, 1, outs);
    double[] expected =
        visible.stream()
            .mapToDouble(row -> distance(query, history.rows.get(row).row.vector()))
            .sorted()
            .limit(k)
            .toArray();
    assertThat(outs[0].size()).isEqualTo(expected.length);
    for (int i = 0; i < expected.length; i++) {
      assertThat((double) outs[0].scoreAt(i)).isCloseTo(expected[i], Offset.offset(1e-4));
      assertThat(visible).contains(outs[0].rowAt(i));
    }
    compareTies(history, segment, selection, visible);
  }

  /// Searches with a zero vector, so that all rows tie and the primary keys determine the hits.
  private static void compareTies(
      History history, Segment segment, Selection selection, List<Integer> visible) {
    int k = 1 + history.rng.nextInt(20);
    Column zero = SegmentFixtures.queries(new float[SegmentFixtures.DIM]);
    SearchSpec spec = new SearchSpec(SegmentFixtures.VECTOR, MetricType.IP, zero, k, Map.of());
    TopK[] outs = {new TopK()};
    segment.search(spec, selection, 0, 1, outs);
    Comparator<Integer> byKey =
        history.stringKeys
            ? Comparator.comparing(r -> SegmentFixtures.stringKey(history.rows.get(r).row.key()))
            : Comparator.comparingLong(r -> history.rows.get(r).row.key());
    List<Long> keys =
        visible.stream().sorted(byKey).limit(k).map(r -> history.rows.get(r).row.key()).toList();
    List<Long> found = new ArrayList<>();
    for (int i = 0; i < outs[0].size(); i++) {
      found.add(history.rows.get(outs[0].rowAt(i)).row.key());
    }
    assertThat(found).isEqualTo(keys);
  }

  private static double distance(float[] a, float[] b) {
    double sum = 0;
    for (int i = 0; i < a.length; i++) {
      sum += (double) (a[i] - b[i]) * (a[i] - b[i]);
    }
    return sum;
  }

  private static void compareFetch(History history, Segment segment) {
    int[] rows = new int[Math.min(50, history.rows.size())];
    List<SegmentFixtures.Row> expected = new ArrayList<>();
    for (int i = 0; i < rows.length; i++) {
      rows[i] = history.rng.nextInt(history.rows.size());
      expected.add(history.rows.get(rows[i]).row);
      assertThat(segment.rowTsAt(rows[i])).isEqualTo(history.rows.get(rows[i]).ts);
    }
    ColumnBatch fetched = segment.fetch(rows, history.schema.fields());
    ColumnBatch expectedBatch = SegmentFixtures.batch(expected, history.stringKeys);
    expectedBatch
        .columns()
        .forEach((id, column) -> {
          for (int i = 0; i < rows.length; i++) {
            assertThat(TestColumns.valueAt(fetched.column(id), i))
                .isEqualTo(TestColumns.valueAt(column, i));
          }
        });
    assertThat(segment.keysAt(rows))
        .isEqualTo(
            PrimaryKeys.ofColumn(
                Objects.requireNonNull(expectedBatch.column(SegmentFixtures.KEY))));
  }

  @Test
  void growingAndSealedSegmentsAgreeWithTheModelAtEveryTimestamp() {
    Seeds.forEach(
        "segment-model",
        12,
        rng -> {
          History history = new History(rng);
          int steps = 1 + rng.nextInt(60);
          for (int i = 0; i < steps; i++) {
            history.step();
            if (rng.nextInt(10) == 0) {
              compare(history, history.growing);
            }
          }
          compare(history, history.growing);
          if (!history.rows.isEmpty()) {
            compareFetch(history, history.growing);
          }
          SealedSegment sealed = history.seal();
          compare(history, sealed);
          if (!history.rows.isEmpty()) {
            compareFetch(history, sealed);
          }
          sealed.release();
          history.growing.release();
        });
  }
}
