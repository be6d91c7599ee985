package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.memory.Renewed;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.json.JsonFactory;

/// A parsed JSON object that preserves member order. Values are [AnalyzerParams], lists, strings,
/// [Long], [Double], [Boolean] or null. Parsing and the typed accessors throw `PARAMETER_INVALID`
/// on a mismatch.
record AnalyzerParams(Map<String, @Nullable Object> values) {
  private static final Renewed<JsonFactory> JSON = new Renewed<>(JsonFactory::new);

  /// Parses a string that contains exactly one JSON object.
  static AnalyzerParams parse(String text) {
    Object value;
    try (JsonParser parser =
        JSON.forInput(text.length()).createParser(ObjectReadContext.empty(), text)) {
      value = value(parser, parser.nextToken());
      if (parser.nextToken() != null) {
        throw DbException.invalid("analyzer params are more than one JSON value");
      }
    } catch (JacksonException e) {
      // Clients match on the first name with Milvus 2.6, and on the second with later versions.
      TokenStreamLocation location = e.getLocation();
      throw DbException.invalid(
              "json error (JsonError): analyzer params are not JSON"
                  + (location == null
                      ? ""
                      : " at line " + location.getLineNr() + " column " + location.getColumnNr()))
          .causedBy(e);
    }
    if (value instanceof AnalyzerParams params) {
      return params;
    }
    throw DbException.invalid("params should be a json map");
  }

  private static @Nullable Object value(JsonParser parser, @Nullable JsonToken token) {
    return switch (token) {
      case START_OBJECT -> {
        Map<String, @Nullable Object> values = new LinkedHashMap<>();
        while (parser.nextToken() != JsonToken.END_OBJECT) {
          String name = parser.currentName();
          values.put(name, value(parser, parser.nextToken()));
        }
        yield new AnalyzerParams(Collections.unmodifiableMap(values));
      }
      case START_ARRAY -> {
        List<@Nullable Object> values = new ArrayList<>();
        for (JsonToken t = parser.nextToken(); t != JsonToken.END_ARRAY; t = parser.nextToken()) {
          values.add(value(parser, t));
        }
        yield Collections.unmodifiableList(values);
      }
      case VALUE_STRING -> parser.getString();
      case VALUE_NUMBER_INT -> parser.getBigIntegerValue().longValue();
      case VALUE_NUMBER_FLOAT -> parser.getDoubleValue();
      case VALUE_TRUE -> true;
      case VALUE_FALSE -> false;
      case null, default -> null;
    };
  }

  boolean has(String key) {
    return values.containsKey(key);
  }

  @Nullable Object get(String key) {
    return values.get(key);
  }

  /// Returns a required string, or fails with `message`.
  String string(String key, String message) {
    if (values.get(key) instanceof String text) {
      return text;
    }
    throw DbException.invalid(message);
  }

  /// Returns a required list of strings. `label` describes it in errors.
  List<String> strings(String key, String label) {
    if (!(values.get(key) instanceof List<?> list)) {
      throw DbException.invalid(label + " should be array");
    }
    List<String> strings = new ArrayList<>();
    for (Object item : list) {
      if (!(item instanceof String text)) {
        throw DbException.invalid(label + " list item should be string");
      }
      strings.add(text);
    }
    return strings;
  }

  /// Returns a required object, or fails with `message`.
  AnalyzerParams object(String key, String message) {
    if (values.get(key) instanceof AnalyzerParams params) {
      return params;
    }
    throw DbException.invalid(message);
  }

  static AnalyzerParams empty() {
    return new AnalyzerParams(Map.of());
  }

  @Override
  public String toString() {
    return Objects.toString(values);
  }
}
