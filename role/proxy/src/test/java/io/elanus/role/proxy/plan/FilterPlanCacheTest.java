package io.elanus.role.proxy.plan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.api.TemplateArgument;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the planning of filters, partition pruning and output fields.
class FilterPlanCacheTest {
  private static final FieldSchema.Flags KEY = FieldSchema.Flags.PRIMARY_KEY;
  private static final FieldSchema.Flags DYNAMIC = FieldSchema.Flags.DYNAMIC;

  private final SharedCache cache = new SharedCache(1 << 20);

  private static CollectionSchema schema(boolean dynamic) {
    List<FieldSchema> fields =
        new ArrayList<>(
            List.of(
                FieldSchema.of(100, "id", DataType.INT64).withFlags(KEY),
                FieldSchema.of(101, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2")),
                FieldSchema.of(102, "t", DataType.VARCHAR)
                    .withTypeParams(Map.of("max_length", "9")),
                FieldSchema.of(103, "j", DataType.JSON)));
    if (dynamic) {
      fields.add(FieldSchema.of(104, "$meta", DataType.JSON).withFlags(DYNAMIC));
    }
    return new CollectionSchema("c", "", dynamic, /* version= */ 0, fields);
  }

  @Test
  void cachesParsedFilters() {
    FilterPlanCache plans =
        new FilterPlanCache(
            schema(/* dynamic= */ false), /* casts= */ List.of(), ZoneOffset.UTC, cache);

    assertThat(plans.forQuery("id > 3", Map.of())).isSameAs(plans.forQuery("id > 3", Map.of()));
    assertThat(plans.forQuery("  ", Map.of()).text()).isEmpty();
  }

  /// Most collections specify UTC by name in their `timezone` property.
  @Test
  void keepsFilterTextInUtc() {
    FilterPlanCache plans =
        new FilterPlanCache(
            schema(/* dynamic= */ false), /* casts= */ List.of(), ZoneId.of("UTC"), cache);

    assertThat(plans.forQuery("id  >  3", Map.of()).text()).isEqualTo("id  >  3");
    assertThat(plans.withZone(ZoneOffset.UTC)).isSameAs(plans);
  }

  @Test
  void writesTemplateValuesIntoTheText() {
    FilterPlanCache plans =
        new FilterPlanCache(
            schema(/* dynamic= */ false), /* casts= */ List.of(), ZoneOffset.UTC, cache);
    TemplateArgument needsEscaping = new TemplateArgument.Text("a\"b\\{x}\n");
    TemplateArgument list =
        new TemplateArgument.ListOf(
            List.of(new TemplateArgument.Int64(-1), new TemplateArgument.Int64(2)));

    FilterPlan plan =
        plans.forQuery(
            "t == {x} and id in {ids} and t != \"{x}\"", Map.of("x", needsEscaping, "ids", list));

    assertThat(plan.text())
        .isEqualTo("t == \"a\\\"b\\\\{x}\\n\" and id in [-1,2] and t != \"{x}\"");
    assertThat(plans.forQuery(plan.text(), Map.of()).expr()).isEqualTo(plan.expr());
  }

  @Test
  void rejectsInvalidFiltersWithMilvusMessages() {
    FilterPlanCache plans =
        new FilterPlanCache(
            schema(/* dynamic= */ false), /* casts= */ List.of(), ZoneOffset.UTC, cache);

    assertThatThrownBy(() -> plans.forQuery("nope > 1", Map.of()))
        .hasMessageStartingWith("failed to create query plan: ")
        .hasMessageContaining("field nope not exist");
    assertThatThrownBy(() -> plans.forDelete("", Map.of()))
        .hasMessageContaining("delete plan can't be empty or always true : ");
  }

  @Test
  void selectsByKeys() {
    FilterPlanCache plans =
        new FilterPlanCache(
            schema(/* dynamic= */ false), /* casts= */ List.of(), ZoneOffset.UTC, cache);
    FieldSchema text = FieldSchema.of(100, "k", DataType.VARCHAR);

    assertThat(
            KeyFilter.expression(
                schema(/* dynamic= */ false).primaryKey(), PrimaryKeys.of(-1L, 7L)))
        .isEqualTo("id in [-1,7]");
    assertThat(KeyFilter.expression(text, PrimaryKeys.of("a\"", "b")))
        .isEqualTo("k in [\"a\\\"\",\"b\"]");
    assertThat(ExprAnalysis.isAlwaysTrue(plans.forQuery("id in [-1,7]", Map.of()).expr()))
        .isFalse();
  }

  @Test
  void extractsPartitionKeyValues() {
    FilterPlanCache plans =
        new FilterPlanCache(
            schema(/* dynamic= */ false), /* casts= */ List.of(), ZoneOffset.UTC, cache);
    FieldSchema text = Objects.requireNonNull(schema(/* dynamic= */ false).field("t"));

    assertThat(keyValues(plans, "t == \"a\" and id > 3", text)).isEqualTo(PrimaryKeys.of("a"));
    assertThat(keyValues(plans, "t in [\"a\", \"b\"] or t == \"c\"", text))
        .isEqualTo(PrimaryKeys.of("a", "b", "c"));
    assertThat(keyValues(plans, "t == \"a\" or id > 3", text)).isNull();
    assertThat(keyValues(plans, "t != \"a\"", text)).isNull();
    assertThat(keyValues(plans, "not (t == \"a\")", text)).isNull();
    assertThat(keyValues(plans, "id == 5", schema(/* dynamic= */ false).primaryKey()))
        .isEqualTo(PrimaryKeys.of(5L));
  }

  private static @Nullable PrimaryKeys keyValues(
      FilterPlanCache plans, String filter, FieldSchema key) {
    return PartitionKeyValues.of(plans.forQuery(filter, Map.of()).expr(), key);
  }

  @Test
  void resolvesOutputFields() {
    OutputPlan all = OutputPlan.of(List.of("*"), schema(/* dynamic= */ true));
    OutputPlan some =
        OutputPlan.of(List.of("t", "id", "color", "$meta[\"x\"]"), schema(/* dynamic= */ true));

    assertThat(all.names()).containsExactly("id", "v", "t", "j", "$meta");
    assertThat(all.primaryKey()).isTrue();
    assertThat(all.dynamicKeys()).isEmpty();
    assertThat(some.fields()).extracting(FieldSchema::name).containsExactly("t", "$meta");
    assertThat(some.names()).containsExactly("t", "id", "color", "$meta[\"x\"]");
    assertThat(some.dynamicKeys()).isEqualTo(Set.of("color", "x"));
    assertThat(OutputPlan.of(List.of("color", "$meta"), schema(/* dynamic= */ true)).dynamicKeys())
        .isEmpty();
  }

  @Test
  void rejectsUnknownOutputFields() {
    assertThatThrownBy(() -> OutputPlan.of(List.of("color"), schema(/* dynamic= */ false)))
        .hasMessage("field color not exist: invalid parameter");
    assertThatThrownBy(() -> OutputPlan.of(List.of("j[\"a\"]"), schema(/* dynamic= */ true)))
        .hasMessageContaining("parse output field name failed: j[\"a\"]");
    assertThatThrownBy(
            () -> OutputPlan.of(List.of("$meta[\"a\"][\"b\"]"), schema(/* dynamic= */ true)))
        .hasMessageContaining("parse output field name failed");
  }
}
