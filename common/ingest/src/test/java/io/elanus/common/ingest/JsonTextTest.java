package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.CollectionSchema;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the validation of JSON values and dynamic fields.
class JsonTextTest {
  private static final CollectionSchema SCHEMA =
      new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, /* version= */ 0, List.of());
  private static final String LONG_INTEGER = "9".repeat(320);

  private static byte[] bytes(String json) {
    return json.getBytes(StandardCharsets.UTF_8);
  }

  @Test
  void acceptsEveryJsonValueType() {
    for (String json :
        List.of("1", "-1.7e308", "9".repeat(300), "null", "\"1e400\"", "[1,{\"a\":[]}]", "{}")) {
      assertThat(JsonText.findValueError(bytes(json))).as(json).isNull();
    }
    assertThat(JsonText.findDynamicFieldError(bytes("{\"a\":{\"b\":[1e3]},\"c\":2}"), SCHEMA))
        .isNull();
  }

  /// Clients cannot parse a response that contains such a number.
  @Test
  void rejectsNumbersBeyondDoubleRange() {
    for (String number : List.of("1e400", "-1e309", LONG_INTEGER)) {
      assertThat(JsonText.findValueError(bytes(number))).contains("beyond the range of a double");
      assertThat(JsonText.findValueError(bytes("{\"a\":[0," + number + "]}")))
          .contains("beyond the range of a double");
      assertThat(JsonText.findDynamicFieldError(bytes("{\"a\":{\"b\":" + number + "}}"), SCHEMA))
          .contains("beyond the range of a double");
    }
  }

  @Test
  void rejectsMalformedOrMultipleValues() {
    for (String json : List.of("", "1 2", "[1", "{\"a\":}", "[1]]")) {
      assertThat(JsonText.findValueError(bytes(json))).as(json).isNotNull();
    }
  }
}
