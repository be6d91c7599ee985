package io.elanus.base.schema;

import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/// Deduplicates the strings of schemas. Replaying the log decodes every version of a schema once
/// per shard, and the flusher keeps them until its next checkpoint.
public final class SharedStrings {
  private static final int MIN_CHARS = 64;

  private SharedStrings() {}

  static String of(String value) {
    return value != null && value.length() >= MIN_CHARS ? value.intern() : value;
  }

  /// Returns an unmodifiable, sorted copy of `params` whose long strings are shared.
  public static Map<String, String> of(Map<String, String> params) {
    if (params.isEmpty()) {
      return Collections.emptySortedMap(); // Most are, and each collection has many.
    }
    Map<String, String> shared = new TreeMap<>();
    params.forEach((key, value) -> shared.put(of(key), of(value)));
    return Collections.unmodifiableMap(shared);
  }
}
