package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DdlRequest.AlterIndex;
import io.elanus.wire.service.DdlRequest.CreateIndex;
import io.elanus.wire.service.DdlRequest.DropIndex;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Creates, alters and drops index definitions. A field has at most one index, except that a JSON
/// field may have one per path.
///
/// Requests are passed to [DdlIdempotency] with empty database and collection names, so that a
/// retry still matches after a rename.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class IndexDdl {
  /// A JSON field can have any number of paths, and each index adds to every segment's record.
  static final int MAX_INDEXES = 1024;

  /// Properties that AlterIndex may change. They are ignored when comparing definitions.
  private static final Set<String> ALTERABLE_PROPERTIES =
      Set.of(PropertyKeys.MMAP, IndexParamKeys.OFFSET_CACHE, PropertyKeys.WARMUP);

  /// The types of dense vector indexes whose results AUTOINDEX cannot stand in for: the exact ones,
  /// and MinHash, whose parameters define what matches.
  private static final Set<String> NEVER_FORCED_TYPES = Set.of("FLAT", "BIN_FLAT", "MINHASH_LSH");

  private final Catalog catalog;
  private final boolean forcesAutoIndex;

  IndexDdl(Catalog catalog, boolean forcesAutoIndex) {
    this.catalog = catalog;
    this.forcesAutoIndex = forcesAutoIndex;
  }

  DdlPlan create(CreateIndex request) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    DdlPropertyRules.checkIndexProperties(request.userParams());
    DdlPropertyRules.checkOffsetCache(request.buildParams());
    FieldSchema field = fieldOf(meta, request);
    String path = pathOf(field, request.buildParams());
    List<IndexMeta> existing = catalog.indexes(meta.id());
    Map<String, String> userParams = new TreeMap<>(request.userParams());
    boolean replaces = userParams.remove(IndexMeta.REPLACE) != null;
    String name = request.indexName();
    if (name.isEmpty()) {
      name = defaultName(existing, field, path);
    }
    for (IndexMeta index : existing) {
      boolean sameField = index.fieldId().equals(field.id());
      boolean samePath = pathOf(field, index.buildParams()).equals(path);
      if (replaces && sameField && samePath) {
        Map<String, String> buildParams = new TreeMap<>(request.buildParams());
        inheritProperties(index, userParams, buildParams);
        return checkReplace(index, field, name, userParams, buildParams);
      }
      if (index.name().equals(name)) {
        if (sameField && samePath && sameParams(index.userParams(), request.userParams())) {
          return DdlPlan.NO_OP;
        }
        throw DbException.invalid("at most one distinct index is allowed per field");
      }
      if (sameField && samePath) {
        throw DbException.invalid(
            "CreateIndex failed: creating multiple indexes on same field is not supported");
      }
    }
    if (existing.size() >= MAX_INDEXES) {
      throw DbException.invalid("a collection has at most " + MAX_INDEXES + " indexes");
    }
    String indexName = name;
    FieldId fieldId = field.id();
    return DdlPlan.withNewId(id ->
        new Message.CreateIndex(
            new IndexMeta(
                new IndexId(id),
                meta.id(),
                fieldId,
                indexName,
                userParams,
                effectiveParams(field, request.buildParams()),
                HybridTs.ZERO)));
  }

  /// Returns the build parameters to store, whose type is AUTOINDEX if the server forces that.
  ///
  /// This is decided here and not by the proxy, so that the digest of a retried request does not
  /// depend on the setting.
  private Map<String, String> effectiveParams(FieldSchema field, Map<String, String> requested) {
    Map<String, String> params = new TreeMap<>(requested);
    boolean isDense = field.type().isVector() && field.type() != DataType.SPARSE_FLOAT_VECTOR;
    if (forcesAutoIndex
        && isDense
        && !NEVER_FORCED_TYPES.contains(IndexParamKeys.indexType(params))) {
      params.put(IndexParamKeys.INDEX_TYPE, IndexParamKeys.AUTOINDEX);
    }
    return params;
  }

  /// Adds the alterable properties of `current` that its replacement does not set. The offset cache
  /// is specific to the index type.
  private static void inheritProperties(
      IndexMeta current, Map<String, String> userParams, Map<String, String> buildParams) {
    boolean sameType =
        Objects.equals(
            current.buildParams().get(IndexParamKeys.INDEX_TYPE),
            buildParams.get(IndexParamKeys.INDEX_TYPE));
    for (String key : ALTERABLE_PROPERTIES) {
      if (!buildParams.containsKey(key) && (sameType || !key.equals(IndexParamKeys.OFFSET_CACHE))) {
        userParams.computeIfAbsent(key, current.userParams()::get);
        buildParams.computeIfAbsent(key, current.buildParams()::get);
      }
    }
  }

  /// Starts a replacement, which supersedes a pending one. The current parameters therefore cancel
  /// that, unless `elanus.index.forceAutoIndex` has changed, in which case they convert the index.
  private DdlPlan checkReplace(
      IndexMeta current,
      FieldSchema field,
      String name,
      Map<String, String> userParams,
      Map<String, String> buildParams) {
    if (!current.name().equals(name)) {
      throw DbException.invalid("the name of a replacement", current.name(), name);
    }
    String metric = current.buildParams().getOrDefault(IndexParamKeys.METRIC_TYPE, "");
    String newMetric = buildParams.getOrDefault(IndexParamKeys.METRIC_TYPE, "");
    if (!metric.equalsIgnoreCase(newMetric)) {
      throw DbException.invalid("the metric_type of a replacement", metric, newMetric);
    }
    Map<String, String> effective = effectiveParams(field, buildParams);
    Predicate<IndexMeta> satisfiesRequest =
        index ->
            index.requestedBuildParams().equals(buildParams)
                && index.buildParams().equals(effective);
    if (satisfiesRequest.test(current.successor().orElse(current))) {
      return DdlPlan.NO_OP;
    }
    // A conversion keeps the parameters in the form in which the application sent them, because
    // its repeated CreateIndex is compared with their text.
    boolean isConversion = current.requestedBuildParams().equals(buildParams);
    Map<String, String> described = isConversion ? current.userParams() : userParams;
    return DdlPlan.withNewId(id ->
        new Message.AlterIndex(
            current.withReplacement(
                satisfiesRequest.test(current)
                    ? null
                    : new IndexMeta.Replacement(
                        new IndexId(id), described, effective, HybridTs.ZERO))));
  }

  /// Returns the named field, or the dynamic field if the request indexes one of its keys.
  private static FieldSchema fieldOf(CollectionMeta meta, CreateIndex request) {
    FieldSchema field = meta.schema().field(request.field());
    if (field == null && request.buildParams().containsKey(IndexParamKeys.JSON_PATH)) {
      field = meta.schema().dynamicField();
    }
    if (field == null) {
      throw DbException.invalid("cannot create index on non-exist field: " + request.field());
    }
    return field;
  }

  /// Returns the indexed JSON path, or an empty string if there is none.
  private static String pathOf(FieldSchema field, Map<String, String> params) {
    return field.type() == DataType.JSON ? params.getOrDefault(IndexParamKeys.JSON_PATH, "") : "";
  }

  /// Names an unnamed index. It takes the name of an existing index on the same field and path, so
  /// that an identical request is a no-op.
  private static String defaultName(List<IndexMeta> existing, FieldSchema field, String path) {
    for (IndexMeta index : existing) {
      if (index.fieldId().equals(field.id()) && pathOf(field, index.buildParams()).equals(path)) {
        return index.name();
      }
    }
    return field.name() + path;
  }

  private static boolean sameParams(Map<String, String> a, Map<String, String> b) {
    return withoutAlterable(a).equals(withoutAlterable(b));
  }

  private static Map<String, String> withoutAlterable(Map<String, String> params) {
    Map<String, String> remaining = new TreeMap<>(params);
    remaining.keySet().removeAll(ALTERABLE_PROPERTIES);
    return remaining;
  }

  DdlPlan alter(AlterIndex request) {
    if (request.indexName().isEmpty()) {
      throw DbException.invalid("index name is empty");
    }
    if (!request.set().isEmpty() && !request.deleteKeys().isEmpty()) {
      throw DbException.invalid("cannot provide both DeleteKeys and ExtraParams");
    }
    checkAlterable(request.set().keySet());
    checkAlterable(request.deleteKeys());
    DdlPropertyRules.checkIndexProperties(request.set());
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    if (catalog.load(meta.id()) != null) {
      throw CatalogErrors.collectionLoaded(
          meta.name(),
          "can't alter index on loaded collection, please release the collection first");
    }
    IndexMeta before = find(meta, request.indexName());
    if (before == null) {
      throw CatalogErrors.indexNotFound(request.indexName());
    }
    if (before.replacement() != null) {
      throw DbException.invalid(
          "index " + before.name() + " is being replaced; wait for that or cancel it");
    }
    IndexMeta after =
        new IndexMeta(
            before.id(),
            before.collectionId(),
            before.fieldId(),
            before.name(),
            applyChanges(before.userParams(), request),
            applyChanges(before.buildParams(), request),
            before.createdTs());
    DdlPropertyRules.checkOffsetCache(after.buildParams());
    return after.equals(before) ? DdlPlan.NO_OP : DdlPlan.change(new Message.AlterIndex(after));
  }

  private static void checkAlterable(Iterable<String> keys) {
    for (String key : keys) {
      if (!ALTERABLE_PROPERTIES.contains(key)) {
        throw DbException.invalid(key + " is not a configable index property");
      }
    }
  }

  private static Map<String, String> applyChanges(Map<String, String> params, AlterIndex request) {
    Map<String, String> result = new TreeMap<>(params);
    result.putAll(request.set());
    request.deleteKeys().forEach(result::remove);
    return result;
  }

  private @Nullable IndexMeta find(CollectionMeta meta, String name) {
    for (IndexMeta index : catalog.indexes(meta.id())) {
      if (index.name().equals(name)) {
        return index;
      }
    }
    return null;
  }

  DdlPlan drop(DropIndex request) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.collection());
    String name = request.indexName();
    List<IndexMeta> matching =
        catalog.indexes(meta.id()).stream()
            .filter(index -> name.isEmpty() || index.name().equals(name))
            .toList();
    if (matching.isEmpty()) {
      return DdlPlan.NO_OP;
    }
    if (catalog.load(meta.id()) != null) {
      for (IndexMeta index : matching) {
        FieldSchema field = meta.schema().field(index.fieldId());
        if (field != null && field.type().isVector()) {
          throw DbException.invalid(
              "vector index cannot be dropped on loaded collection: " + meta.id());
        }
      }
    }
    // An empty name matches every index, and is accepted only if there is just one.
    if (matching.size() > 1) {
      throw DbException.withFields(ErrorCode.INDEX_DUPLICATE, "indexName", name);
    }
    List<IndexId> ids = matching.stream().map(IndexMeta::id).toList();
    return DdlPlan.change(new Message.DropIndex(meta.id(), ids));
  }
}
