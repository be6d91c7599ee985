package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.segment.search.GroupSearch;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/// Compares element-level search in growing and sealed segments with a sorted reference list.
///
/// Each row has a struct array `s` of up to four elements with a vector, a price and one of the
/// names `p0` to `p2`, by price. Hits are written as `row/element at score`.
class ElementSearchTest {
  private static final int ROWS = 900;
  private static final int K = 40;
  private static final FieldSchema KEY =
      FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final FieldSchema VECTORS =
      list(101, "s[v]", DataType.ARRAY_OF_VECTOR, DataType.FLOAT_VECTOR);
  private static final FieldSchema PRICES = list(102, "s[price]", DataType.ARRAY, DataType.INT32);
  private static final FieldSchema NAMES = list(103, "s[name]", DataType.ARRAY, DataType.VARCHAR);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          1,
          List.of(KEY, VECTORS, PRICES, NAMES),
          List.of(new StructSchema(new FieldId(200), "s", "", Map.of())));

  /// One struct element. Its coordinates come from a small range, so that scores tie.
  private record Element(int row, int index, float x, float y, int price) {
    double distance(float qx, float qy) {
      return (x - qx) * (x - qx) + (y - qy) * (y - qy);
    }
  }

  private final SplittableRandom random = new SplittableRandom(5);
  private final List<Element> elements = new ArrayList<>();

  private static FieldSchema list(long id, String name, DataType type, DataType element) {
    return new FieldSchema(
        new FieldId(id),
        name,
        "",
        type,
        element,
        FieldSchema.Flags.NONE,
        Map.of("dim", type.isVector() ? "2" : "0"),
        null);
  }

  private ColumnBatch rows() {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, ROWS);
    ColumnBuilder vectors = new ColumnBuilder(DataType.ARRAY_OF_VECTOR, 2, ROWS);
    ColumnBuilder prices = new ColumnBuilder(DataType.ARRAY, 0, ROWS);
    ColumnBuilder names = new ColumnBuilder(DataType.ARRAY, 0, ROWS);
    for (int row = 0; row < ROWS; row++) {
      keys.addInteger(ROWS - row);
      List<Float> numbers = new ArrayList<>();
      ArrayRows.Writer price = new ArrayRows.Writer(DataType.INT32);
      ArrayRows.Writer name = new ArrayRows.Writer(DataType.VARCHAR);
      int count = random.nextInt(5);
      for (int i = 0; i < count; i++) {
        Element element =
            new Element(row, i, random.nextInt(30), random.nextInt(30), random.nextInt(100));
        elements.add(element);
        numbers.add(element.x);
        numbers.add(element.y);
        price.addInteger(element.price);
        name.addString("p" + element.price % 3);
      }
      vectors.addBytes(TestColumns.floats(numbers));
      prices.addBytes(price.finish());
      names.addBytes(name.finish());
    }
    Map<FieldId, Column> columns =
        Map.of(
            KEY.id(),
            keys.build(),
            VECTORS.id(),
            vectors.build(),
            PRICES.id(),
            prices.build(),
            NAMES.id(),
            names.build());
    return new ColumnBatch(ROWS, columns);
  }

  private static Column query(float x, float y) {
    ColumnBuilder out = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, 1);
    out.addFloatVector(new float[] {x, y}, 0);
    return out.build();
  }

  /// Sorts by distance, then by primary key (which descends with the row), then by element offset.
  private List<Element> sorted(List<Element> subset, float x, float y) {
    return subset.stream()
        .sorted(
            Comparator.comparingDouble((Element e) -> e.distance(x, y))
                .thenComparingInt(e -> -e.row)
                .thenComparingInt(Element::index))
        .toList();
  }

  private static List<String> found(Segment segment, SearchSpec spec, TopK out) {
    HitIdMapping mapping = segment.hitMapping(spec);
    List<String> found = new ArrayList<>();
    for (int i = 0; i < out.size(); i++) {
      int hit = out.rowAt(i);
      found.add(mapping.rowOf(hit) + "/" + mapping.elementOf(hit) + " at " + out.scoreAt(i));
    }
    return found;
  }

  private static List<String> format(List<Element> expected, float x, float y) {
    return expected.stream()
        .map(e -> e.row + "/" + e.index + " at " + (float) e.distance(x, y))
        .toList();
  }

  private void compare(Segment segment) {
    String filter = "id % 3 != 0 and element_filter(s, $[price] < 70 and $[name] != \"p1\")";
    SegmentFilter compiled = SegmentFilter.compile(filter, SCHEMA);
    List<Element> passing =
        elements.stream()
            .filter(e -> (ROWS - e.row) % 3 != 0 && e.price < 70 && e.price % 3 != 1)
            .toList();
    for (int i = 0; i < 5; i++) {
      float x = random.nextInt(30);
      float y = random.nextInt(30);
      SearchSpec all = new SearchSpec(VECTORS.id(), MetricType.L2, query(x, y), K, Map.of());
      SearchSpec subset = all.withElementFilter(compiled);
      TopK[] outs = {new TopK()};
      segment.search(all, segment.select(new HybridTs(9), null), 0, 1, outs);
      assertThat(found(segment, all, outs[0]))
          .isEqualTo(format(sorted(elements, x, y).subList(0, K), x, y));
      Selection selection = segment.select(new HybridTs(9), compiled);
      segment.search(subset, selection, 0, 1, outs);
      assertThat(found(segment, subset, outs[0]))
          .isEqualTo(format(sorted(passing, x, y).subList(0, K), x, y));

      GroupSearch.topGroups(new GroupKey(KEY, List.of(), /* jsonType= */ null, /* strict= */ false))
          .search(segment, subset, selection, 0, 1, outs);
      List<Element> best = new ArrayList<>();
      for (Element e : sorted(passing, x, y)) {
        if (best.size() < K && best.stream().noneMatch(other -> other.row == e.row)) {
          best.add(e);
        }
      }
      assertThat(found(segment, subset, outs[0])).isEqualTo(format(best, x, y));
    }
  }

  @Test
  void returnsEachElementAsSeparateHit() {
    ColumnBatch batch = rows();
    GrowingSegment growing = new GrowingSegment(SCHEMA);
    growing.append(batch, new HybridTs(1));
    compare(growing);
    growing.release();
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segments/1", SCHEMA);
    writer.add(batch, new HybridTs(1));
    writer.finish();
    SealedSegment sealed = SealedSegment.open(store, "segments/1");
    compare(sealed);
    sealed.release();
  }
}
