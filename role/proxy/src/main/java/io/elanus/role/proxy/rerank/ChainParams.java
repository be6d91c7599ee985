package io.elanus.role.proxy.rerank;

import io.elanus.base.error.DbException;
import io.elanus.common.ingest.JsonText;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/// The typed parameters of an operator or function in a function chain. All methods throw
/// PARAMETER_INVALID for a missing or invalid value.
///
/// @param owner names the operator or function in error messages
record ChainParams(String owner, Map<String, JsonNode> values) {
  /// The parameter of any operator that declares the types of its JSON inputs.
  static final String INPUT_TYPES = "$input_data_types";

  /// Rejects all other parameters, because a misspelled one would silently have its default.
  ChainParams allowing(String... keys) {
    for (String key : values.keySet()) {
      if (!key.equals(INPUT_TYPES) && !List.of(keys).contains(key)) {
        throw invalid(
            "parameter \"%s\" is not supported; expected only %s".formatted(key, List.of(keys)));
      }
    }
    return this;
  }

  DbException invalid(String problem) {
    return DbException.invalid(owner + ": " + problem);
  }

  boolean has(String key) {
    return values.containsKey(key);
  }

  private JsonNode get(String key, Predicate<JsonNode> isValid, String expected) {
    JsonNode value = values.get(key);
    if (value == null) {
      throw invalid("missing required parameter \"" + key + "\"");
    }
    if (!isValid.test(value)) {
      throw invalid("parameter \"" + key + "\" must be " + expected);
    }
    return value;
  }

  String text(String key) {
    return get(key, JsonNode::isString, "a string").stringValue();
  }

  /// Returns a string, number or boolean as text.
  String scalar(String key) {
    return get(key, value -> !value.isContainer() && !value.isNull(), "a string, number or bool")
        .asString();
  }

  boolean flag(String key, boolean defaultValue) {
    return has(key) ? get(key, JsonNode::isBoolean, "a bool").booleanValue() : defaultValue;
  }

  /// Returns an integer that is at least `min`, which is 0 or 1.
  long count(String key, int min) {
    long value =
        get(
                key,
                node ->
                    node.isNumber() && node.canConvertToExactIntegral() && node.canConvertToLong(),
                "an integer")
            .longValue();
    if (value < min) {
      throw invalid(key + (min == 0 ? " must be non-negative" : " must be positive"));
    }
    return value;
  }

  double number(String key) {
    return finite(key, get(key, JsonNode::isNumber, "a number"));
  }

  double number(String key, double defaultValue) {
    return has(key) ? number(key) : defaultValue;
  }

  List<Double> numbers(String key) {
    return array(key, JsonNode::isNumber, "an array of numbers")
        .map(number -> finite(key, number))
        .toList();
  }

  List<String> texts(String key) {
    return array(key, JsonNode::isString, "an array of strings")
        .map(JsonNode::stringValue)
        .toList();
  }

  private Stream<JsonNode> array(String key, Predicate<JsonNode> isElement, String expected) {
    return get(key, value -> value.isArray() && value.valueStream().allMatch(isElement), expected)
        .valueStream();
  }

  private double finite(String key, JsonNode number) {
    double value = JsonText.toDouble(number);
    if (!Double.isFinite(value)) {
      throw invalid(key + " must be finite, got " + value);
    }
    return value;
  }

  /// Returns the constant that a parameter names.
  <E extends Enum<E>> E choice(String key, E defaultValue) {
    return has(key)
        ? choice(owner + ": invalid " + key, text(key), defaultValue.getDeclaringClass())
        : defaultValue;
  }

  /// Returns the constant with this name in any letter case. `problem` starts the error message.
  static <E extends Enum<E>> E choice(String problem, String name, Class<E> type) {
    List<String> names =
        Stream.of(type.getEnumConstants())
            .map(each -> each.name().toLowerCase(Locale.ROOT))
            .toList();
    int index = names.indexOf(name.toLowerCase(Locale.ROOT));
    if (index < 0) {
      throw DbException.invalid("%s \"%s\", must be one of %s".formatted(problem, name, names));
    }
    return type.getEnumConstants()[index];
  }
}
