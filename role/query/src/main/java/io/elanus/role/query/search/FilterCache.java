package io.elanus.role.query.search;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.id.CollectionId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.expr.parse.FilterSizeEstimator;
import io.elanus.engine.segment.SegmentFilter;
import org.jspecify.annotations.Nullable;

/// Caches compiled filters by collection, schema version and text. Entries are weighted by length,
/// because long filters are mostly one-off key lists. Filters with regular expressions are not
/// cached, because their length does not bound their size.
///
/// Thread-safe.
public final class FilterCache {
  private static final int CHARS_PER_WEIGHT = 64;

  private record Key(CollectionId collection, int schemaVersion, String text) {}

  /// A cache value. The filter is null if it matches all rows.
  private record Compiled(@Nullable SegmentFilter filter) {}

  private final Cache<Key, Compiled> cache;

  /// Creates a cache with capacity for `size` filters shorter than 64 characters.
  public FilterCache(int size) {
    this.cache =
        Caffeine.newBuilder()
            .maximumWeight(size)
            .weigher((Key key, Compiled _) -> 1 + key.text.length() / CHARS_PER_WEIGHT)
            .executor(Runnable::run)
            .build();
  }

  /// Returns the compiled filter, or null if it matches all rows.
  ///
  /// @throws io.elanus.base.error.DbException `PARAMETER_INVALID` if the filter is invalid
  public @Nullable SegmentFilter get(
      CollectionId collection, CollectionSchema schema, String text) {
    if (text.isEmpty()) {
      return null;
    }
    if (FilterSizeEstimator.mayHaveRegex(text)) {
      return SegmentFilter.compile(text, schema);
    }
    Key key = new Key(collection, schema.version(), text);
    Compiled cached = cache.getIfPresent(key);
    if (cached == null) {
      cached = new Compiled(SegmentFilter.compile(text, schema));
      cache.put(key, cached);
    }
    return cached.filter;
  }
}
