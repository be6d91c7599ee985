package io.elanus.role.proxy.validation;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Reads typed values from string parameters such as `search_params` and `query_params`.
public final class RequestParams {
  /// Describes the valid recall targets in error messages.
  public static final String RECALL_VALUES = "0 or a number from 0.5 to 1";

  /// Whether a read skips growing segments.
  public static final String IGNORE_GROWING = "ignore_growing";

  private static final int MAX_LIST_ELEMENTS = 1024;

  private RequestParams() {}

  /// Returns an integer, or null if the key is absent. Throws PARAMETER_INVALID if the value is
  /// malformed.
  public static @Nullable Long getLong(Map<String, String> params, String key) {
    String text = params.get(key);
    if (text == null) {
      return null;
    }
    Long value = tryParseLong(text);
    if (value == null) {
      throw DbException.invalid(key + " [" + text + "] is invalid");
    }
    return value;
  }

  /// Parses a decimal or `0x` hexadecimal integer. Returns null if it is malformed.
  public static @Nullable Long tryParseLong(String text) {
    try {
      return text.startsWith("0x")
          ? Long.parseLong(text.substring(2), 16)
          : Long.parseLong(text.strip());
    } catch (NumberFormatException e) {
      return null;
    }
  }

  /// Parses a finite number. Returns null if it is malformed, infinite or NaN.
  public static @Nullable Double tryParseDouble(String text) {
    try {
      double value = Double.parseDouble(text);
      return Double.isFinite(value) ? value : null;
    } catch (NumberFormatException e) {
      return null;
    }
  }

  /// Returns the flag `ignore_growing`, whose value may be quoted as in JSON. Throws
  /// PARAMETER_INVALID if the value is malformed.
  public static boolean ignoresGrowing(Map<String, String> params) {
    String text = params.get(IGNORE_GROWING);
    if (text == null || text.equals("null")) {
      return false;
    }
    Boolean value = Booleans.parse(text.replace("\"", ""));
    if (value == null) {
      throw DbException.invalid("parse ignore growing field failed, expected true or false");
    }
    return value;
  }

  /// Returns a flag, or false if the key is absent. Throws PARAMETER_INVALID if the value is
  /// malformed.
  public static boolean getBoolean(Map<String, String> params, String key) {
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

  /// Returns a value, or an empty string if the key is absent.
  public static String getString(Map<String, String> params, String key) {
    return params.getOrDefault(key, "");
  }

  /// Returns the distinct, non-blank elements of a comma-separated list, without surrounding
  /// whitespace. A comma within quotes or parentheses, as in a JSON path or `bucket(a, 1)`,
  /// separates nothing. Reads do work for each element and row, so the list is bounded.
  ///
  /// @throws DbException PARAMETER_INVALID if there are more than 1,024
  public static List<String> getList(Map<String, String> params, String key) {
    String text = getString(params, key);
    if (text.isEmpty()) {
      return List.of();
    }
    Set<String> elements = new LinkedHashSet<>();
    for (int from = 0; from < text.length() && elements.size() <= MAX_LIST_ELEMENTS; ) {
      int to = endOfElement(text, from);
      String element = text.substring(from, to).strip();
      if (!element.isEmpty()) {
        elements.add(element);
      }
      from = to + 1;
    }
    if (elements.size() > MAX_LIST_ELEMENTS) {
      throw DbException.invalid(key + " can have at most " + MAX_LIST_ELEMENTS + " elements");
    }
    return List.copyOf(elements);
  }

  private static int endOfElement(String list, int from) {
    char quote = 0;
    int depth = 0;
    int at = from;
    while (at < list.length() && (quote != 0 || depth > 0 || list.charAt(at) != ',')) {
      char c = list.charAt(at++);
      if (quote == 0) {
        quote = c == '"' || c == '\'' ? c : 0;
        depth += c == '(' ? 1 : c == ')' ? -1 : 0;
      } else if (c == quote) {
        quote = 0;
      } else if (c == '\\') {
        at++;
      }
    }
    return Math.min(at, list.length());
  }
}
