package io.elanus.base.schema;

import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/// Deduplicates the strings of schemas. Replaying the log decodes every version of a schema once
/// per shard, and the flusher keeps them until its next checkpoint.
public final class SharedStrings {
  private static final int MIN_CHARS = 64;

  /// The entry of a map and its two strings, without their characters.
  private static final int ENTRY_BYTES = 136;

  private SharedStrings() {}

  static String of(String value) {
    return value != null && value.length() >= MIN_CHARS ? value.intern() : value;
  }

  /// Estimates the heap of a map of parameters whose strings are not shared.
  public static long heapBytes(Map<String, String> params) {
    return params.entrySet().stream()
        .mapToLong(
            param -> ENTRY_BYTES + 2L * (param.getKey().length() + param.getValue().length()))
        .sum();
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
