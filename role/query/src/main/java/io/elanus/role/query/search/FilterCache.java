package io.elanus.role.query.search;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.id.CollectionId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.expr.parse.FilterSizeEstimator;
import io.elanus.engine.segment.SegmentFilter;
import org.jspecify.annotations.Nullable;

/// Compiled filters by collection, schema version and text. Long ones, which are mostly lists of
/// keys and asked for once, take the room of many short ones.
///
/// Thread-safe: by the cache.
public final class FilterCache {
  private static final int CHARS_PER_WEIGHT = 64;

  private record Key(CollectionId collection, int schemaVersion, String text) {}

  /// A filter, or that there is none to apply.
  private record Compiled(@Nullable SegmentFilter filter) {}

  private final Cache<Key, Compiled> cache;

  /// Room for `size` filters of less than 64 characters.
  public FilterCache(int size) {
    this.cache =
        Caffeine.newBuilder()
            .maximumWeight(size)
            .weigher((Key key, Compiled _) -> 1 + key.text.length() / CHARS_PER_WEIGHT)
            .executor(Runnable::run)
            .build();
  }

  /// The filter, null when every row passes. Error 1100 when the text is refused.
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
