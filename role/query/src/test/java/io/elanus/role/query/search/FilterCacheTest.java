package io.elanus.role.query.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.segment.SegmentFilter;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests reuse and eviction of compiled filters.
class FilterCacheTest {
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          1,
          List.of(FieldSchema.of(100, "number", DataType.INT64)));

  private final FilterCache cache = new FilterCache(new SharedCache(1 << 19));

  private SegmentFilter get(String text) {
    return Objects.requireNonNull(cache.get(new CollectionId(1), SCHEMA, text));
  }

  /// Returns a filter, distinct for each `first`, that weighs at least a tenth of the cache.
  private static String longFilter(int first) {
    return IntStream.range(first, first + 400)
        .mapToObj(Integer::toString)
        .collect(Collectors.joining(",", "number in [", "]"));
  }

  @Test
  void compilesFilterOnce() {
    assertThat(get("number > 1")).isSameAs(get("number > 1"));
  }

  @Test
  void weighsFiltersByLength() {
    List<SegmentFilter> compiled = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      compiled.add(get(longFilter(i)));
    }

    int kept = 0;
    for (int i = 0; i < 20; i++) {
      kept += get(longFilter(i)) == compiled.get(i) ? 1 : 0;
    }

    assertThat(kept).isLessThanOrEqualTo(10);
  }

  @Test
  void oneOffFiltersDoNotEvictHotFilters() {
    for (int i = 0; i < 100; i++) {
      get(longFilter(i));
      get("number > " + i % 10);
    }
    List<SegmentFilter> compiled = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      compiled.add(get("number > " + i));
    }

    for (int i = 100; i < 200; i++) {
      get(longFilter(i));
    }

    for (int i = 0; i < 10; i++) {
      assertThat(get("number > " + i)).isSameAs(compiled.get(i));
    }
  }
}
