package io.elanus.base.config;

import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Flat settings by documented key, merged from several sources; a later source wins. Keys are
/// compared without regard to case.
///
/// Immutable.
public final class Settings {
  public static final Settings EMPTY = new Settings(new TreeMap<>(String.CASE_INSENSITIVE_ORDER));

  private final Map<String, String> values;

  private Settings(Map<String, String> values) {
    this.values = values;
  }

  public static Settings of(Map<String, String> values) {
    return EMPTY.with(values);
  }

  /// These settings with `overrides` on top.
  public Settings with(Map<String, String> overrides) {
    TreeMap<String, String> merged = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    merged.putAll(values);
    merged.putAll(overrides);
    return new Settings(merged);
  }

  public @Nullable String get(String key) {
    return values.get(key);
  }

  /// The settings whose keys begin with `prefix`, without it.
  public Map<String, String> withPrefixRemoved(String prefix) {
    TreeMap<String, String> found = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    values.forEach((key, value) -> {
      if (key.regionMatches(true, 0, prefix, 0, prefix.length())) {
        found.put(key.substring(prefix.length()), value);
      }
    });
    return Collections.unmodifiableMap(found);
  }

  /// Keys set here that are not among `known`, where `prefix.*` stands for all that begin so.
  public Set<String> unknownKeys(Set<String> known) {
    Set<String> caseInsensitive = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    caseInsensitive.addAll(known);
    Set<String> unknown = new TreeSet<>();
    for (String key : values.keySet()) {
      if (!caseInsensitive.contains(key) && !matchesWildcard(key, known)) {
        unknown.add(key);
      }
    }
    return unknown;
  }

  private static boolean matchesWildcard(String key, Set<String> known) {
    return known.stream()
        .anyMatch(prefix ->
            prefix.endsWith(".*") && key.regionMatches(true, 0, prefix, 0, prefix.length() - 1));
  }
}
