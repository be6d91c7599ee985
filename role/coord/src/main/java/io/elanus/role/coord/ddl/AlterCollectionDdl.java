package io.elanus.role.coord.ddl;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.catalog.ReplicaProperties;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.imports.ImportAdmission;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.TtlValidator;
import io.elanus.wire.meta.WarmupPolicy;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DdlRequest.AddField;
import io.elanus.wire.service.DdlRequest.AddStruct;
import io.elanus.wire.service.DdlRequest.AlterCollection;
import io.elanus.wire.service.DdlRequest.AlterField;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Alters collection and field properties, and adds fields.
///
/// [DdlRunner] validates each request under its locks by calling back into this class, and
/// broadcasts the resulting [DdlPlan].
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class AlterCollectionDdl {
  private static final int MAX_FIELDS = 64;
  private static final String FIELD_DESCRIPTION = "field.description";

  private static final Set<String> FIELD_KEYS =
      Set.of(
          TypeParamKeys.MAX_LENGTH,
          TypeParamKeys.MAX_CAPACITY,
          PropertyKeys.MMAP,
          PropertyKeys.MMAP_ALIAS,
          PropertyKeys.WARMUP);
  private static final Set<String> DELETABLE_FIELD_KEYS =
      Set.of(PropertyKeys.MMAP, PropertyKeys.MMAP_ALIAS, PropertyKeys.WARMUP);

  private final Catalog catalog;
  private final FileResourceDdl files;
  private final LoadDdl loads;
  private final ImportAdmission imports;
  private final ClusterVersionStore version;

  AlterCollectionDdl(
      Catalog catalog,
      FileResourceDdl files,
      LoadDdl loads,
      ImportAdmission imports,
      ClusterVersionStore version) {
    this.version = version;
    this.imports = imports;
    this.catalog = catalog;
    this.files = files;
    this.loads = loads;
  }

  private static void checkEitherSetOrDelete(Map<String, String> set, List<String> deleteKeys) {
    if (set.isEmpty() && deleteKeys.isEmpty()) {
      throw DbException.invalid("no properties or delete keys provided");
    }
    if (!set.isEmpty() && !deleteKeys.isEmpty()) {
      throw DbException.invalid("cannot provide both DeleteKeys and ExtraParams");
    }
  }

  DdlPlan alterProperties(AlterCollection request) {
    checkEitherSetOrDelete(request.set(), request.deleteKeys());
    PropertyKeys.checkTimezone(request.set());
    CollectionMeta meta = catalog.requireCollection(request.database(), request.name());
    checkMaxFieldId(meta, request);
    TtlValidator.check(meta.schema(), meta.options().properties(), request.set());
    if (request.deleteKeys().contains(DdlPropertyRules.DYNAMIC_FIELD)) {
      throw DbException.invalid(
          "cannot delete key "
              + DdlPropertyRules.DYNAMIC_FIELD
              + ", dynamic field schema could support set to true/false");
    }
    if (request.set().containsKey(DdlPropertyRules.DYNAMIC_FIELD)) {
      return checkDynamicField(meta, request.set());
    }
    if (catalog.load(meta.id()) != null) {
      DdlPropertyRules.checkAlterableWhileLoaded(meta, request.set(), request.deleteKeys());
    }
    DdlPropertyRules.checkAutoId(meta, request.set());
    return changeProperties(meta, request);
  }

  /// Rejects a request whose only purpose is to change the read-only property. Together with other
  /// properties, it has been copied from a description and is skipped.
  private static void checkMaxFieldId(CollectionMeta meta, AlterCollection request) {
    String key = PropertyKeys.MAX_FIELD_ID;
    boolean isAltered =
        request.set().keySet().equals(Set.of(key))
            && !meta.describedProperties().entrySet().containsAll(request.set().entrySet());
    if (isAltered || request.deleteKeys().equals(List.of(key))) {
      throw DbException.invalid(
          "cannot %s reserved collection property %s"
              .formatted(isAltered ? "alter" : "delete", key));
    }
  }

  /// Plans the property changes. The description and consistency level arrive as properties but are
  /// stored separately.
  private DdlPlan changeProperties(CollectionMeta meta, AlterCollection request) {
    Map<String, String> properties = new TreeMap<>(meta.options().properties());
    CollectionSchema schema = meta.schema();
    ConsistencyLevel consistency = meta.options().consistency();
    for (Map.Entry<String, String> property : request.set().entrySet()) {
      String value = property.getValue();
      switch (property.getKey()) {
        case DdlPropertyRules.DESCRIPTION -> schema = schema.withDescription(value);
        case DdlPropertyRules.CONSISTENCY ->
            consistency = DdlPropertyRules.parseConsistencyLevel(value);
        case PropertyKeys.MAX_FIELD_ID -> {}
        default -> properties.put(property.getKey(), value);
      }
    }
    request.deleteKeys().forEach(properties::remove);
    DdlPropertyRules.checkIndexModes(meta, properties, catalog.indexes(meta.id()));
    CollectionMeta after =
        meta.withSchema(schema).withOptions(new CollectionMeta.Options(consistency, properties));
    loads.checkReplicaChanges(ReplicaProperties.changes(catalog, after));
    WritePolicy.checkVersionField(schema, properties);
    DdlPropertyRules.checkSupported(request.set(), version.current());
    RowSecurity.check(properties, meta.policies(), version.current());
    boolean addsCondition =
        (WritePolicy.checksKeys(after) && !WritePolicy.checksKeys(meta))
            || (WritePolicy.of(after).versionField() != null
                && WritePolicy.of(meta).versionField() == null);
    if (addsCondition && imports.hasJobs(meta.id())) {
      throw DbException.invalid(
          "cannot enable unique keys or a version field during an import or a restore;"
              + " wait for the job or abort it");
    }
    if (!WritePolicy.of(after).equals(WritePolicy.of(meta))) {
      // The shards then reject the writes that a proxy has prepared under the previous policy.
      return DdlPlan.alterSchema(
          after, schema.nextVersion(schema.fields(), schema.structs(), schema.functions()));
    }
    return after.equals(meta)
        ? DdlPlan.NO_OP
        : DdlPlan.change(
            new Message.AlterCollection(after, meta.name(), /* schemaChanged= */ false));
  }

  private DdlPlan checkDynamicField(CollectionMeta meta, Map<String, String> set) {
    String value = String.valueOf(set.get(DdlPropertyRules.DYNAMIC_FIELD));
    if (Booleans.parse(value) == null) {
      throw DbException.invalid("invalid dynamic schema property value: " + value);
    }
    if (set.size() != 1) {
      throw DbException.invalid(
          "cannot alter dynamic schema with other properties at the same time");
    }
    boolean enable = Booleans.isTrue(value);
    if (meta.schema().dynamicFieldEnabled() == enable) {
      return DdlPlan.NO_OP;
    }
    if (!enable) {
      throw DbException.invalid("dynamic schema cannot supported to be disabled");
    }
    // Existing rows have no dynamic values, so the field must be nullable.
    FieldSchema field =
        SchemaAssembler.dynamicField(meta.schema().nextFieldId(), /* nullable= */ true);
    return DdlPlan.alterSchema(meta, SchemaAssembler.withField(meta.schema(), field));
  }

  DdlPlan alterField(AlterField request) {
    checkEitherSetOrDelete(request.set(), request.deleteKeys());
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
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
                .withTypeParams(applyChanges(field.typeParams(), request))
            : field);
    List<StructSchema> structs = new ArrayList<>(schema.structs());
    structs.replaceAll(struct ->
        struct.name().equals(request.field())
            ? new StructSchema(
                struct.id(),
                struct.name(),
                request.set().getOrDefault(FIELD_DESCRIPTION, struct.description()),
                applyChanges(struct.typeParams(), request))
            : struct);
    return fields.equals(schema.fields()) && structs.equals(schema.structs())
        ? DdlPlan.NO_OP
        : DdlPlan.alterSchema(meta, schema.nextVersion(fields, structs, schema.functions()));
  }

  private static Map<String, String> applyChanges(
      Map<String, String> typeParams, AlterField request) {
    Map<String, String> params = normalizeKeys(typeParams);
    params.putAll(normalizeKeys(request.set()));
    params.remove(FIELD_DESCRIPTION);
    for (String key : request.deleteKeys()) {
      params.remove(key.equals(PropertyKeys.MMAP_ALIAS) ? PropertyKeys.MMAP : key);
    }
    return params;
  }

  /// Returns a mutable copy in which the alternative spelling of the mmap key is replaced by the
  /// standard one.
  private static Map<String, String> normalizeKeys(Map<String, String> params) {
    Map<String, String> normalized = new TreeMap<>(params);
    String mmap = normalized.remove(PropertyKeys.MMAP_ALIAS);
    if (mmap != null) {
      normalized.putIfAbsent(PropertyKeys.MMAP, mmap);
    }
    return normalized;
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
      if (loaded && key.equals(PropertyKeys.WARMUP)) {
        throw CatalogErrors.collectionLoaded(
            meta.name(), "can not alter warmup if collection loaded");
      }
    }
    if (request.set().containsKey(PropertyKeys.WARMUP)) {
      // Parsed only to reject an unknown warm-up policy.
      WarmupPolicy.of(String.valueOf(request.set().get(PropertyKeys.WARMUP)));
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

  DdlPlan addField(AddField request, DynamicKeyAdoption adoption) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    checkNewField(request.field(), meta.schema());
    FieldSchema added = files.bindResources(request.field().withId(meta.schema().nextFieldId()));
    return DdlPlan.alterSchema(
        meta, SchemaAssembler.withField(meta.schema(), adoption.apply(added, meta)));
  }

  DdlPlan addStruct(AddStruct request) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    CollectionSchema schema = meta.schema();
    String name = request.struct().name();
    if (schema.hasFieldOrStruct(name)) {
      throw DbException.invalid("duplicated field name " + name);
    }
    CollectionSchema after =
        SchemaAssembler.withStruct(schema, request.struct(), request.members());
    checkFieldCount(after, /* added= */ 0);
    return DdlPlan.alterSchema(meta, after);
  }

  private static void checkFieldCount(CollectionSchema schema, int added) {
    if (schema.fields().stream().filter(f -> !f.isDynamic()).count() + added > MAX_FIELDS) {
      throw DbException.invalid("The number of fields has reached the maximum value " + MAX_FIELDS);
    }
  }

  /// Checks that `field` can be added to a collection with existing rows. It must be nullable
  /// unless a function computes it.
  static void checkNewField(FieldSchema field, CollectionSchema schema) {
    String name = field.name();
    checkFieldCount(schema, /* added= */ 1);
    if (SchemaAssembler.SYSTEM_NAMES.contains(name)) {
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
    if (schema.hasFieldOrStruct(name)) {
      throw DbException.invalid("duplicate field name: " + name);
    }
  }
}
