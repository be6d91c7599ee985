package io.elanus.engine.index.vector.spi;

import io.elanus.base.error.DbException;
import java.util.Locale;
import java.util.Map;

/// Parses individual index parameters with the rules and error messages of Milvus.
///
/// Build parameters are plain strings (`16`). Search parameters are JSON values (`32`, `"32"`,
/// `32.0`, `true`, `null`, `[32]`); a quoted integer counts as an integer. Bounds are inclusive
/// unless stated otherwise.
public final class IndexParamParser {
  private IndexParamParser() {}

  /// Parses a search parameter that sizes a candidate list, such as `ef`, or returns 0 if it is not
  /// set. Unlike in Milvus, it may be below the number of hits, to which the index then raises it.
  public static int candidateCount(Map<String, String> params, String key)
      throws InvalidParamException {
    return params.containsKey(key)
        ? searchInt(params, key, /* defaultValue= */ 0, /* min= */ 1, Integer.MAX_VALUE)
        : 0;
  }

  /// Parses an integer build parameter.
  ///
  /// @throws DbException PARAMETER_INVALID if it is malformed or outside `[min, max]`
  public static int buildInt(
      Map<String, String> params, String key, int defaultValue, int min, int max) {
    String text = params.get(key);
    if (text == null) {
      return defaultValue;
    }
    try {
      return inRange(key, parseIntegerString(key, text), min, max);
    } catch (InvalidParamException e) {
      throw e.toBuildError();
    }
  }

  /// Parses a build parameter in `[1, max]`. Like Milvus for DISKANN, falls back to the default if
  /// the value is invalid.
  public static int buildIntOrDefault(
      Map<String, String> params, String key, int defaultValue, int max) {
    try {
      return inRange(key, parseIntegerString(key, params.getOrDefault(key, "")), 1, max);
    } catch (InvalidParamException e) {
      return defaultValue;
    }
  }

  /// Parses an integer search parameter in `[min, max]`.
  public static int searchInt(
      Map<String, String> params, String key, int defaultValue, int min, int max)
      throws InvalidParamException {
    String json = params.get(key);
    if (json == null) {
      return defaultValue;
    }
    String text = json.strip();
    if (isQuoted(text)) {
      return inRange(key, parseIntegerString(key, text.substring(1, text.length() - 1)), min, max);
    }
    if (!isInteger(text)) {
      throw new InvalidParamException(
          "Type conflict in json: param '" + key + "' (" + text + ") should be integer");
    }
    return inRange(key, parseLong(text, key), min, max);
  }

  /// Parses a boolean search parameter that defaults to false.
  public static boolean searchFlag(Map<String, String> params, String key)
      throws InvalidParamException {
    String text = params.getOrDefault(key, "false").strip();
    String unquoted = isQuoted(text) ? text.substring(1, text.length() - 1) : text;
    if (!unquoted.equalsIgnoreCase("true") && !unquoted.equalsIgnoreCase("false")) {
      throw new InvalidParamException(
          "Type conflict in json: param '" + key + "' (" + text + ") should be a boolean");
    }
    return unquoted.equalsIgnoreCase("true");
  }

  /// Parses a numeric search parameter; returns NaN if it is absent.
  public static float searchFloat(Map<String, String> params, String key)
      throws InvalidParamException {
    String json = params.get(key);
    if (json == null) {
      return Float.NaN;
    }
    String text = json.strip();
    String unquoted = isQuoted(text) ? text.substring(1, text.length() - 1) : text;
    try {
      float value = Float.parseFloat(unquoted);
      if (!Float.isNaN(value)) {
        return value;
      }
    } catch (NumberFormatException e) {
      throw notANumber(key, text);
    }
    throw notANumber(key, text);
  }

  /// Parses a number in `[0, 1)` that defaults to 0.
  public static float ratio(Map<String, String> params, String key) throws InvalidParamException {
    float ratio = searchFloat(params, key);
    if (ratio < 0 || ratio >= 1) {
      throw outOfRange(params, key, "[0.000000, 1.000000)");
    }
    return Float.isNaN(ratio) ? 0 : ratio;
  }

  /// Parses a number in `[0, max]`.
  public static float nonNegativeFloat(
      Map<String, String> params, String key, float defaultValue, float max)
      throws InvalidParamException {
    float value = searchFloat(params, key);
    if (value < 0 || value > max) {
      throw outOfRange(params, key, String.format(Locale.ROOT, "[0.000000, %f]", max));
    }
    return Float.isNaN(value) ? defaultValue : value;
  }

  /// Returns the error for a value outside `range`, which is quoted verbatim.
  public static InvalidParamException outOfRange(
      Map<String, String> params, String key, String range) {
    String value = params.get(key);
    return new InvalidParamException(
        "Out of range in json: param '" + key + "' (" + value + ") should be in range " + range);
  }

  /// Parses a boolean build parameter, ignoring case.
  ///
  /// @throws DbException PARAMETER_INVALID if it is neither `true` nor `false`
  public static boolean buildFlag(Map<String, String> params, String key, boolean defaultValue) {
    String text = params.get(key);
    if (text == null) {
      return defaultValue;
    }
    if (text.equalsIgnoreCase("true") || text.equalsIgnoreCase("false")) {
      return text.equalsIgnoreCase("true");
    }
    throw DbException.invalid(
        "Type conflict in json: param '" + key + "' (\"" + text + "\") should be a boolean");
  }

  private static InvalidParamException notANumber(String key, String text) {
    return new InvalidParamException(
        "Type conflict in json: param '" + key + "' (" + text + ") should be a number");
  }

  private static boolean isQuoted(String text) {
    return text.length() >= 2 && text.startsWith("\"") && text.endsWith("\"");
  }

  private static boolean isInteger(String text) {
    int from = text.startsWith("-") ? 1 : 0;
    for (int i = from; i < text.length(); i++) {
      if (text.charAt(i) < '0' || text.charAt(i) > '9') {
        return false;
      }
    }
    return text.length() > from;
  }

  /// Parses an integer. Milvus reports a string that starts with a digit (`16.0`) differently from
  /// one that does not (`True`).
  private static long parseIntegerString(String key, String text) throws InvalidParamException {
    String value = text.strip();
    if (isInteger(value)) {
      return parseLong(value, key);
    }
    int from = value.startsWith("-") || value.startsWith("+") ? 1 : 0;
    boolean startsWithDigit =
        value.length() > from && value.charAt(from) >= '0' && value.charAt(from) <= '9';
    String description = ", key: '" + key + "', value: '" + text + "'";
    throw new InvalidParamException(
        (startsWithDigit ? "wrong data type in json" : "invalid integer value") + description);
  }

  private static long parseLong(String digits, String key) throws InvalidParamException {
    try {
      long value = Long.parseLong(digits);
      if (value == (int) value) {
        return value;
      }
    } catch (NumberFormatException e) {
      throw overflow(digits, key);
    }
    throw overflow(digits, key);
  }

  private static InvalidParamException overflow(String digits, String key) {
    return new InvalidParamException(
        "integer value out of range, key: '" + key + "', value: '" + digits + "'");
  }

  private static int inRange(String key, long value, int min, int max)
      throws InvalidParamException {
    if (value < min || value > max) {
      throw new InvalidParamException(
          "Out of range in json: param '"
              + key
              + "' ("
              + value
              + ") should be in range ["
              + min
              + ", "
              + max
              + "]");
    }
    return (int) value;
  }
}
