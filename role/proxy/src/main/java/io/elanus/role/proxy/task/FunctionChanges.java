package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.role.proxy.check.FunctionRules;
import io.elanus.role.proxy.check.SchemaRules;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Checks changes of functions against the collection, and new ones at their model's service.
///
/// Thread-safe.
final class FunctionChanges {
  private final ProxyDeps parts;
  private final SchemaRules schemas;

  FunctionChanges(ProxyDeps parts, SchemaRules schemas) {
    this.parts = parts;
    this.schemas = schemas;
  }

  CompletableFuture<DdlRequest> checked(CallContext context, DdlRequest.Functions request) {
    return switch (request) {
      case DdlRequest.AddFunction add -> {
        refuseOthers(add.function(), "adding");
        yield tried(context, add, add.function());
      }
      case DdlRequest.AddFunctionField add ->
          parts
              .collection(context, add.database(), add.collection())
              .thenApply(collection -> withField(add, collection.schema()));
      case DdlRequest.AlterFunction alter -> {
        refuseOthers(alter.function(), "alter");
        yield tried(context, alter, alter.function());
      }
      case DdlRequest.DropFunction drop ->
          parts
              .collection(context, drop.database(), drop.collection())
              .thenApply(collection -> {
                for (FunctionSchema function : collection.schema().functions()) {
                  if (function.name().equals(drop.name())) {
                    refuseOthers(function, "droping");
                  }
                }
                return drop;
              });
    };
  }

  private DdlRequest withField(DdlRequest.AddFunctionField add, CollectionSchema schema) {
    FunctionSchema function = DdlTask.completed(add.function());
    if (function.type() != FunctionType.BM25 && function.type() != FunctionType.MIN_HASH) {
      throw DbException.invalid(
          "For now, only BM25 and MinHash functions are supported in add_function_field interface");
    }
    FieldSchema field = add.field().withName(add.field().name().strip());
    field = field.withFlags(field.flags().withFunctionOutput(true));
    if (!function.outputs().equals(List.of(field.name()))) {
      throw DbException.invalid(
          "function output field must be the newly-added field",
          field.name(),
          String.join(", ", function.outputs()));
    }
    schemas.checkAddedField(field, schema);
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    fields.add(field);
    List<FunctionSchema> functions = new ArrayList<>(schema.functions());
    functions.add(function);
    CollectionSchema after = schema.nextVersion(fields, schema.structs(), functions);
    FunctionRules.check(after);
    return new DdlRequest.AddFunctionField(field, function, DdlTask.resolved(add.index(), after));
  }

  private static void refuseOthers(FunctionSchema function, String what) {
    if (function.type() != FunctionType.TEXT_EMBEDDING) {
      throw DbException.invalid(
          "currently does not support " + what + " " + function.type().wireName() + " function");
    }
  }

  private CompletableFuture<DdlRequest> tried(
      CallContext context, DdlRequest.Functions request, FunctionSchema added) {
    return parts
        .collection(context, request.database(), request.collection())
        .thenCompose(collection -> {
          CollectionSchema schema = collection.schema();
          List<FunctionSchema> functions = new ArrayList<>(schema.functions());
          functions.removeIf(old ->
              request instanceof DdlRequest.AlterFunction && old.name().equals(added.name()));
          functions.add(added);
          FunctionRules.check(with(schema, functions));
          return parts.models().embeddings().check(with(schema, List.of(added)));
        })
        .thenApply(_ -> request);
  }

  private static CollectionSchema with(CollectionSchema schema, List<FunctionSchema> functions) {
    return schema.nextVersion(schema.fields(), schema.structs(), functions);
  }
}
