package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.id.IndexId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Adds, alters and drops functions. Changing a text embedding function leaves stored vectors
/// unchanged; the proxy has verified that they remain valid. Adding one to a nullable field has its
/// nulls backfilled. Other functions can only be added together with their output field, which is
/// also computed for existing rows.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class FunctionDdl {
  private final Catalog catalog;

  FunctionDdl(Catalog catalog) {
    this.catalog = catalog;
  }

  DdlPlan alter(DdlRequest.Functions request) {
    CollectionMeta before = catalog.requireCollection(request.database(), request.collection());
    List<FunctionSchema> functions = before.schema().functions();
    return switch (request) {
      case DdlRequest.AddFunction add -> {
        requireFields(before.schema(), add.function().outputs());
        yield planReplace(
            before,
            /* old= */ null,
            withBackfill(before.schema(), assignId(before.schema(), add.function())));
      }
      case DdlRequest.AddFunctionField add ->
          addField(before, add, assignId(before.schema(), add.function()));
      case DdlRequest.AlterFunction alter -> {
        String name = alter.function().name();
        FunctionSchema old = findByName(functions, name);
        if (old == null) {
          throw DbException.invalid("function " + name + " not exists");
        }
        FunctionSchema altered = alter.function().withId(old.id()).since(old.since());
        yield old.equals(altered) ? DdlPlan.NO_OP : planReplace(before, old, altered);
      }
      case DdlRequest.PinModel pin ->
          functions.contains(pin.function()) ? pinModel(before, pin) : DdlPlan.NO_OP;
      case DdlRequest.DropFunction drop -> {
        FunctionSchema old = findByName(functions, drop.name());
        // Each cluster runs its own backfill, and the drop would end an unfinished one.
        if (old != null
            && old.needsBackfillOf(/* schemaVersion= */ 0)
            && catalog.replicationState().hasSecondaries()) {
          throw DbException.invalid(
              "cannot drop function "
                  + old.name()
                  + " while there are secondaries, whose backfills may be unfinished; drop its"
                  + " field too with drop_function_field, or remove the secondaries first");
        }
        yield old == null ? DdlPlan.NO_OP : planReplace(before, old, /* added= */ null);
      }
    };
  }

  /// Keeps the schema version, because rows and clients are not affected.
  private static DdlPlan pinModel(CollectionMeta before, DdlRequest.PinModel request) {
    List<FunctionSchema> functions = new ArrayList<>(before.schema().functions());
    functions.set(functions.indexOf(request.function()), request.model().pin(request.function()));
    CollectionMeta after = before.withSchema(before.schema().withFunctions(functions));
    return DdlPlan.change(
        new Message.AlterCollection(after, before.name(), /* schemaChanged= */ false));
  }

  private FunctionSchema withBackfill(CollectionSchema schema, FunctionSchema added) {
    return Objects.requireNonNull(schema.field(added.outputs().getFirst())).isNullable()
        ? added.since(schema.version() + 1)
        : added;
  }

  /// A field may have been dropped since the proxy validated the request.
  private static void requireFields(CollectionSchema schema, List<String> names) {
    for (String name : names) {
      if (schema.field(name) == null) {
        throw DbException.invalid("function field not found: " + name);
      }
    }
  }

  /// Validates a new function and gives it the next function id. These ids are independent of field
  /// ids but, as in Milvus, start at the same number.
  private static FunctionSchema assignId(CollectionSchema schema, FunctionSchema added) {
    List<FunctionSchema> functions = schema.functions();
    if (findByName(functions, added.name()) != null) {
      throw DbException.invalid("function name already exists: " + added.name());
    }
    requireFields(schema, added.inputs());
    long id = CollectionSchema.FIRST_USER_FIELD_ID;
    for (FunctionSchema function : functions) {
      id = Math.max(id, function.id() + 1);
    }
    return added.withId(id);
  }

  private DdlPlan addField(
      CollectionMeta before, DdlRequest.AddFunctionField add, FunctionSchema function) {
    CollectionSchema schema = before.schema();
    AlterCollectionDdl.checkNewField(add.field(), schema);
    DdlPropertyRules.checkIndexProperties(add.index().userParams());
    String requestedName = add.index().indexName();
    String name = requestedName.isEmpty() ? add.field().name() : requestedName;
    if (catalog.indexes(before.id()).stream().anyMatch(index -> index.name().equals(name))) {
      throw DbException.invalid("index name " + name + " already exists in collection");
    }
    FieldSchema field = add.field().withId(schema.nextFieldId());
    List<FunctionSchema> functions = new ArrayList<>(schema.functions());
    // Segments of earlier schema versions lack the output, which is then computed for them.
    functions.add(function.since(schema.version() + 1));
    CollectionMeta after = before.withSchema(SchemaAssembler.withField(schema, field, functions));
    return DdlPlan.withNewId(id ->
        new Message.AlterCollection(
            after,
            before.name(),
            /* schemaChanged= */ true,
            new IndexMeta(
                new IndexId(id),
                before.id(),
                field.id(),
                name,
                add.index().userParams(),
                add.index().buildParams(),
                HybridTs.ZERO)));
  }

  static @Nullable FunctionSchema findByName(List<FunctionSchema> functions, String name) {
    for (FunctionSchema function : functions) {
      if (function.name().equals(name)) {
        return function;
      }
    }
    return null;
  }

  /// Plans to replace `old` by `added`. A null `old` adds a function, and a null `added` drops one.
  private DdlPlan planReplace(
      CollectionMeta before, @Nullable FunctionSchema old, @Nullable FunctionSchema added) {
    List<FunctionSchema> functions = new ArrayList<>(before.schema().functions());
    if (old != null) {
      // The stored output of other functions must stay consistent with their input.
      if (old.type() != FunctionType.TEXT_EMBEDDING) {
        throw DbException.invalid("function " + old.name() + " can't be altered or dropped");
      }
      functions.remove(old);
    }
    if (added != null) {
      for (String output : added.outputs()) {
        if (functions.stream().anyMatch(other -> other.outputs().contains(output))) {
          throw DbException.invalid(
              "function's output field " + output + " is already of other functions");
        }
      }
      functions.add(added);
    }
    return DdlPlan.alterSchema(before, withFunctions(before.schema(), functions));
  }

  private static CollectionSchema withFunctions(
      CollectionSchema schema, List<FunctionSchema> functions) {
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    fields.replaceAll(field -> {
      boolean isOutput = functions.stream().anyMatch(f -> f.outputs().contains(field.name()));
      return isOutput == field.flags().functionOutput()
          ? field
          : field
              .withFlags(field.flags().withFunctionOutput(isOutput))
              .withFormerFunction(isOutput ? null : schema.functionOf(field));
    });
    return schema.nextVersion(fields, schema.structs(), functions);
  }
}
