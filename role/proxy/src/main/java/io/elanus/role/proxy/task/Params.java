package io.elanus.role.proxy.task;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Values out of the key-value pairs of `search_params` and `query_params`.
///
/// Thread-safe: stateless.
final class Params {
  private Params() {}

  /// A whole number; null when the key is absent. Error 1100 when it is no number.
  static @Nullable Long number(Map<String, String> params, String key) {
    String text = params.get(key);
    if (text == null) {
      return null;
    }
    Long value = tryNumber(text);
    if (value == null) {
      throw DbException.invalid(key + " [" + text + "] is invalid");
    }
    return value;
  }

  static @Nullable Long tryNumber(String text) {
    try {
      return text.startsWith("0x")
          ? Long.parseLong(text.substring(2), 16)
          : Long.parseLong(text.strip());
    } catch (NumberFormatException e) {
      return null;
    }
  }

  /// A finite number, or null.
  static @Nullable Double tryReal(String text) {
    try {
      double value = Double.parseDouble(text);
      return Double.isFinite(value) ? value : null;
    } catch (NumberFormatException e) {
      return null;
    }
  }

  /// Returns false if the flag is absent or not a boolean.
  static boolean flag(Map<String, String> params, String key) {
    return Booleans.isTrue(params.get(key));
  }

  /// A flag that must be readable when it is there.
  static boolean strictFlag(Map<String, String> params, String key) {
    String text = params.get(key);
    if (text == null) {
      return false;
    }
    if (Booleans.isTrue(text)) {
      return true;
    }
    if (Booleans.isFalse(text)) {
      return false;
    }
    throw DbException.invalid("parse " + key + " failed", "true or false", text);
  }

  static String text(Map<String, String> params, String key) {
    return params.getOrDefault(key, "");
  }
}
