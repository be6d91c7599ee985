package io.elanus.role.proxy.rerank;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.proxy.api.FunctionScore;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the error messages for invalid rerankers.
///
/// Each CSV row lists the input fields, the key and value that override a valid set of parameters,
/// and the expected message.
class RerankerParserTest {
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          /* version= */ 0,
          List.of(
              FieldSchema.of(100, "id", DataType.INT64),
              FieldSchema.of(101, "text", DataType.VARCHAR),
              FieldSchema.of(102, "doc", DataType.JSON)));

  private static void assertRejected(String inputs, Map<String, String> params, String message) {
    var function =
        new FunctionScore.Function("Rerank", List.of(inputs.split(" ")), List.of(), params);
    FunctionScore score = new FunctionScore(List.of(function), Map.of());

    assertThatThrownBy(
            () -> RerankerParser.parseFunctions(score, SCHEMA, /* searches= */ 1, /* nq= */ 1))
        .hasMessageContaining(message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "id text; scale; 1; decay reranker requires exactly 1 input field, got 2",
        "nope; scale; 1; input field nope not found in collection schema",
        "text; scale; 1; decay input field text must be numeric, got VarChar",
        "doc; scale; 1; unsupported field type: JSON",
        "id; scale; 0; decay: scale must be > 0, got 0",
        "id; offset; -1.0; decay: offset must be >= 0, got -1.0",
        "id; decay; 1; decay: decay must be 0 < decay < 1, got 1",
        "id; origin; x; decay param origin: x is not a number",
        "id; function; cubic; decay: invalid function \"cubic\", must be one of",
        "id; score_mode; min; unsupported score_mode: min, only supports [max, sum, avg]"
      })
  void rejectsInvalidDecayParameters(String inputs, String key, String value, String message) {
    Map<String, String> params = new TreeMap<>();
    params.putAll(Map.of("reranker", "decay", "function", "exp", "origin", "1", "scale", "1"));
    params.put(key, value);

    assertRejected(inputs, params, message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "id; provider; tei; model input field id must be VarChar, got Int64",
        "text; queries; x; parse rerank params [queries] failed",
        "text; queries; []; rerank queries must not be empty"
      })
  void rejectsInvalidModelParameters(String input, String key, String value, String message) {
    Map<String, String> params = new TreeMap<>();
    params.putAll(Map.of("reranker", "model", "provider", "tei", "queries", "[\"q\"]"));
    params.put("endpoint", "http://127.0.0.1:1");
    params.put(key, value);

    assertRejected(input, params, message);
  }
}
