package io.elanus.base.config;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Unparsed settings, merged from several sources of which later ones take precedence. Keys are
/// case-insensitive.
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

  /// Returns these settings with `overrides` applied.
  public Settings with(Map<String, String> overrides) {
    TreeMap<String, String> merged = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    merged.putAll(values);
    merged.putAll(overrides);
    return new Settings(merged);
  }

  /// Returns the value of `key`, or null if it is not set.
  public @Nullable String get(String key) {
    return values.get(key);
  }

  /// Returns the settings whose keys start with `prefix`, keyed by the remainder.
  public Map<String, String> withPrefixRemoved(String prefix) {
    TreeMap<String, String> found = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    values.forEach((key, value) -> {
      if (key.regionMatches(true, 0, prefix, 0, prefix.length())) {
        found.put(key.substring(prefix.length()), value);
      }
    });
    return Collections.unmodifiableMap(found);
  }

  /// Returns the keys that are set but not in `known`. An entry `prefix.*` matches every key under
  /// that prefix.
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

  /// Returns the `PARAMETER_INVALID` error for a `problem` with the setting `key`.
  public static DbException invalid(String key, String problem) {
    return DbException.withMessageSuffix(
        ErrorCode.PARAMETER_INVALID, "setting " + key + ": " + problem);
  }

  /// Returns the error for a setting whose value is not one of the `expected` ones.
  public static DbException invalid(String key, String expected, String actual) {
    return invalid(key, "expected " + expected + ", got '" + actual + "'");
  }

  /// Returns the error for a setting that is empty but needs a value.
  public static DbException empty(String key) {
    return invalid(
        key,
        "must not be empty; check that its variable is set, and quote a YAML value that starts with # or &");
  }
}
