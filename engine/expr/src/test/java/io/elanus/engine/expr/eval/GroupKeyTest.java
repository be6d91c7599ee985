package io.elanus.engine.expr.eval;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests JSON casts and composite keys in [GroupKey].
final class GroupKeyTest {
  private static final FieldSchema JSON = FieldSchema.of(103, "doc", DataType.JSON);

  private static Column documents() {
    ColumnBuilder rows = new ColumnBuilder(DataType.JSON, /* dim= */ 0, /* expectedRows= */ 9);
    rows.addString("{\"a\": {\"b\": 1}}");
    rows.addString("{\"z\": [1, {}], \"a\": {\"x\": 0, \"b\": \"1\\u00e4\"}}");
    rows.addString("{\"a\": {\"b\": true}}");
    rows.addString("{\"a\": {\"b\": null}}");
    rows.addString("{\"a\": {\"b\": 300.5}}");
    rows.addString("{\"a\": {\"b\": 300}}");
    rows.addString("{\"a\": {\"b\": [1, {\"c\": 2}], \"d\": 1}}");
    rows.addNull();
    rows.addString("{}");
    return rows.build();
  }

  private static List<Object> groups(@Nullable DataType type) {
    GroupKey key = new GroupKey(JSON, List.of("a", "b"), type, /* strict= */ false);
    Column values = key.valuesOf(field -> documents());
    assertThat(values.type()).isEqualTo(key.type());
    List<Object> groups = new ArrayList<>();
    for (int i = 0; i < values.rows(); i++) {
      groups.add(GroupKey.valueAt(values, i));
    }
    return groups;
  }

  @Test
  void extractsJsonValuesOfRequestedType() {
    Object none = GroupKey.NONE;
    assertThat(groups(DataType.INT64))
        .containsExactly(1L, none, none, none, none, 300L, none, none, none);
    assertThat(groups(DataType.INT8))
        .containsExactly(1L, none, none, none, none, none, none, none, none);
    assertThat(groups(DataType.BOOL))
        .containsExactly(none, none, true, none, none, none, none, none, none);
    assertThat(groups(DataType.VARCHAR))
        .containsExactly(none, "1ä", none, none, none, none, none, none, none);
  }

  @Test
  void comparesUntypedJsonAsCanonicalText() {
    Object none = GroupKey.NONE;
    assertThat(groups(null))
        .containsExactly("1", "\"1ä\"", "true", none, "300.5", "300", "[1,{\"c\":2}]", none, none);
  }

  @Test
  void groupsByAllFieldsOfCompositeKey() {
    FieldSchema first = FieldSchema.of(101, "a", DataType.VARCHAR);
    FieldSchema second = FieldSchema.of(102, "b", DataType.VARCHAR);
    FieldSchema third = FieldSchema.of(103, "c", DataType.INT64);
    String[][] strings = {{"x", "1:y"}, {"x1:", "y"}, {"", null}, {null, ""}, {"x", "1:y"}};
    ColumnBuilder a = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, strings.length);
    ColumnBuilder b = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, strings.length);
    ColumnBuilder c = new ColumnBuilder(DataType.INT64, /* dim= */ 0, strings.length);
    for (String[] row : strings) {
      add(a, row[0]);
      add(b, row[1]);
      c.addInteger(7);
    }
    Map<FieldSchema, Column> columns =
        Map.of(first, a.build(), second, b.build(), third, c.build());
    GroupKey key =
        new GroupKey(
            first, List.of(), /* jsonType= */ null, /* strict= */ false, List.of(second, third));

    Column values = key.valuesOf(field -> Objects.requireNonNull(columns.get(field)));

    assertThat(key.fields()).containsExactly(first, second, third);
    assertThat(GroupKey.valueAt(values, 4)).isEqualTo(GroupKey.valueAt(values, 0));
    Set<Object> distinct = new HashSet<>();
    for (int row = 0; row < 4; row++) {
      distinct.add(GroupKey.valueAt(values, row));
    }
    assertThat(distinct).hasSize(4);
  }

  private static void add(ColumnBuilder out, @Nullable String text) {
    if (text == null) {
      out.addNull();
    } else {
      out.addString(text);
    }
  }

  @Test
  void strictCastRejectsOtherTypes() {
    GroupKey key = new GroupKey(JSON, List.of("a", "b"), DataType.INT64, /* strict= */ true);

    assertThatThrownBy(() -> key.valuesOf(field -> documents()))
        .isInstanceOf(DbException.class)
        .hasMessageContaining("wrong json data inner type");
  }
}
