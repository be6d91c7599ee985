package io.elanus.role.proxy.cache;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.engine.text.function.TextFunctions;
import io.elanus.role.proxy.plan.FilterPlanCache;
import io.elanus.role.proxy.plan.RowScope;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CatalogService;
import java.time.ZoneId;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One version of a collection's metadata, with the derived data that requests need precomputed.
///
/// Thread-safe: immutable except for its filter cache.
public final class CachedCollection {
  private final CatalogService.CollectionView view;
  private final FieldSchema primaryKey;
  private final @Nullable FieldSchema partitionKey;

  private final List<FieldSchema> vectorFields;
  private final List<PartitionMeta> hashedPartitions;
  private final RowPartitioner partitioner;
  private final FilterPlanCache filters;
  private final TextFunctions functions;
  private final WritePolicy writePolicy;

  /// Whether the analyzer of any field uses a file resource, such as a dictionary.
  private final boolean readsFiles;

  /// Null if policies apply, and no request has been checked against them.
  private final @Nullable RowScope scope;

  public CachedCollection(CatalogService.CollectionView view, SharedCache cache) {

    this.scope = RowSecurity.of(view.meta()).isEnabled() ? null : RowScope.ALL;
    this.view = view;
    this.writePolicy = WritePolicy.of(view.meta());
    CollectionSchema schema = view.meta().schema();
    this.primaryKey = schema.primaryKey();

    this.vectorFields = schema.vectorFields();
    this.partitionKey = RowPartitioner.partitionKey(schema);
    this.hashedPartitions = partitionKey == null ? List.of() : meta().hashedPartitions();
    this.partitioner = new RowPartitioner(view.meta());
    this.filters = new FilterPlanCache(schema, view.castPaths(), view.meta().zone(), cache);
    this.functions = new TextFunctions(schema);
    this.readsFiles = schema.fields().stream().anyMatch(field -> !field.files().isEmpty());
  }

  private CachedCollection(CachedCollection shared, RowScope scope) {

    this.scope = scope;
    this.view = shared.view;
    this.writePolicy = shared.writePolicy;
    this.primaryKey = shared.primaryKey;
    this.vectorFields = shared.vectorFields;
    this.partitionKey = shared.partitionKey;
    this.hashedPartitions = shared.hashedPartitions;
    this.partitioner = shared.partitioner;
    this.filters = shared.filters;
    this.functions = shared.functions;
    this.readsFiles = shared.readsFiles;
  }

  /// Returns the collection as one request sees it.
  public CachedCollection scopedTo(RowScope rows) {
    return rows.equals(scope) ? this : new CachedCollection(this, rows);
  }

  /// Returns whether a request must be given a [scope][#scopedTo] before it touches rows.
  public boolean needsScope() {
    return scope == null;
  }

  /// Returns the rows that the request may touch. Fails if it has [no scope][#needsScope], so that
  /// code which forgets the policies cannot bypass them.
  public RowScope scope() {
    Invariant.check(scope != null, "row policies were not applied to a request on %s", id());
    return Objects.requireNonNull(scope);
  }

  /// Returns an object that stands for this version of the collection in the keys of caches.
  public Object version() {
    return filters.version();
  }

  public CatalogService.CollectionView view() {
    return view;
  }

  public CollectionMeta meta() {
    return view.meta();
  }

  public CollectionId id() {
    return view.meta().id();
  }

  public CollectionSchema schema() {
    return view.meta().schema();
  }

  public WritePolicy writePolicy() {
    return writePolicy;
  }

  public FieldSchema primaryKey() {
    return primaryKey;
  }

  public @Nullable FieldSchema partitionKey() {
    return partitionKey;
  }

  public List<FieldSchema> vectorFields() {
    return vectorFields;
  }

  /// Returns the partitions indexed by partition key hash; empty if there is no partition key.
  public List<PartitionMeta> hashedPartitions() {
    return hashedPartitions;
  }

  /// Returns the mapping of rows to shards and partitions.
  public RowPartitioner partitioner() {
    return partitioner;
  }

  /// Returns the filter plans that interpret timestamps without an offset in `zone`.
  public FilterPlanCache filters(ZoneId zone) {
    return filters.withZone(zone);
  }

  /// Returns the BM25 and MinHash functions of the schema.
  public TextFunctions functions() {
    return functions;
  }

  /// Returns whether analyzing text may block to load a dictionary or a file resource.
  public boolean mayBlockOnAnalyzers() {
    return readsFiles || !functions.isEmpty();
  }

  /// Returns whether a collection property equals `value`, ignoring case.
  public boolean hasProperty(String key, String value) {
    return value.equalsIgnoreCase(meta().options().properties().get(key));
  }

  /// Returns whether a boolean property is set to true.
  public boolean isEnabled(String property) {
    return Booleans.isTrue(meta().options().properties().get(property));
  }

  /// Returns the id of a partition. Throws PARTITION_NOT_FOUND if it does not exist.
  public PartitionId partitionId(String name) {
    PartitionMeta partition = meta().partition(name);
    if (partition == null) {
      throw DbException.withFields(ErrorCode.PARTITION_NOT_FOUND, "partition", name).asInput();
    }
    return partition.id();
  }
}
