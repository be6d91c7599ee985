package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.SharedStrings;
import io.elanus.common.ingest.JsonText;
import java.util.Collections;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Caches the parsed `params` JSON of searches, because clients repeat the same few values.
///
/// Thread-safe.
final class SearchParamsCache {
  private static final int MAX_CACHED_CHARS = 1024;

  private final SharedCache parsed;

  private record Key(String json) implements SharedCache.Key<Map<String, String>> {}

  SearchParamsCache(SharedCache parsed) {
    this.parsed = parsed;
  }

  /// Returns the members of a JSON object, with each value still encoded as JSON. Blank input
  /// yields an empty map; anything else that is not an object throws PARAMETER_INVALID.
  Map<String, String> parse(String json) {
    if (json.isBlank() || json.equals("{}") || json.equals("null")) {
      return Map.of();
    }
    Map<String, String> cached = parsed.get(new Key(json));
    if (cached != null) {
      return cached;
    }
    @Nullable Map<String, String> members = JsonText.members(json);
    if (members == null) {
      throw DbException.invalid(
          "failed to create query plan: search params in wrong format: " + json);
    }
    Map<String, String> frozen = Collections.unmodifiableMap(members);
    if (json.length() <= MAX_CACHED_CHARS) {
      parsed.put(new Key(json), frozen, 2L * json.length() + SharedStrings.heapBytes(members));
    }
    return frozen;
  }
}
