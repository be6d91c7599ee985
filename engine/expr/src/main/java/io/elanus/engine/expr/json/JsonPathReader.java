package io.elanus.engine.expr.json;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Renewed;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.TokenStreamFactory;
import tools.jackson.core.json.JsonFactory;

/// Locates the value at a path in a JSON document with a streaming parser. The rest of the document
/// is not parsed.
///
/// Thread-safe.
public final class JsonPathReader {
  // Documents were validated on insert, so Jackson's default limits must not reject them here.
  private static final Renewed<JsonFactory> FACTORY =
      new Renewed<>(
          JsonFactory.builder()
                  .streamReadConstraints(
                      StreamReadConstraints.builder()
                          .maxNestingDepth(Integer.MAX_VALUE)
                          .maxNumberLength(Integer.MAX_VALUE)
                          .maxStringLength(Integer.MAX_VALUE)
                          .maxNameLength(Integer.MAX_VALUE)
                          .build())
                  .disable(TokenStreamFactory.Feature.INTERN_PROPERTY_NAMES)
                  .disable(TokenStreamFactory.Feature.FAIL_ON_SYMBOL_HASH_OVERFLOW)
                  .disable(TokenStreamFactory.Feature.CHARSET_DETECTION)
              ::build);

  private JsonPathReader() {}

  /// A predicate on the value at a JSON path.
  public interface ValuePredicate {
    /// Tests the value that starts at the parser's current `token`. May advance the parser.
    boolean test(JsonParser parser, JsonToken token);

    /// Returns the result for a document in which the path does not exist.
    boolean whenMissing();

    /// Returns the index key ranges that cover all matching values, or null if an index cannot
    /// serve this predicate.
    default @Nullable List<JsonIndexKeys.TypedRange> indexRanges() {
      return null;
    }

    /// Returns whether a row needs a key in every one of [#indexRanges], rather than in any.
    default boolean requiresAllRanges() {
      return false;
    }
  }

  /// Applies `predicate` to the value at `path` in the document `bytes[from, to)`.
  ///
  /// @param path object keys and decimal array indexes; the first of duplicate keys is used
  /// @throws DbException `DATA_INTEGRITY` if the document is malformed
  public static boolean evaluate(
      byte[] bytes, int from, int to, List<String> path, ValuePredicate predicate) {
    if (from == to) {
      return predicate.whenMissing();
    }
    try (JsonParser parser =
        FACTORY
            .forInput(to - from)
            .createParser(ObjectReadContext.empty(), bytes, from, to - from)) {
      JsonToken token = find(parser, path);
      return token == null ? predicate.whenMissing() : predicate.test(parser, token);
    } catch (JacksonException e) {
      throw DbException.withMessagePrefix(
              ErrorCode.DATA_INTEGRITY, "stored JSON can't be parsed: " + e.getOriginalMessage())
          .causedBy(e);
    }
  }

  /// Splits a JSON Pointer (RFC 6901) into unescaped path steps.
  public static List<String> parsePointer(String pointer) {
    return pointer.isEmpty()
        ? List.of()
        : Arrays.stream(pointer.substring(1).split("/", -1))
            .map(step -> step.replace("~1", "/").replace("~0", "~"))
            .toList();
  }

  /// Advances to the value at `path` and returns its first token, or null if it does not exist.
  private static @Nullable JsonToken find(JsonParser parser, List<String> path) {
    JsonToken token = parser.nextToken();
    for (int step = 0; step < path.size(); step++) {
      String key = path.get(step);
      if (token == JsonToken.START_OBJECT) {
        token = findKey(parser, key);
      } else if (token == JsonToken.START_ARRAY) {
        token = findIndex(parser, key);
      } else {
        return null;
      }
    }
    return token;
  }

  private static @Nullable JsonToken findKey(JsonParser parser, String key) {
    while (true) {
      String name = parser.nextName();
      if (name == null) {
        return null;
      }
      JsonToken value = parser.nextToken();
      if (name.equals(key)) {
        return value;
      }
      parser.skipChildren();
    }
  }

  private static @Nullable JsonToken findIndex(JsonParser parser, String key) {
    int index = index(key);
    if (index < 0) {
      return null;
    }
    for (int i = 0; ; i++) {
      JsonToken value = parser.nextToken();
      if (value == null || value == JsonToken.END_ARRAY) {
        return null;
      }
      if (i == index) {
        return value;
      }
      parser.skipChildren();
    }
  }

  /// Parses a path step as an array index: at most nine digits, so that it fits an int, without
  /// leading zeros. Returns -1 if it is not one.
  static int index(String key) {
    int length = key.length();
    if (length == 0 || length > 9 || (length > 1 && key.charAt(0) == '0')) {
      return -1;
    }
    int index = 0;
    for (int i = 0; i < length; i++) {
      int digit = key.charAt(i) - '0';
      if (digit < 0 || digit > 9) {
        return -1;
      }
      index = index * 10 + digit;
    }
    return index;
  }
}
