package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.json.JsonMapper;

/// Tests structs and partial updates in JSON rows.
class JsonRowsTest {
  private static final FieldSchema.Flags NULLABLE = FieldSchema.Flags.NONE.nullable(true);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          /* version= */ 0,
          List.of(
              FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
              new FieldSchema(
                  new FieldId(102),
                  "s[n]",
                  "",
                  DataType.ARRAY,
                  DataType.INT64,
                  NULLABLE,
                  Map.of("max_capacity", "9"),
                  /* defaultValue= */ null)),
          List.of(new StructSchema(new FieldId(101), "s", "", Map.of())));

  private static JsonRows read(String rows, JsonRows.Mode mode) {
    return JsonRows.read(SCHEMA, JsonMapper.shared().readTree(rows), mode);
  }

  @Test
  void missingStructYieldsNullMembers() {
    JsonRows rows =
        read("[{\"id\":1},{\"id\":2,\"s\":null},{\"id\":3,\"s\":[]}]", JsonRows.Mode.INSERT);

    var members = rows.columns().getLast().column();
    assertThat(List.of(members.isNull(0), members.isNull(1), members.isNull(2)))
        .containsExactly(true, true, false);
  }

  @Test
  void partialUpdateRequiresSameFieldsInAllRows() {
    assertThatThrownBy(
            () -> read("[{\"id\":1,\"s\":[{\"n\":1}]},{\"id\":2}]", JsonRows.Mode.PARTIAL))
        .hasMessageContaining("column s[n] has length 1, expected 2");
    assertThat(read("[{\"id\":1},{\"id\":2}]", JsonRows.Mode.PARTIAL).columns()).hasSize(1);
  }

  @Test
  void rejectsDynamicKeyNamedLikeStruct() {
    assertThat(JsonText.findDynamicFieldError("{\"s\":1}".getBytes(StandardCharsets.UTF_8), SCHEMA))
        .contains("static field name: s");
  }
}
