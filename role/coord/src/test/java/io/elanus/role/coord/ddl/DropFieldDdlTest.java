package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.load;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.schema;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.StructSchema;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.AddField;
import io.elanus.wire.service.DdlRequest.AlterCollection;
import io.elanus.wire.service.DdlRequest.AlterField;
import io.elanus.wire.service.DdlRequest.DropField;
import io.elanus.wire.service.DdlRequest.DropFunctionFields;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests dropping fields, struct arrays and function outputs.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash. The fixture's collections have the primary key `id`, the vector field `vec` and, by
/// default, one shard.
///
/// Requests use the placeholder field id 0; the coordinator assigns ids from 100.
class DropFieldDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private final Instance instance = fixture.start();

  private static DropField drop(String field) {
    return new DropField(DB, "c", field, null);
  }

  private static DropField drop(long id) {
    return new DropField(DB, "c", null, new FieldId(id));
  }

  private static AddField add(String name, DataType type) {
    return new AddField(DB, "c", field(name, type, FieldSchema.Flags.NULLABLE));
  }

  private static FieldSchema field(String name, DataType type, FieldSchema.Flags flags) {
    return FieldSchema.of(0, name, type).withFlags(flags);
  }

  private static FieldSchema vector(String name) {
    return FieldSchema.of(0, name, DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "8"));
  }

  private static List<String> fields(CollectionMeta meta) {
    return meta.schema().fields().stream().map(f -> f.id() + ":" + f.name()).toList();
  }

  private void assertRejected(DdlRequest request, String text) {
    DbException rejected = instance.expectFailure(request);
    assertThat(rejected.code()).isEqualTo(ErrorCode.PARAMETER_INVALID);
    assertThat(rejected).hasMessageContaining(text);
  }

  @Test
  void neverReusesFieldIds() {
    instance.ddl(
        newCollection(schema("c", FieldSchema.of(0, "x", DataType.INT64)), /* shards= */ 1));
    CollectionMeta before = instance.collection("c");

    instance.ddl(drop("x"));

    CollectionMeta after = instance.collection("c");
    assertThat(fields(after)).containsExactly("100:id", "101:vec");
    assertThat(after.schema().version()).isEqualTo(1);
    assertThat(after.updateTs().isAfter(before.updateTs())).isTrue();
    instance.ddl(new AlterCollection(DB, "c", Map.of("collection.description", "d"), List.of()));
    instance.ddl(CoordinatorFixture.rename("c", "d"));

    Instance next = fixture.start();
    next.ddl(CoordinatorFixture.rename("d", "c"));
    next.ddl(add("x", DataType.VARCHAR));
    assertThat(fields(next.collection("c"))).containsExactly("100:id", "101:vec", "103:x");
    next.ddl(drop(103));
    next.ddl(add("y", DataType.INT8));
    next.ddl(add("z", DataType.INT8));
    next.ddl(drop("y"));
    next.ddl(add("y", DataType.INT8));
    assertThat(fields(next.collection("c"))).containsExactly("100:id", "101:vec", "105:z", "106:y");
  }

  @Test
  void addsAndDropsStructWithItsMembers() {
    StructSchema struct = new StructSchema(new FieldId(0), "s", "", Map.of());
    FieldSchema member = field("s[n]", DataType.ARRAY, FieldSchema.Flags.NULLABLE);
    CollectionSchema dynamic =
        new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, 0, schema("c").fields());
    instance.ddl(newCollection(dynamic, /* shards= */ 1));

    instance.ddl(new DdlRequest.AddStruct(DB, "c", struct, List.of(member)));

    Instance next = fixture.start();
    CollectionMeta after = next.collection("c");
    assertThat(fields(after)).containsExactly("100:id", "101:vec", "104:s[n]", "102:$meta");
    assertThat(after.schema().structs()).containsExactly(struct.withId(new FieldId(103)));
    assertThat(next.expectFailure(new DdlRequest.AddStruct(DB, "c", struct, List.of(member))))
        .hasMessageContaining("duplicated field name s");
    next.ddl(drop("s"));
    assertThat(fields(next.collection("c"))).containsExactly("100:id", "101:vec", "102:$meta");
    assertThat(next.collection("c").schema().structs()).isEmpty();
  }

  @Test
  void dropsIndexesOfFieldEvenWhileLoaded() {
    instance.ddl(newCollection(schema("c", vector("other")), /* shards= */ 1));
    instance.ddl(index("c", "vec", "a"));
    instance.ddl(index("c", "other", "b"));
    instance.send(load("c"));
    instance.threads.pump();

    instance.ddl(drop("other"));

    assertThat(indexes(instance)).containsExactly("a");
    assertThat(indexes(fixture.start())).containsExactly("a");
  }

  private static List<String> indexes(Instance instance) {
    return instance.coordinator.catalogView().indexes(instance.collection("c").id()).stream()
        .map(IndexMeta::name)
        .toList();
  }

  @Test
  void rejectsDroppingRequiredFields() {
    CollectionSchema base =
        schema(
            "c",
            field("part", DataType.INT64, FieldSchema.Flags.PARTITION_KEY),
            field("order", DataType.INT64, FieldSchema.Flags.CLUSTERING_KEY),
            FieldSchema.of(0, "end", DataType.TIMESTAMPTZ));
    instance.ddl(
        newCollection(
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, 0, base.fields()),
            /* shards= */ 1));
    instance.ddl(new AlterCollection(DB, "c", Map.of("ttl_field", "end"), List.of()));

    assertRejected(drop("id"), "cannot drop primary key field: id");
    assertRejected(drop("part"), "cannot drop partition key field: part");
    assertRejected(drop("order"), "cannot drop clustering key field: order");
    assertRejected(drop("$meta"), "cannot drop system field: $meta");
    assertRejected(drop("vec"), "cannot drop the last vector field: vec");
    assertRejected(drop("none"), "field not found: none");
    assertRejected(drop(99), "field not found with id: 99");
    assertRejected(
        drop("end"),
        "cannot drop field end because it is referenced by collection property ttl_field,"
            + " drop the property first");
    instance.ddl(new AlterCollection(DB, "c", Map.of(), List.of("ttl_field")));
    instance.ddl(drop("end"));
  }

  @Test
  void altersAndDropsStructAsAWhole() {
    StructSchema struct = new StructSchema(new FieldId(0), "s", "", Map.of("max_capacity", "9"));
    List<FieldSchema> fields = new ArrayList<>(schema("c").fields());
    fields.add(
        new FieldSchema(
            new FieldId(0),
            "s[a]",
            "",
            DataType.ARRAY,
            DataType.INT64,
            FieldSchema.Flags.NONE,
            Map.of("max_capacity", "9"),
            null));
    instance.ddl(
        newCollection(
            new CollectionSchema(
                "c", "", /* dynamicFieldEnabled= */ false, 0, fields, List.of(struct)),
            /* shards= */ 1));
    assertThat(fields(instance.collection("c"))).containsExactly("100:id", "101:vec", "103:s[a]");

    instance.ddl(new AlterField(DB, "c", "s", Map.of("mmap_enabled", "false"), List.of()));
    assertThat(instance.collection("c").schema().structs().getFirst().typeParams())
        .containsEntry("mmap.enabled", "false");
    assertRejected(drop(103), "cannot drop sub-field of struct array field: s.a");
    instance.ddl(drop("s"));

    assertThat(instance.collection("c").schema().structs()).isEmpty();
    instance.ddl(add("s", DataType.INT64));
    assertThat(fields(instance.collection("c"))).containsExactly("100:id", "101:vec", "104:s");
  }

  @Test
  void dropsFunctionWithItsOutputFields() {
    FunctionSchema bm25 =
        new FunctionSchema(
            0, "f", "", FunctionType.BM25, List.of("text"), List.of("terms"), Map.of());
    CollectionSchema base =
        schema(
            "c",
            FieldSchema.of(0, "text", DataType.VARCHAR),
            FieldSchema.of(0, "terms", DataType.SPARSE_FLOAT_VECTOR));
    instance.ddl(
        newCollection(
            new CollectionSchema(
                "c",
                "",
                /* dynamicFieldEnabled= */ false,
                0,
                base.fields(),
                List.of(),
                List.of(bm25)),
            /* shards= */ 1));

    assertRejected(drop("text"), "field is referenced by function f as input, drop function first");
    assertRejected(
        drop("terms"), "field is referenced by function f as output, drop function first");
    assertRejected(new DropFunctionFields(DB, "c", "g"), "function not found: g");
    instance.ddl(new DropFunctionFields(DB, "c", "f"));

    assertThat(instance.collection("c").schema().functions()).isEmpty();
    assertThat(fields(instance.collection("c"))).containsExactly("100:id", "101:vec", "102:text");
    instance.ddl(drop("text"));
  }

  @Test
  void rejectsDroppingFunctionOfLastVectorField() {
    FieldSchema id = schema("c").fields().getFirst();
    FunctionSchema bm25 =
        new FunctionSchema(
            0, "f", "", FunctionType.BM25, List.of("text"), List.of("terms"), Map.of());
    List<FieldSchema> fields =
        List.of(
            id,
            FieldSchema.of(0, "text", DataType.VARCHAR),
            FieldSchema.of(0, "terms", DataType.SPARSE_FLOAT_VECTOR));
    instance.ddl(
        newCollection(
            new CollectionSchema(
                "c", "", /* dynamicFieldEnabled= */ false, 0, fields, List.of(), List.of(bm25)),
            /* shards= */ 1));

    assertRejected(
        new DropFunctionFields(DB, "c", "f"),
        "cannot drop function f: it would leave no vector field in the collection");
  }
}
