package io.elanus.role.proxy.ddl;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.inference.TextEmbeddings;
import io.elanus.common.ingest.StringEncodedTypes;
import io.elanus.role.proxy.access.RowPolicyEnforcer;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.validation.DdlValidator;
import io.elanus.role.proxy.validation.IndexParamsResolver;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.SchemaValidator;
import io.elanus.role.proxy.validation.UnknownOptions;
import io.elanus.role.proxy.validation.UnknownOptions.Unknown;
import io.elanus.role.proxy.validation.UnsupportedOptionValidator;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.OptionKeys.Place;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Validates DDL requests, fills in their defaults and forwards them to the coordinator. Checks
/// that must be atomic with the change are made by the coordinator under its locks.
///
/// Thread-safe.
public final class DdlTask {
  /// The length is limited because the key is stored with the broadcast and copied to every
  /// channel.
  private static final int MAX_IDEMPOTENCY_KEY_LENGTH = 256;

  private final ProxyDeps deps;
  private final SchemaValidator schemaValidator;
  private final FunctionDdlValidator functionValidator;
  private final RbacValidator rbacValidator;

  public DdlTask(ProxyDeps deps) {
    this.deps = deps;
    this.rbacValidator = new RbacValidator(deps);
    ProxyConfig.Schema schema = deps.config().schema();
    this.schemaValidator =
        new SchemaValidator(
            new SchemaValidator.Limits(
                schema.maxFields(),
                schema.maxVectorFields(),
                schema.maxDimension(),
                schema.maxVarCharLength(),
                schema.maxShards(),
                schema.maxPartitions()));
    this.functionValidator = new FunctionDdlValidator(deps, schemaValidator);
  }

  /// Implements [io.elanus.role.proxy.api.CatalogApi#ddl].
  public CompletableFuture<CatalogService.DdlResponse> run(
      CallContext context, DdlRequest request) {
    if (context.idempotencyKey().length() > MAX_IDEMPOTENCY_KEY_LENGTH) {
      throw DbException.invalid(
          "length of the idempotency key",
          "at most " + MAX_IDEMPOTENCY_KEY_LENGTH,
          context.idempotencyKey().length());
    }
    List<Unknown> unknown = UnknownOptions.of(request);
    return unknown.isEmpty()
        ? runKnown(context, request)
        : requireStored(context, request, unknown).thenCompose(_ -> runKnown(context, request));
  }

  /// Accepts only the unknown options that an earlier release has stored with the same value, so
  /// that a client can send back a description, or copy it within its database.
  private CompletableFuture<Void> requireStored(
      CallContext context, DdlRequest request, List<Unknown> unknown) {
    CatalogService catalog = deps.services().catalog();
    Function<String, CompletableFuture<Stream<Unknown>>> inDatabase =
        database ->
            catalog
                .collections(context, new CatalogService.ListCollections(database))
                .thenApply(found ->
                    found.collections().stream()
                        .map(CatalogService.CollectionView::meta)
                        .flatMap(
                            meta -> UnknownOptions.of(meta.schema(), meta.options().properties())));
    CompletableFuture<Stream<Unknown>> stored =
        switch (request) {
          case DdlRequest.CreateDatabase _, DdlRequest.AlterDatabase _ ->
              catalog
                  .databases(context, new CatalogService.ListDatabases())
                  .thenApply(found ->
                      found.databases().stream()
                          .flatMap(each -> UnknownOptions.find(Place.DATABASE, each.properties())));
          case DdlRequest.CreateCollection create -> inDatabase.apply(create.database());
          case DdlRequest.AlterCollection alter -> inDatabase.apply(alter.database());
          case DdlRequest.AddField add -> inDatabase.apply(add.database());
          case DdlRequest.Functions change -> inDatabase.apply(change.database());
          case DdlRequest.CreateIndex create ->
              deps.resolveCollection(context, create.database(), create.collection())
                  .thenCompose(collection ->
                      deps.services()
                          .data()
                          .indexes(context, new DataCoordService.ListIndexes(collection.id())))
                  .thenApply(found ->
                      found.indexes().stream()
                          .flatMap(
                              each -> UnknownOptions.find(Place.INDEX, each.index().userParams())));
          default -> CompletableFuture.completedFuture(Stream.empty());
        };
    return stored.thenAccept(options -> {
      Set<Unknown> accepted = options.collect(Collectors.toSet());
      for (Unknown option : unknown) {
        if (!accepted.contains(option)) {
          throw option.rejection();
        }
      }
    });
  }

  private CompletableFuture<CatalogService.DdlResponse> runKnown(
      CallContext context, DdlRequest request) {
    boolean mayBuildAnalyzers =
        request instanceof DdlRequest.CreateCollection
            || request instanceof DdlRequest.Functions
            || request instanceof DdlRequest.FieldChanges
            || request instanceof DdlRequest.AlterField;
    return mayBuildAnalyzers
        ? deps.runOffLoop(context, DdlTask.class, () -> validateAndSubmit(context, request))
        : validateAndSubmit(context, request);
  }

  private CompletableFuture<CatalogService.DdlResponse> validateAndSubmit(
      CallContext context, DdlRequest request) {
    UnsupportedOptionValidator.check(request);
    return request instanceof DdlRequest.Functions change
        ? functionValidator.validateAndSubmit(context, change, this::submit)
        : prepare(context, request).thenCompose(prepared -> submit(context, prepared));
  }

  private CompletableFuture<CatalogService.DdlResponse> submit(
      CallContext context, DdlRequest prepared) {
    return deps.services()
        .catalog()
        .ddl(context, prepared)
        .exceptionally(failure -> {
          throw ProxyDeps.markUnknownNameAsInput(failure);
        });
  }

  /// Returns the validated and normalized request.
  private CompletableFuture<DdlRequest> prepare(CallContext context, DdlRequest request) {
    return switch (request) {
      case DdlRequest.CreateIndex create -> prepareCreateIndex(context, create);
      case DdlRequest.AddField add -> prepareAddField(context, add);
      case DdlRequest.AddStruct add -> checkAddStruct(context, add);
      case DdlRequest.AlterField alter -> checkAlterField(context, alter);
      case DdlRequest.CreateCollection create -> prepareCreateCollection(context, create);
      case DdlRequest.RestoreExternalSnapshot restore -> checkRestore(context, restore);
      case DdlRequest.Access change -> rbacValidator.prepare(context, change);
      case DdlRequest.RowPolicies change ->
          deps.resolveCollection(context, change.database(), change.collection())
              .thenApplyAsync(
                  found -> RowPolicyValidator.prepare(change, found.schema()), LoopThread::offload);
      case DdlRequest.Import job -> {
        DdlValidator.check(job);
        yield deps.resolveCollection(context, job.database(), job.collection())
            .thenAccept(found -> RowPolicyEnforcer.checkImport(found.meta(), job.options()))
            .thenApply(_ -> job);
      }
      default -> {
        DdlValidator.check(request);
        yield CompletableFuture.completedFuture(request);
      }
    };
  }

  /// Validates a new collection, pins its local models and resolves the files of its analyzers.
  /// Also probes the model of each embedding function, unless `disable_func_runtime_check` is set.
  private CompletableFuture<DdlRequest> prepareCreateCollection(
      CallContext context, DdlRequest.CreateCollection create) {
    DdlRequest.CreateCollection prepared = validateAndApplyDefaults(create);
    String skipModelCheck = create.options().properties().get("disable_func_runtime_check");
    TextEmbeddings embeddings = deps.models().embeddings();
    return Futures.allAsList(
            prepared.schema().functions().stream()
                .map(each -> embeddings.pin(each, context))
                .toList())
        .thenApply(prepared.schema()::withFunctions)
        .thenCompose(schema ->
            (Booleans.isTrue(skipModelCheck) ? Futures.done() : embeddings.check(schema, context))
                .thenCompose(_ -> deps.files().bindFiles(context, schema.fields()))
                .thenApply(schema::withFields))
        .thenApply(schema ->
            new DdlRequest.CreateCollection(
                prepared.database(),
                schema,
                prepared.shards(),
                prepared.partitions(),
                prepared.options()));
  }

  /// Validates the collection and indexes in an exported snapshot like new ones. Models are not
  /// probed, so that a backup can be restored before they are available. Options that are no longer
  /// accepted are kept, as they are in stored collections.
  private CompletableFuture<DdlRequest> checkRestore(
      CallContext context, DdlRequest.RestoreExternalSnapshot restore) {
    DdlValidator.check(restore);
    return deps.services()
        .catalog()
        .exportedCollection(context, new CatalogService.SnapshotExported(restore.uri()))
        .thenApplyAsync(
            stored -> {
              DdlRequest.CreateCollection create = RestoredDefinition.of(restore, stored.meta());
              schemaValidator.checkCollection(
                  create.schema(),
                  create.shards(),
                  create.partitions(),
                  create.options().properties());
              for (IndexMeta index : stored.indexes()) {
                FieldSchema field = stored.meta().schema().field(index.fieldId());
                IndexParamsResolver.checkStored(Objects.requireNonNull(field), index.buildParams());
              }
              return restore;
            },
            LoopThread::offload);
  }

  /// The defaults are one shard and, with a partition key, 16 partitions.
  private DdlRequest.CreateCollection validateAndApplyDefaults(DdlRequest.CreateCollection create) {
    CollectionSchema schema = create.schema();
    Map<String, String> properties = create.options().properties();
    schemaValidator.checkCollection(schema, create.shards(), create.partitions(), properties);
    ZoneId zone = PropertyKeys.timezone(properties);
    List<FieldSchema> fields = new ArrayList<>();
    for (FieldSchema field : schema.fields()) {
      FieldSchema.Flags flags = field.flags().withFunctionOutput(schema.functionOf(field) != null);
      fields.add(normalize(field.withFlags(flags), zone));
    }
    boolean hasPartitionKey = fields.stream().anyMatch(f -> f.flags().partitionKey());
    int partitions = create.partitions();
    if (hasPartitionKey && partitions == 0) {
      partitions = Math.min(16, deps.config().schema().maxPartitions());
    }
    return new DdlRequest.CreateCollection(
        create.database(),
        new CollectionSchema(
            schema.name(),
            schema.description(),
            schema.dynamicFieldEnabled(),
            /* version= */ 0,
            fields,
            schema.structs(),
            schema.functions().stream().map(DdlTask::normalize).toList()),
        Math.max(1, create.shards()),
        partitions,
        create.options());
  }

  /// Strips whitespace from the input and output field names.
  static FunctionSchema normalize(FunctionSchema function) {
    return new FunctionSchema(
        function.id(),
        function.name(),
        function.description(),
        function.type(),
        function.inputs().stream().map(String::strip).toList(),
        function.outputs().stream().map(String::strip).toList(),
        function.params());
  }

  /// Strips the field name and converts the default value to its stored form. A timestamp without
  /// an offset is interpreted in `zone`.
  private static FieldSchema normalize(FieldSchema field, ZoneId zone) {
    return new FieldSchema(
        field.id(),
        field.name().strip(),
        field.description(),
        field.type(),
        field.elementType(),
        field.flags(),
        field.typeParams(),
        StringEncodedTypes.parseDefault(field, zone));
  }

  /// Returns the schema against which an addition is validated. With an idempotency key, that omits
  /// what an earlier attempt may have added, because only the coordinator can tell a retry from a
  /// duplicate name (rule B-41).
  ///
  /// @param field the name of the added field or struct, or empty
  /// @param function the name of the added function, or empty
  static CollectionSchema beforeAdding(
      CallContext context, CollectionSchema schema, String field, String function) {
    if (context.idempotencyKey().isEmpty()) {
      return schema;
    }
    return schema.nextVersion(
        schema.fields().stream()
            .filter(old ->
                old.isPrimaryKey()
                    || !(old.name().equals(field) || old.name().startsWith(field + "[")))
            .toList(),
        schema.structs().stream().filter(old -> !old.name().equals(field)).toList(),
        schema.functions().stream().filter(old -> !old.name().equals(function)).toList());
  }

  private CompletableFuture<DdlRequest> prepareAddField(
      CallContext context, DdlRequest.AddField add) {
    return deps.resolveCollection(context, add.database(), add.collection())
        .thenCompose(collection -> {
          schemaValidator.checkAddedField(
              add.field(),
              beforeAdding(context, collection.schema(), add.field().name(), /* function= */ ""));
          return deps.files()
              .bindFiles(context, List.of(normalize(add.field(), collection.meta().zone())))
              .thenApply(fields ->
                  new DdlRequest.AddField(add.database(), add.collection(), fields.getFirst()));
        });
  }

  private CompletableFuture<DdlRequest> checkAddStruct(
      CallContext context, DdlRequest.AddStruct add) {
    return deps.resolveCollection(context, add.database(), add.collection())
        .thenApply(collection -> {
          schemaValidator.checkAddedStruct(
              add.struct(),
              add.members(),
              beforeAdding(context, collection.schema(), add.struct().name(), /* function= */ ""));
          return add;
        });
  }

  private CompletableFuture<DdlRequest> checkAlterField(
      CallContext context, DdlRequest.AlterField alter) {
    NameValidator.checkCollection(alter.collection());
    return deps.resolveCollection(context, alter.database(), alter.collection())
        .thenApply(collection -> {
          schemaValidator.checkAlteredField(alter, collection.schema());
          return alter;
        });
  }

  private CompletableFuture<DdlRequest> prepareCreateIndex(
      CallContext context, DdlRequest.CreateIndex create) {
    return deps.resolveCollection(context, create.database(), create.collection())
        .thenApply(collection -> {
          DdlRequest.CreateIndex resolved = resolveIndex(create, collection.schema());
          if (!IndexParamsResolver.asksToReplace(create.userParams())) {
            return resolved;
          }
          Map<String, String> params = new TreeMap<>(resolved.userParams());
          params.put(IndexMeta.REPLACE, "true");
          return new DdlRequest.CreateIndex(
              resolved.database(),
              resolved.collection(),
              resolved.field(),
              resolved.indexName(),
              params,
              resolved.buildParams());
        });
  }

  /// Returns the request with validated user parameters and complete build parameters.
  static DdlRequest.CreateIndex resolveIndex(
      DdlRequest.CreateIndex create, CollectionSchema schema) {
    NameValidator.checkIndex(create.indexName());
    Map<String, String> params = new TreeMap<>(create.userParams());
    FieldSchema field = schema.field(create.field());
    if (field == null) {
      // An unknown name is treated as a key of the dynamic field and indexed as a JSON path.
      field = schema.dynamicField();
      if (field == null) {
        throw DbException.invalid("cannot create index on non-exist field: " + create.field());
      }
      params.putIfAbsent(IndexParamKeys.JSON_PATH, create.field());
    }
    IndexParamsResolver.Resolved resolved = IndexParamsResolver.resolve(field, params);
    return new DdlRequest.CreateIndex(
        create.database(),
        create.collection(),
        create.field(),
        create.indexName().strip(),
        resolved.userParams(),
        field.type() == DataType.JSON
            ? IndexParamsResolver.withPointer(resolved.buildParams(), field, schema)
            : resolved.buildParams());
  }
}
