package io.elanus.role.proxy.task;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.role.proxy.check.DdlValidator;
import io.elanus.role.proxy.check.IndexRules;
import io.elanus.role.proxy.check.Names;
import io.elanus.role.proxy.check.SafetyOptions;
import io.elanus.role.proxy.check.SchemaRules;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Checks the form of DDLs and passes them on; what depends on the catalog's state is checked by
/// the coordinator, under its locks.
///
/// Thread-safe.
final class DdlTask {
  /// It is stored with each broadcast and copied to every channel.
  private static final int MAX_IDEMPOTENCY_KEY = 256;

  private final ProxyDeps parts;
  private final SchemaRules schemas;
  private final FunctionChanges functions;
  private final RbacValidator access;

  DdlTask(ProxyDeps parts) {
    this.parts = parts;
    this.access = new RbacValidator(parts);
    ProxyConfig.Schema schema = parts.config().schema();
    this.schemas =
        new SchemaRules(
            new SchemaRules.Bounds(
                schema.maxFields(),
                schema.maxVectorFields(),
                schema.maxDimension(),
                schema.maxVarCharLength(),
                schema.maxShards(),
                schema.maxPartitions()));
    this.functions = new FunctionChanges(parts, schemas);
  }

  CompletableFuture<CatalogService.DdlReply> run(CallContext context, DdlRequest request) {
    if (context.idempotencyKey().length() > MAX_IDEMPOTENCY_KEY) {
      throw DbException.invalid(
          "length of the idempotency key",
          "at most " + MAX_IDEMPOTENCY_KEY,
          context.idempotencyKey().length());
    }
    SafetyOptions.check(request);
    return checked(context, request)
        .thenCompose(ready ->
            parts
                .services()
                .catalog()
                .ddl(context, ready)
                .exceptionally(failure -> {
                  throw ProxyDeps.named(failure);
                }));
  }

  /// The request after its checks, completed where the proxy has to.
  private CompletableFuture<DdlRequest> checked(CallContext context, DdlRequest request) {
    return switch (request) {
      case DdlRequest.CreateIndex create -> checkIndex(context, create);
      case DdlRequest.AddField add -> checkAddField(context, add);
      case DdlRequest.AddStruct add -> checkAddStruct(context, add);
      case DdlRequest.AlterField alter -> checkAlterField(context, alter);
      case DdlRequest.Functions change -> functions.checked(context, change);
      case DdlRequest.CreateCollection create -> checkedCreate(context, create);
      case DdlRequest.Access change -> access.checked(context, change);
      default -> {
        DdlValidator.checkForm(request);
        yield CompletableFuture.completedFuture(request);
      }
    };
  }

  /// Services of models are tried, unless the client says not to.
  private CompletableFuture<DdlRequest> checkedCreate(
      CallContext context, DdlRequest.CreateCollection create) {
    DdlRequest.CreateCollection ready = checkCreate(create);
    String unchecked = create.options().properties().get("disable_func_runtime_check");
    CompletableFuture<?> tried =
        Booleans.isTrue(unchecked)
            ? CompletableFuture.completedFuture(true)
            : parts.models().embeddings().check(ready.schema());
    return tried
        .thenCompose(_ -> parts.files().bound(context, ready.schema().fields()))
        .thenApply(fields ->
            new DdlRequest.CreateCollection(
                ready.database(),
                ready.schema().withFields(fields),
                ready.shards(),
                ready.partitions(),
                ready.options()));
  }

  /// 16 partitions when a partition key asks for no number, one shard when the client asks for
  /// none.
  private DdlRequest.CreateCollection checkCreate(DdlRequest.CreateCollection create) {
    CollectionSchema schema = create.schema();
    Map<String, String> properties = create.options().properties();
    schemas.checkCollection(schema, create.shards(), create.partitions(), properties);
    ZoneId zone = PropertyKeys.timezone(properties);
    List<FieldSchema> fields = new ArrayList<>();
    for (FieldSchema field : schema.fields()) {
      FieldSchema.Flags flags = field.flags().withFunctionOutput(schema.functionOf(field) != null);
      fields.add(completed(field.withFlags(flags), zone));
    }
    boolean hashed = fields.stream().anyMatch(f -> f.flags().partitionKey());
    int partitions = create.partitions();
    if (hashed && partitions == 0) {
      partitions = Math.min(16, parts.config().schema().maxPartitions());
    }
    return new DdlRequest.CreateCollection(
        create.database(),
        new CollectionSchema(
            schema.name(),
            schema.description(),
            schema.dynamicFieldEnabled(),
            0,
            fields,
            schema.structs(),
            schema.functions().stream().map(DdlTask::completed).toList()),
        Math.max(1, create.shards()),
        partitions,
        create.options());
  }

  /// With its names trimmed.
  static FunctionSchema completed(FunctionSchema function) {
    return new FunctionSchema(
        function.id(),
        function.name(),
        function.description(),
        function.type(),
        function.inputs().stream().map(String::strip).toList(),
        function.outputs().stream().map(String::strip).toList(),
        function.params());
  }

  /// With its name trimmed and the default value in the stored form: a timestamp without an offset
  /// is local time of `zone`.
  private static FieldSchema completed(FieldSchema field, ZoneId zone) {
    FieldSchema.DefaultValue value = field.defaultValue();
    if (field.type() == DataType.TIMESTAMPTZ
        && value instanceof FieldSchema.DefaultValue.Text(String text)) {
      value = new FieldSchema.DefaultValue.Integral(StringEncodedTypes.parseTimestamp(text, zone));
    }
    return new FieldSchema(
        field.id(),
        field.name().strip(),
        field.description(),
        field.type(),
        field.elementType(),
        field.flags(),
        field.typeParams(),
        value);
  }

  private CompletableFuture<DdlRequest> checkAddField(
      CallContext context, DdlRequest.AddField add) {
    return parts
        .collection(context, add.database(), add.collection())
        .thenCompose(collection -> {
          schemas.checkAddedField(add.field(), collection.schema());
          return parts
              .files()
              .bound(context, List.of(completed(add.field(), collection.meta().zone())))
              .thenApply(fields ->
                  new DdlRequest.AddField(add.database(), add.collection(), fields.getFirst()));
        });
  }

  private CompletableFuture<DdlRequest> checkAddStruct(
      CallContext context, DdlRequest.AddStruct add) {
    return parts
        .collection(context, add.database(), add.collection())
        .thenApply(collection -> {
          schemas.checkAddedStruct(add.struct(), add.members(), collection.schema());
          return add;
        });
  }

  private CompletableFuture<DdlRequest> checkAlterField(
      CallContext context, DdlRequest.AlterField alter) {
    Names.collection(alter.collection());
    return parts
        .collection(context, alter.database(), alter.collection())
        .thenApply(collection -> {
          schemas.checkAlteredField(alter, collection.schema());
          return alter;
        });
  }

  private CompletableFuture<DdlRequest> checkIndex(
      CallContext context, DdlRequest.CreateIndex create) {
    return parts
        .collection(context, create.database(), create.collection())
        .thenApply(collection -> resolved(create, collection.schema()));
  }

  /// With the parameters that the client left out.
  static DdlRequest.CreateIndex resolved(DdlRequest.CreateIndex create, CollectionSchema schema) {
    Names.index(create.indexName());
    Map<String, String> params = new TreeMap<>(create.userParams());
    FieldSchema field = schema.field(create.field());
    if (field == null) {
      // An unknown name may be a key of the dynamic field: an index on that path of it.
      field = schema.dynamicField();
      if (field == null) {
        throw DbException.invalid("cannot create index on non-exist field: " + create.field());
      }
      params.putIfAbsent(IndexParamKeys.JSON_PATH, create.field());
    }
    IndexRules.Resolved rules = IndexRules.resolve(field, params);
    return new DdlRequest.CreateIndex(
        create.database(),
        create.collection(),
        create.field(),
        create.indexName().strip(),
        rules.userParams(),
        field.type() == DataType.JSON
            ? IndexRules.withPointer(rules.buildParams(), field, schema)
            : rules.buildParams());
  }
}
