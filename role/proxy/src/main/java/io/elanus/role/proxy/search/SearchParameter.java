package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A parameter that a search may set inside or outside its JSON object `params`. A null counts as
/// absent.
///
/// @param values describes the valid values in error messages
/// @param parser returns null for an invalid value
record SearchParameter<T>(String key, String values, Function<String, @Nullable T> parser) {
  /// Returns the value. Throws PARAMETER_INVALID if it is invalid, or if the two places disagree.
  ///
  /// @param inner the members of `params`
  T read(Map<String, String> outer, Map<String, String> inner, T defaultValue) {
    T first = parse(outer.get(key));
    T second = parse(inner.get(key));
    if (first != null && second != null && !first.equals(second)) {
      throw DbException.invalid(key + " differs inside and outside params");
    }
    return first != null ? first : Objects.requireNonNullElse(second, defaultValue);
  }

  private @Nullable T parse(@Nullable String text) {
    if (text == null || text.isEmpty() || text.equals("null") || text.equals("None")) {
      return null;
    }
    T value = parser.apply(text.replace("\"", ""));
    if (value == null) {
      throw DbException.invalid(key + " is invalid", values, text);
    }
    return value;
  }
}
