package io.elanus.role.proxy.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.GroupKey;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the resolution of group-by fields.
class GroupPlanTest {
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ true,
          /* version= */ 0,
          List.of(
              FieldSchema.of(100, "j", DataType.JSON),
              FieldSchema.of(101, CollectionSchema.DYNAMIC_FIELD, DataType.JSON)
                  .withFlags(FieldSchema.Flags.DYNAMIC)));

  /// Resolves `group_by_field` and an optional `json_path`, and formats the result as `field[path
  /// elements]`.
  private static String groupKey(String... params) {
    Map<String, String> supplied =
        params.length == 1
            ? Map.of("group_by_field", params[0])
            : Map.of("group_by_field", params[0], "json_path", params[1]);
    GroupKey key =
        Objects.requireNonNull(GroupPlan.parse(supplied, SCHEMA, /* maxSize= */ 10)).key();
    return key.field().name() + key.path();
  }

  @Test
  void groupsByJsonFieldsPathsAndDynamicKeys() {
    assertThat(groupKey("j")).isEqualTo("j[]");
    assertThat(groupKey("j['a']['b']")).isEqualTo("j[a, b]");
    assertThat(groupKey("j", "j['a']")).isEqualTo("j[a]");
    assertThat(groupKey("key")).isEqualTo("$meta[key]");
    assertThat(groupKey("my-key", "$meta['my-key']")).isEqualTo("$meta[my-key]");
    assertThat(groupKey("key['a']")).isEqualTo("$meta[key, a]");
  }
}
