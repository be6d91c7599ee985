package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.StructSchema;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;

/// Drops fields. Their columns remain in segments until compaction, but are unreachable because
/// field ids are never reused.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class DropFieldDdl {
  private final Catalog catalog;

  DropFieldDdl(Catalog catalog) {
    this.catalog = catalog;
  }

  DdlPlan drop(DdlRequest.FieldDrops request) {
    CollectionMeta before = catalog.requireCollection(request.database(), request.collection());
    CollectionSchema after =
        switch (request) {
          case DdlRequest.DropField drop -> withoutField(before, drop);
          case DdlRequest.DropFunctionFields drop ->
              withoutFunction(before.schema(), drop.function());
        };
    RowPolicyDdl.checkFields(before.policies(), after);
    return DdlPlan.alterSchema(before, after);
  }

  private static CollectionSchema withoutField(CollectionMeta meta, DdlRequest.DropField drop) {
    CollectionSchema schema = meta.schema();
    for (StructSchema struct : schema.structs()) {
      if (struct.name().equals(drop.name()) || struct.id().equals(drop.id())) {
        return without(
            schema,
            schema.membersOf(struct),
            "cannot drop struct array field "
                + struct.name()
                + ": it would leave no vector field in the collection");
      }
    }
    for (FieldSchema field : schema.fields()) {
      if (field.name().equals(drop.name()) || field.id().equals(drop.id())) {
        checkNotStructMember(schema, field);
        checkNotRequired(meta, field);
        return without(
            schema, List.of(field), "cannot drop the last vector field: " + field.name());
      }
    }
    throw DbException.invalid(
        drop.name() == null
            ? "field not found with id: " + drop.id()
            : "field not found: " + drop.name());
  }

  private static void checkNotStructMember(CollectionSchema schema, FieldSchema field) {
    StructSchema struct = schema.structOf(field);
    if (struct != null) {
      throw DbException.invalid(
          "cannot drop sub-field of struct array field: "
              + struct.name()
              + "."
              + struct.memberName(field));
    }
  }

  private static void checkNotRequired(CollectionMeta meta, FieldSchema field) {
    String name = field.name();
    for (String property : List.of(PropertyKeys.TTL_FIELD, WritePolicy.VERSION_FIELD)) {
      if (name.equals(meta.options().properties().get(property))) {
        throw DbException.invalid(
            "cannot drop field "
                + name
                + " because it is referenced by collection property "
                + property
                + ", drop the property first");
      }
    }
    String role = field.isDynamic() ? "system" : SchemaAssembler.keyRoleOf(field);
    if (role != null) {
      throw DbException.invalid("cannot drop " + role + " field: " + name);
    }
    for (FunctionSchema function : meta.schema().functions()) {
      boolean isInput = function.inputs().contains(name);
      if (isInput || function.outputs().contains(name)) {
        throw DbException.invalid(
            "field is referenced by function "
                + function.name()
                + (isInput ? " as input" : " as output")
                + ", drop function first");
      }
    }
  }

  private static CollectionSchema withoutFunction(CollectionSchema schema, String name) {
    FunctionSchema function = FunctionDdl.findByName(schema.functions(), name);
    if (function == null) {
      throw DbException.invalid("function not found: " + name);
    }
    return without(
        schema,
        schema.fields().stream().filter(f -> function.outputs().contains(f.name())).toList(),
        "cannot drop function " + name + ": it would leave no vector field in the collection");
  }

  /// Returns the next schema version without the fields, their struct and the function that
  /// computes them.
  private static CollectionSchema without(
      CollectionSchema schema, List<FieldSchema> dropped, String noVectorFieldError) {
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    fields.removeAll(dropped);
    List<StructSchema> structs = new ArrayList<>(schema.structs());
    structs.removeIf(struct -> dropped.stream().anyMatch(struct::hasMember));
    List<FunctionSchema> functions = new ArrayList<>(schema.functions());
    functions.removeIf(f -> dropped.stream().anyMatch(field -> f.outputs().contains(field.name())));
    CollectionSchema after = schema.nextVersion(fields, structs, functions);
    if (after.vectorFields().isEmpty()) {
      throw DbException.invalid(noVectorFieldError);
    }
    return after;
  }
}
