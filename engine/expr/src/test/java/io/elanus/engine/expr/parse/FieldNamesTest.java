package io.elanus.engine.expr.parse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import org.junit.jupiter.api.Test;

/// Tests the resolution of field names, dynamic keys and JSON paths.
final class FieldNamesTest {
  private final CollectionSchema schema =
      new TestTable()
          .key("id", DataType.INT64)
          .field("j", DataType.JSON)
          .field("v", DataType.FLOAT_VECTOR)
          .field("text", DataType.TEXT)
          .dynamic()
          .schema();
  private final CollectionSchema plain = new TestTable().key("id", DataType.INT64).schema();

  @Test
  void resolvesFieldsAndDynamicKeys() {
    assertThat(FieldNames.resolve(" v ", schema).field().name()).isEqualTo("v");
    assertThat(FieldNames.resolve("text", schema).path()).isEmpty();
    assertThat(FieldNames.resolve("color", schema).path()).containsExactly("color");
    assertThat(FieldNames.resolve("$meta[\"a b\"]", schema).path()).containsExactly("a b");
    assertThat(FieldNames.resolve("$meta", schema).path()).isEmpty();
  }

  @Test
  void rejectsMalformedNames() {
    for (String name : new String[] {"a b", "1", ""}) {
      assertThatThrownBy(() -> FieldNames.resolve(name, schema))
          .as(name)
          .hasMessageContaining("cannot parse identifier: " + name);
    }
  }

  @Test
  void resolvesJsonPaths() {
    assertThat(FieldNames.resolve("j[\"a\"][0]", schema).path()).containsExactly("a", "0");
    assertThat(FieldNames.resolve("k['x']", schema).path()).containsExactly("k", "x");
    assertThatThrownBy(() -> FieldNames.resolve("j == 1", schema))
        .hasMessageContaining("cannot parse identifier: j == 1");
    assertThatThrownBy(() -> FieldNames.resolve("nope", plain))
        .hasMessageContaining("field nope not exist");
  }
}
