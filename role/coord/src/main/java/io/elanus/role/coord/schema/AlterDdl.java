package io.elanus.role.coord.schema;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ExpiryRules;
import io.elanus.wire.meta.Warmup;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlReply;
import io.elanus.wire.service.DdlRequest.AddField;
import io.elanus.wire.service.DdlRequest.AddStruct;
import io.elanus.wire.service.DdlRequest.AlterCollection;
import io.elanus.wire.service.DdlRequest.AlterField;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Changes of a collection's properties and fields.
///
/// Thread-safe: checks run on the broadcaster's loop.
final class AlterDdl {
  private static final int MAX_FIELDS = 64;
  private static final String FIELD_DESCRIPTION = "field.description";

  /// How some clients write [PropertyRules#MMAP]; it is stored as that.
  private static final String MMAP_OF_CLIENTS = "mmap_enabled";

  private static final Set<String> FIELD_KEYS =
      Set.of("max_length", "max_capacity", PropertyRules.MMAP, MMAP_OF_CLIENTS, "warmup");
  private static final Set<String> DELETABLE_FIELD_KEYS =
      Set.of(PropertyRules.MMAP, MMAP_OF_CLIENTS, "warmup");
  private static final Set<String> SYSTEM_FIELDS =
      Set.of("RowID", "Timestamp", "$meta", "$namespace_id");

  private final Catalog catalog;
  private final FileResourceDdl files;
  private final DdlRunner runner;

  AlterDdl(Catalog catalog, FileResourceDdl files, DdlRunner runner) {
    this.catalog = catalog;
    this.files = files;
    this.runner = runner;
  }

  private Plan alter(CollectionMeta before, CollectionMeta after, boolean schemaChanged) {
    return Plan.change(
        runner.address(new Message.AlterCollection(after, before.name(), schemaChanged), before));
  }

  private static void checkOneKindOfChange(Map<String, String> set, List<String> deleteKeys) {
    if (set.isEmpty() && deleteKeys.isEmpty()) {
      throw DbException.invalid("no properties or delete keys provided");
    }
    if (!set.isEmpty() && !deleteKeys.isEmpty()) {
      throw DbException.invalid("cannot provide both DeleteKeys and ExtraParams");
    }
  }

  CompletableFuture<DdlReply> collection(CallContext context, AlterCollection request) {
    return runner.run(
        context,
        request,
        () -> PartitionDdl.keys(catalog, request.database(), request.name()),
        () -> checkCollection(request));
  }

  private Plan checkCollection(AlterCollection request) {
    checkOneKindOfChange(request.set(), request.deleteKeys());
    PropertyRules.checkTimezone(request.set());
    CollectionMeta meta = catalog.require(request.database(), request.name());
    ExpiryRules.check(meta.schema(), meta.options().properties(), request.set());
    if (request.deleteKeys().contains(PropertyRules.DYNAMIC_FIELD)) {
      throw DbException.invalid(
          "cannot delete key "
              + PropertyRules.DYNAMIC_FIELD
              + ", dynamic field schema could support set to true/false");
    }
    if (request.set().containsKey(PropertyRules.DYNAMIC_FIELD)) {
      return checkDynamicField(meta, request.set());
    }
    if (catalog.load(meta.id()) != null) {
      PropertyRules.refuseWhileLoaded(meta, request.set(), request.deleteKeys());
    }
    PropertyRules.checkAutoId(meta, request.set());
    return changeProperties(meta, request);
  }

  private Plan changeProperties(CollectionMeta meta, AlterCollection request) {
    Map<String, String> properties = new TreeMap<>(meta.options().properties());
    CollectionSchema schema = meta.schema();
    ConsistencyLevel consistency = meta.options().consistency();
    for (Map.Entry<String, String> property : request.set().entrySet()) {
      String value = property.getValue();
      switch (property.getKey()) {
        case PropertyRules.DESCRIPTION -> schema = schema.withDescription(value);
        case PropertyRules.CONSISTENCY -> {
          ConsistencyLevel level = PropertyRules.consistency(value);
          consistency = level == null ? consistency : level;
        }
        default -> properties.put(property.getKey(), value);
      }
    }
    request.deleteKeys().forEach(properties::remove);
    PropertyRules.refuseWithVectorIndex(meta, properties, catalog.indexes(meta.id()));
    CollectionMeta after =
        meta.withSchema(schema).withOptions(new CollectionMeta.Options(consistency, properties));
    return after.equals(meta) ? Plan.NOTHING : alter(meta, after, false);
  }

  private Plan checkDynamicField(CollectionMeta meta, Map<String, String> set) {
    String value = String.valueOf(set.get(PropertyRules.DYNAMIC_FIELD));
    if (Booleans.parse(value) == null) {
      throw DbException.invalid("invalid dynamic schema property value: " + value);
    }
    if (set.size() != 1) {
      throw DbException.invalid(
          "cannot alter dynamic schema with other properties at the same time");
    }
    boolean wanted = Booleans.isTrue(value);
    if (meta.schema().dynamicFieldEnabled() == wanted) {
      return Plan.NOTHING;
    }
    if (!wanted) {
      throw DbException.invalid("dynamic schema cannot supported to be disabled");
    }
    // Rows written before have no dynamic part, so the field has to take nulls.
    FieldSchema field = SchemaAssembler.dynamicField(meta.schema().nextFieldId(), true);
    return alter(meta, meta.withSchema(SchemaAssembler.withField(meta.schema(), field)), true);
  }

  CompletableFuture<DdlReply> field(CallContext context, AlterField request) {
    return runner.run(
        context,
        request,
        () -> PartitionDdl.keys(catalog, request.database(), request.collection()),
        () -> checkField(request));
  }

  private Plan checkField(AlterField request) {
    checkOneKindOfChange(request.set(), request.deleteKeys());
    CollectionMeta meta = catalog.require(request.database(), request.collection());
    checkFieldKeys(meta, request);
    CollectionSchema schema = meta.schema();
    if (schema.field(request.field()) == null && schema.struct(request.field()) == null) {
      throw DbException.invalid(
          "field " + request.field() + " does not exist in collection " + meta.name());
    }
    List<FieldSchema> fields = new ArrayList<>(schema.fields());
    fields.replaceAll(field ->
        field.name().equals(request.field())
            ? field
                .withDescription(request.set().getOrDefault(FIELD_DESCRIPTION, field.description()))
                .withTypeParams(changed(field.typeParams(), request))
            : field);
    List<StructSchema> structs = new ArrayList<>(schema.structs());
    structs.replaceAll(struct ->
        struct.name().equals(request.field())
            ? new StructSchema(
                struct.id(),
                struct.name(),
                request.set().getOrDefault(FIELD_DESCRIPTION, struct.description()),
                changed(struct.typeParams(), request))
            : struct);
    return fields.equals(schema.fields()) && structs.equals(schema.structs())
        ? Plan.NOTHING
        : alter(meta, meta.withSchema(schema.altered(fields, structs, schema.functions())), true);
  }

  private static Map<String, String> changed(Map<String, String> typeParams, AlterField request) {
    Map<String, String> params = stored(typeParams);
    params.putAll(stored(request.set()));
    params.remove(FIELD_DESCRIPTION);
    for (String key : request.deleteKeys()) {
      params.remove(key.equals(MMAP_OF_CLIENTS) ? PropertyRules.MMAP : key);
    }
    return params;
  }

  private static Map<String, String> stored(Map<String, String> params) {
    Map<String, String> stored = new TreeMap<>(params);
    String mmap = stored.remove(MMAP_OF_CLIENTS);
    if (mmap != null) {
      stored.putIfAbsent(PropertyRules.MMAP, mmap);
    }
    return stored;
  }

  private void checkFieldKeys(CollectionMeta meta, AlterField request) {
    boolean loaded = catalog.load(meta.id()) != null;
    for (String key : request.set().keySet()) {
      if (!key.equals(FIELD_DESCRIPTION) && !FIELD_KEYS.contains(key)) {
        throw DbException.invalid(key + " does not allow update in collection field param");
      }
      if (loaded && key.startsWith("mmap")) {
        throw CatalogErrors.collectionLoaded(
            meta.name(), "can not alter collection field properties if collection loaded");
      }
      if (loaded && key.equals(PropertyRules.WARMUP)) {
        throw CatalogErrors.collectionLoaded(
            meta.name(), "can not alter warmup if collection loaded");
      }
    }
    if (request.set().containsKey(PropertyRules.WARMUP)) {
      Warmup.of(String.valueOf(request.set().get(PropertyRules.WARMUP)));
    }
    for (String key : request.deleteKeys()) {
      if (!DELETABLE_FIELD_KEYS.contains(key)) {
        throw DbException.invalid(key + " is not allowed to drop in collection field param");
      }
      if (loaded) {
        throw CatalogErrors.collectionLoaded(
            meta.name(), "can not drop collection field properties if collection loaded");
      }
    }
  }

  CompletableFuture<DdlReply> addField(CallContext context, AddField request) {
    return runner.run(
        context,
        request,
        () -> PartitionDdl.keys(catalog, request.database(), request.collection()),
        () -> checkAddField(request));
  }

  private Plan checkAddField(AddField request) {
    CollectionMeta meta = catalog.require(request.database(), request.collection());
    checkAdded(request.field(), meta.schema());
    FieldSchema added = files.bound(request.field().withId(meta.schema().nextFieldId()));
    return alter(meta, meta.withSchema(SchemaAssembler.withField(meta.schema(), added)), true);
  }

  CompletableFuture<DdlReply> addStruct(CallContext context, AddStruct request) {
    return runner.run(
        context,
        request,
        () -> PartitionDdl.keys(catalog, request.database(), request.collection()),
        () -> checkAddStruct(request));
  }

  private Plan checkAddStruct(AddStruct request) {
    CollectionMeta meta = catalog.require(request.database(), request.collection());
    CollectionSchema schema = meta.schema();
    String name = request.struct().name();
    if (schema.isTaken(name)) {
      throw DbException.invalid("duplicated field name " + name);
    }
    CollectionSchema after =
        SchemaAssembler.withStruct(schema, request.struct(), request.members());
    checkCount(after, 0);
    return alter(meta, meta.withSchema(after), true);
  }

  private static void checkCount(CollectionSchema schema, int added) {
    if (schema.fields().stream().filter(f -> !f.isDynamic()).count() + added > MAX_FIELDS) {
      throw DbException.invalid("The number of fields has reached the maximum value " + MAX_FIELDS);
    }
  }

  /// Refuses a field that a collection with rows can't get. Functions fill theirs, others are null.
  static void checkAdded(FieldSchema field, CollectionSchema schema) {
    String name = field.name();
    checkCount(schema, 1);
    if (SYSTEM_FIELDS.contains(name)) {
      throw DbException.invalid("not support to add system field, field name = " + name);
    }
    if (field.isPrimaryKey()) {
      throw DbException.invalid("not support to add pk field, field name = " + name);
    }
    if (field.isAutoId()) {
      throw DbException.invalid(
          "only primary field can speficy AutoID with true, field name = " + name);
    }
    if (field.flags().partitionKey()) {
      throw DbException.invalid("not support to add partition key field, field name  = " + name);
    }
    if (!field.isNullable() && !field.flags().functionOutput()) {
      throw DbException.invalid(
          "added field must be nullable, please check it, field name = " + name);
    }
    if (field.type().isVector()
        && field.type() != DataType.SPARSE_FLOAT_VECTOR
        && field.dim() == 0) {
      throw DbException.invalid("vector field must have dimension specified, field name = " + name);
    }
    if (schema.isTaken(name)) {
      throw DbException.invalid("duplicate field name: " + name);
    }
  }
}
