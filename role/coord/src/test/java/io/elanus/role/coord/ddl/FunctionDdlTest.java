package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.schema;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DdlRequest.AddFunction;
import io.elanus.wire.service.DdlRequest.AddFunctionField;
import io.elanus.wire.service.DdlRequest.AlterFunction;
import io.elanus.wire.service.DdlRequest.DropFunction;
import io.elanus.wire.service.DdlRequest.FenceWrites;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests adding, altering and dropping functions.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash. The fixture's collections have the primary key `id`, the vector field `vec` and, by
/// default, one shard.
///
/// Requests use the placeholder id 0; the coordinator numbers both fields and functions from 100.
class FunctionDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private final Instance instance = fixture.start();

  private static FunctionSchema function(String name, String provider) {
    return new FunctionSchema(
        0,
        name,
        "",
        FunctionType.TEXT_EMBEDDING,
        List.of("text"),
        List.of("vec"),
        Map.of("provider", provider));
  }

  private boolean isComputed() {
    return requireNonNull(instance.collection("c").schema().field("vec")).flags().functionOutput();
  }

  @Test
  void addsAltersAndDropsFunction() {
    instance.ddl(
        newCollection(schema("c", FieldSchema.of(0, "text", DataType.VARCHAR)), /* shards= */ 1));
    instance.ddl(new AddFunction(DB, "c", function("f", "a")));

    CollectionSchema added = instance.collection("c").schema();
    assertThat(added.functions()).containsExactly(function("f", "a").withId(100));
    assertThat(added.version()).isEqualTo(1);
    assertThat(isComputed()).isTrue();

    instance.ddl(new AlterFunction(DB, "c", function("f", "b")));
    assertThat(instance.collection("c").schema().functions())
        .containsExactly(function("f", "b").withId(100));

    instance.ddl(new DropFunction(DB, "c", "f"));
    instance.ddl(new DropFunction(DB, "c", "f"));
    assertThat(instance.collection("c").schema().functions()).isEmpty();
    assertThat(isComputed()).isFalse();
  }

  /// Raises a fence for a second and returns a lookup that has had time to complete.
  private CompletableFuture<CollectionView> fenceAndLookUp() {
    CatalogService catalog = instance.coordinator.catalog();
    Deadline deadline = Deadline.after(instance.threads.clock(), Duration.ofSeconds(1));
    instance.threads.await(
        catalog.ddl(CONTEXT.withDeadline(deadline), new FenceWrites(DB, "c", /* lift= */ false)));
    var lookup = catalog.collection(CONTEXT, FindCollection.byName(DB, "c"));
    instance.threads.pump();
    return lookup;
  }

  @Test
  void fenceWithholdsTheOnlyWritableSchemaUntilItIsLiftedOrExpires() {
    instance.ddl(
        newCollection(schema("c", FieldSchema.of(0, "text", DataType.VARCHAR)), /* shards= */ 1));
    instance.ddl(new AddFunction(DB, "c", function("f", "a")));

    CompletableFuture<CollectionView> lookup = fenceAndLookUp();
    instance.ddl(new AlterFunction(DB, "c", function("f", "b")));
    assertThat(lookup).isNotDone();
    instance.ddl(new FenceWrites(DB, "c", /* lift= */ true));
    assertThat(lookup).isCompleted();
    assertThat(lookup.join().meta().schema().functions())
        .containsExactly(function("f", "b").withId(100));

    CompletableFuture<CollectionView> abandoned = fenceAndLookUp();
    assertThat(abandoned).isNotDone();
    assertThat(instance.threads.await(abandoned, Duration.ofSeconds(2)).meta().schema().version())
        .isEqualTo(lookup.join().meta().schema().version() + 1);
  }

  private static AddFunctionField withField(String function, String field, String index) {
    return new AddFunctionField(
        FieldSchema.of(0, field, DataType.SPARSE_FLOAT_VECTOR)
            .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true)),
        new FunctionSchema(
            0, function, "", FunctionType.BM25, List.of("text"), List.of(field), Map.of()),
        index("c", field, index));
  }

  @Test
  void addsFunctionWithOutputFieldAndIndex() {
    instance.ddl(
        newCollection(schema("c", FieldSchema.of(0, "text", DataType.VARCHAR)), /* shards= */ 1));

    instance.ddl(withField("f", "terms", ""));

    Instance next = fixture.start();
    CollectionMeta after = next.collection("c");
    assertThat(after.schema().functions())
        .singleElement()
        .satisfies(function -> assertThat(function.since()).isEqualTo(1));
    FieldSchema terms = requireNonNull(after.schema().field("terms"));
    assertThat(terms.id()).isEqualTo(new FieldId(103));
    assertThat(next.coordinator.catalogView().indexes(after.id()))
        .singleElement()
        .satisfies(index -> {
          assertThat(index.name()).isEqualTo("terms");
          assertThat(index.fieldId()).isEqualTo(terms.id());
          assertThat(index.createdTs()).isNotEqualTo(HybridTs.ZERO);
        });
    assertThat(next.expectFailure(withField("f", "others", "")))
        .hasMessageContaining("function name already exists: f");
    assertThat(next.expectFailure(withField("g", "terms", "x")))
        .hasMessageContaining("duplicate field name: terms");
    assertThat(next.expectFailure(withField("g", "others", "terms")))
        .hasMessageContaining("index name terms already exists in collection");
  }

  @Test
  void rejectsFunctionWithMissingInputField() {
    instance.ddl(newCollection("c"));

    assertThat(instance.expectFailure(withField("f", "terms", "")))
        .hasMessageContaining("function field not found: text");
    assertThat(instance.expectFailure(new AddFunction(DB, "c", function("f", "a"))))
        .hasMessageContaining("function field not found: text");
  }

  @Test
  void rejectsInvalidFunctionRequests() {
    instance.ddl(
        newCollection(schema("c", FieldSchema.of(0, "text", DataType.VARCHAR)), /* shards= */ 1));
    instance.ddl(new AddFunction(DB, "c", function("f", "a")));

    assertThat(instance.expectFailure(new AddFunction(DB, "c", function("f", "b"))))
        .hasMessageContaining("function name already exists: f");
    assertThat(instance.expectFailure(new AddFunction(DB, "c", function("g", "b"))))
        .hasMessageContaining("function's output field vec is already of other functions");
    assertThat(instance.expectFailure(new AlterFunction(DB, "c", function("g", "b"))))
        .hasMessageContaining("function g not exists");
  }
}
