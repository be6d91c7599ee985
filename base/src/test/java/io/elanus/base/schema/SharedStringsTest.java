package io.elanus.base.schema;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the deduplication of schema strings.
class SharedStringsTest {
  private static FieldSchema field() {
    return FieldSchema.of(100, "t", DataType.VARCHAR).withTypeParams(Map.of("p", "x".repeat(1000)));
  }

  @Test
  void separatelyBuiltFieldsShareLongParameters() {
    assertThat(field().typeParams().get("p")).isSameAs(field().typeParams().get("p"));
  }
}
