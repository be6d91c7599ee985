package io.elanus.role.proxy.search;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.base.error.DbException;
import io.elanus.common.ingest.JsonText;
import java.util.Collections;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Caches the parsed `params` JSON of searches, because clients repeat the same few values.
///
/// Thread-safe.
final class SearchParamsCache {
  private static final int MAX_CACHED_CHARS = 1024;

  private final Cache<String, Map<String, String>> parsed =
      Caffeine.newBuilder().maximumSize(512).executor(Runnable::run).build();

  /// Returns the members of a JSON object, with each value still encoded as JSON. Blank input
  /// yields an empty map; anything else that is not an object throws PARAMETER_INVALID.
  Map<String, String> parse(String json) {
    if (json.isBlank() || json.equals("{}") || json.equals("null")) {
      return Map.of();
    }
    Map<String, String> cached = parsed.getIfPresent(json);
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
      parsed.put(json, frozen);
    }
    return frozen;
  }
}
