package io.elanus.role.coord.ddl;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.Shares;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.catalog.ChannelPlacer;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.Message.CreateCollection.Restore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.CreateCollection;
import io.elanus.wire.service.DdlRequest.DropCollection;
import io.elanus.wire.service.DdlRequest.RenameCollection;
import io.elanus.wire.service.DdlRequest.TruncateCollection;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Creates, drops, undrops, replaces, truncates and renames collections.
///
/// [DdlRunner] validates each request under its locks by calling back into this class, and
/// broadcasts the resulting [DdlPlan].
///
/// Thread-safe: validation and reservations are confined to the broadcaster's event loop.
final class CollectionDdl {
  /// The default number of partitions of a collection with a partition key.
  private static final int DEFAULT_KEY_PARTITIONS = 16;

  private final Catalog catalog;
  private final FileResourceDdl files;
  private final ChannelPlacer placer;
  private final CoordConfig config;
  private final DropRetention retention;
  private final ClusterVersionStore version;

  // Reserved by in-flight creations, so that together they cannot exceed the limits.
  private int reservedCollections;
  private long reservedCapacity;

  CollectionDdl(
      Catalog catalog,
      FileResourceDdl files,
      ChannelPlacer placer,
      DropRetention retention,
      CoordConfig config,
      ClusterVersionStore version) {
    this.version = version;
    this.retention = retention;
    this.catalog = catalog;
    this.files = files;
    this.placer = placer;
    this.config = config;
  }

  DdlPlan create(CreateCollection request) {
    DatabaseMeta database = catalog.requireDatabase(request.database());
    CollectionSchema schema = files.bindResources(SchemaAssembler.assemble(request.schema()));
    String name = schema.name();
    boolean hasPartitionKey = SchemaAssembler.hasPartitionKey(schema);
    int shards = Math.max(1, request.shards());
    int partitions =
        hasPartitionKey
            ? (request.partitions() > 0 ? request.partitions() : DEFAULT_KEY_PARTITIONS)
            : 1;
    if (catalog.alias(database, name) != null) {
      throw CatalogErrors.aliasConflict(database.name(), name);
    }
    Draft draft =
        new Draft(
            database,
            schema,
            shards,
            partitionNames(hasPartitionKey, partitions),
            /* source= */ null);
    CollectionMeta existing = catalog.collectionByName(database, name);
    Map<String, String> defaults = config.writes().properties();
    defaults.putAll(database.properties());
    // A repeated request must still match after the defaults have changed.
    CollectionMeta.Options options =
        optionsOf(request, database, existing == null ? defaults : existing.options().properties());
    WritePolicy.checkVersionField(schema, options.properties());
    if (existing != null) {
      if (hasSameDefinition(existing, draft, options)) {
        return DdlPlan.NO_OP;
      }
      throw DbException.invalid(
          "create duplicate collection with different parameters, collection: " + name);
    }
    checkLimits(database, shards, partitions);
    return reserve(draft, options);
  }

  /// Plans a new collection with the definition stored in `snapshot`. The caller holds the locks.
  ///
  /// @param exported whether the snapshot is outside the catalog, so the message must carry it
  DdlPlan restore(SnapshotMeta snapshot, boolean exported, String databaseName, String name) {
    DatabaseMeta database = catalog.requireDatabase(databaseName);
    if (catalog.alias(database, name) != null) {
      throw CatalogErrors.aliasConflict(database.name(), name);
    }
    if (catalog.collectionByName(database, name) != null) {
      throw DbException.withExactMessage(
          ErrorCode.UNEXPECTED, "create duplicate collection, collection: " + name);
    }
    CollectionMeta current = exported ? null : catalog.collection(snapshot.collection().id());
    CollectionMeta before =
        current == null ? snapshot.collection() : RowPolicyDdl.definitionOfCopy(snapshot, current);
    checkLimits(database, before.shards(), before.partitions().size());
    before.schema().fields().forEach(field -> field.files().forEach(files::requireForRestore));
    List<String> partitions = before.partitions().stream().map(PartitionMeta::name).toList();
    return reserve(
        new Draft(
            database,
            files.bindResources(before.schema().withName(name)),
            before.shards(),
            partitions,
            new Source(snapshot, exported, before.policies())),
        before.options());
  }

  private record Source(SnapshotMeta snapshot, boolean exported, List<RowPolicy> policies) {}

  /// A collection before its ids are allocated. `source` is null unless it is being restored.
  private record Draft(
      DatabaseMeta database,
      CollectionSchema schema,
      int shards,
      List<String> partitions,
      @Nullable Source source) {

    List<RowPolicy> policies() {
      return source == null ? List.of() : source.policies();
    }

    /// Counts the ids for the collection, its partitions, and a restore's job and indexes.
    int idCount() {
      return 1 + partitions.size() + (source == null ? 0 : 1 + source.snapshot().indexes().size());
    }
  }

  private static List<String> partitionNames(boolean hasPartitionKey, int count) {
    List<String> names = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      names.add(
          hasPartitionKey ? PartitionMeta.DEFAULT_NAME + "_" + i : PartitionMeta.DEFAULT_NAME);
    }
    return names;
  }

  /// Returns the options to store. As when a collection is altered, a consistency level may arrive
  /// as a property.
  private static CollectionMeta.Options optionsOf(
      CreateCollection request, DatabaseMeta database, Map<String, String> defaults) {
    Map<String, String> properties = new TreeMap<>(request.options().properties());
    // Clients copy it from the description of another collection.
    properties.remove(PropertyKeys.MAX_FIELD_ID);
    String level = properties.remove(DdlPropertyRules.CONSISTENCY);
    String dynamic = properties.get(DdlPropertyRules.DYNAMIC_FIELD);
    if (dynamic != null && Booleans.isTrue(dynamic) != request.schema().dynamicFieldEnabled()) {
      throw DbException.invalid(
          DdlPropertyRules.DYNAMIC_FIELD
              + " contradicts the schema; set enable_dynamic_field instead");
    }
    properties.computeIfAbsent(WritePolicy.ON_CONFLICT, defaults::get);
    properties.computeIfAbsent(WritePolicy.REQUEST_IDS, defaults::get);
    properties.putIfAbsent(
        PropertyKeys.TIMEZONE, database.properties().getOrDefault(PropertyKeys.TIMEZONE, "UTC"));
    return new CollectionMeta.Options(
        level == null
            ? request.options().consistency()
            : DdlPropertyRules.parseConsistencyLevel(level),
        properties);
  }

  private static boolean hasSameDefinition(
      CollectionMeta existing, Draft draft, CollectionMeta.Options options) {
    TreeSet<String> partitions = new TreeSet<>();
    existing.partitions().forEach(partition -> partitions.add(partition.name()));
    CollectionSchema schema = existing.schema();
    return existing.shards() == draft.shards()
        && existing.options().equals(options)
        && partitions.equals(new TreeSet<>(draft.partitions()))
        && schema.description().equals(draft.schema().description())
        && schema.dynamicFieldEnabled() == draft.schema().dynamicFieldEnabled()
        && schema.fields().equals(draft.schema().fields());
  }

  private void checkLimits(DatabaseMeta database, int shards, int partitions) {
    CoordConfig.Limits limits = config.limits();
    int channels = config.channels().count();
    if (shards > channels) {
      throw DbException.invalid(
          "shard num (" + shards + ") exceeds max configuration (" + channels + ")");
    }
    if (partitions > limits.maxPartitions()) {
      throw DbException.invalid(
          "partition number ("
              + partitions
              + ") exceeds max configuration ("
              + limits.maxPartitions()
              + ")");
    }
    int perDatabase = maxCollectionsOf(database, limits.maxCollectionsPerDatabase());
    int held = catalog.collectionCountOf(database) + reservedCollections;
    if (held >= perDatabase) {
      throw tooManyCollections(database, perDatabase);
    }
    if (catalog.collectionCount() + reservedCollections
        >= Shares.limitFor(limits.maxCollections(), held)) {
      throw tooManyCollections(database, limits.maxCollections());
    }
    checkCapacity(catalog, config, database.id(), reservedCapacity + (long) shards * partitions);
  }

  private static int maxCollectionsOf(DatabaseMeta database, int defaultLimit) {
    String value = database.properties().get(PropertyKeys.MAX_COLLECTIONS);
    if (value == null) {
      return defaultLimit;
    }
    try {
      return Integer.parseInt(value);
    } catch (NumberFormatException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.SERVICE_INTERNAL,
              "parse value of property fail, key:"
                  + PropertyKeys.MAX_COLLECTIONS
                  + ", value:"
                  + value)
          .causedBy(e);
    }
  }

  private static DbException tooManyCollections(DatabaseMeta database, int limit) {
    return DbException.withFields(
        ErrorCode.COLLECTION_NUM_LIMIT, "dbName", database.name(), "limit", limit);
  }

  /// Throws GENERAL_CAPACITY_EXCEEDED if `added` more shard-partition pairs would exceed the limit,
  /// which has a [reserve][Shares] for small databases.
  static void checkCapacity(Catalog catalog, CoordConfig config, DatabaseId database, long added) {
    long total = catalog.shardPartitionCount() + added;
    int limit = config.limits().maxCapacity();
    if (total > Shares.limitFor(limit, catalog.shardPartitionsIn(database) + added)) {
      throw DbException.withFields(
              ErrorCode.GENERAL_CAPACITY_EXCEEDED,
              "newGeneralSize",
              total,
              "generalCapacity",
              limit)
          .inContext(
              "failed checking constraint: sum_collections(parition*shard) exceeding the max"
                  + " general capacity:");
    }
  }

  /// Plans the creation, reserving PChannels and a share of the limits until its broadcast ends.
  private DdlPlan reserve(Draft draft, CollectionMeta.Options options) {
    DdlPropertyRules.checkSupported(options.properties(), version.current());
    RowSecurity.check(options.properties(), draft.policies(), version.current());
    List<PChannel> pchannels = placer.reserve(draft.shards());
    long capacity = (long) draft.shards() * draft.partitions().size();
    reservedCollections++;
    reservedCapacity += capacity;
    Runnable releaseReservation =
        () -> {
          placer.release(pchannels);
          reservedCollections--;
          reservedCapacity -= capacity;
        };
    return new DdlPlan.Change(
        draft.idCount(), first -> build(draft, options, pchannels, first), releaseReservation);
  }

  /// Builds the message, assigning consecutive ids in the order of [Draft#idCount].
  private Message.CreateCollection build(
      Draft draft, CollectionMeta.Options options, List<PChannel> pchannels, long firstId) {
    CollectionId id = new CollectionId(firstId);
    List<VChannel> vchannels = new ArrayList<>(pchannels.size());
    for (int shard = 0; shard < pchannels.size(); shard++) {
      vchannels.add(VChannel.of(pchannels.get(shard), id, shard));
    }
    List<PartitionMeta> partitions = new ArrayList<>(draft.partitions().size());
    for (String name : draft.partitions()) {
      PartitionId partition = new PartitionId(firstId + 1 + partitions.size());
      partitions.add(new PartitionMeta(partition, name, HybridTs.ZERO));
    }
    DatabaseMeta database = draft.database();
    CollectionMeta meta =
        new CollectionMeta(
            new CollectionMeta.Owner(database.id(), database.name(), id),
            draft.schema(),
            vchannels,
            partitions,
            options,
            HybridTs.ZERO,
            HybridTs.ZERO,
            draft.policies());
    long next = firstId + 1 + partitions.size();
    Restore restore = draft.source() == null ? null : restore(draft.source(), id, next);
    return new Message.CreateCollection(meta, restore);
  }

  /// Describes a restore. Its job takes `firstId`, and its indexes take the following ids.
  private static Restore restore(Source source, CollectionId id, long firstId) {
    SnapshotMeta snapshot = source.snapshot();
    List<IndexMeta> indexes = new ArrayList<>();
    for (IndexMeta index : snapshot.indexes()) {
      indexes.add(
          new IndexMeta(
              new IndexId(firstId + 1 + indexes.size()),
              id,
              index.fieldId(),
              index.name(),
              index.userParams(),
              index.buildParams(),
              HybridTs.ZERO));
    }
    return new Restore(
        firstId,
        snapshot.collection().id(),
        snapshot.id(),
        snapshot.name(),
        indexes,
        source.exported() ? snapshot : null);
  }

  DdlPlan drop(DropCollection request) {
    String name = request.name();
    DatabaseMeta database = catalog.database(request.database());
    if (database == null) {
      return DdlPlan.NO_OP;
    }
    if (catalog.alias(database, name) != null) {
      throw DbException.invalid("cannot drop the collection via alias = " + name);
    }
    CollectionMeta meta = catalog.collectionByName(database, name);
    if (meta == null) {
      return DdlPlan.NO_OP;
    }
    List<String> aliases = catalog.aliasesOf(meta.id());
    if (!aliases.isEmpty()) {
      throw DbException.invalid(
          "unable to drop the collection ["
              + name
              + "] because it has associated aliases "
              + CatalogErrors.formatList(aliases)
              + ", please remove all aliases before dropping the collection");
    }
    return DdlPlan.change(retention.drop(meta));
  }

  /// Drops a collection under its current name, unless it has been dropped.
  DdlPlan drop(CollectionId id) {
    CollectionMeta meta = catalog.collection(id);
    return meta == null
        ? DdlPlan.NO_OP
        : drop(new DropCollection(meta.owner().databaseName(), meta.name()));
  }

  DdlPlan replace(DdlRequest.ReplaceCollection request, ImportCoord imports) {
    CollectionMeta old = requireByOwnName(request.database(), request.name());
    CollectionMeta successor = requireByOwnName(request.database(), request.successor());
    if (old.id().equals(successor.id())) {
      throw DbException.invalid("a collection cannot replace itself");
    }
    if (imports.lacksRestoredRows(successor.id())) {
      throw ImportStatus.restoreIsRunning(successor.qualifiedName());
    }
    if (!catalog.snapshots(old.id()).isEmpty()) {
      throw DbException.invalid(
          "collection "
              + old.name()
              + " has snapshots, which would be dropped with it; drop them first, or use another name");
    }
    // The users of the old collection get its rows, and nothing else that leads to or from them.
    if (!catalog.aliasesOf(successor.id()).isEmpty()
        || !catalog.snapshots(successor.id()).isEmpty()
        || imports.hasUndecidedJob(successor.id())) {
      throw DbException.invalid(
          "the successor %s has aliases, snapshots or uncommitted imports, which would pass to the users of %s; drop or finish them first"
              .formatted(successor.name(), old.name()));
    }
    if (RowSecurity.of(old).isEnabled()) {
      RowPolicyDdl.checkFields(old.policies(), successor.schema());
      if (!catalog.principals(successor.id()).isEmpty()) {
        throw DbException.invalid(
            "the successor %s takes over the row policies and tags of %s; delete its own tags first"
                .formatted(successor.name(), old.name()));
      }
    }
    return DdlPlan.change(retention.drop(old).withSuccessor(successor.id()));
  }

  private CollectionMeta requireByOwnName(String database, String name) {
    CollectionMeta meta = catalog.requireCollection(database, name);
    if (!meta.name().equals(name)) {
      throw DbException.invalid(name + " is an alias; name its collection " + meta.name());
    }
    return meta;
  }

  DdlPlan undrop(DdlRequest.UndropCollection request) {
    CollectionMeta meta = retention.require(request.id());
    DatabaseMeta database =
        catalog.requireDatabase(
            request.database().isEmpty() ? meta.owner().databaseName() : request.database());
    if (request.database().isEmpty() && !database.id().equals(meta.owner().databaseId())) {
      throw DbException.invalid(
          "database "
              + database.name()
              + " has been created again and may have other users; name the target database explicitly");
    }
    String name = request.name().isEmpty() ? meta.name() : request.name();
    if (catalog.resolve(database, name) != null) {
      throw DbException.invalid(
          "database "
              + database.name()
              + " has a collection or an alias named "
              + name
              + "; restore the dropped one under another name (--as)");
    }
    // Its shards and segments refer to these copies, so registering a file again would not help.
    if (!files.bindResources(meta.schema()).fields().equals(meta.schema().fields())) {
      throw DbException.invalid("a file resource of the dropped collection has been removed since");
    }
    checkLimits(database, meta.shards(), meta.partitions().size());
    CollectionMeta.Owner owner =
        new CollectionMeta.Owner(database.id(), database.name(), meta.id());
    return DdlPlan.change(new Message.UndropCollection(owner, name));
  }

  DdlPlan truncate(TruncateCollection request) {
    CollectionMeta meta = catalog.requireCollection(request.database(), request.name());
    return DdlPlan.change(new Message.TruncateCollection(meta.id()));
  }

  DdlPlan rename(RenameCollection request) {
    String targetName =
        request.newDatabase().isEmpty() ? request.database() : request.newDatabase();
    String newName = request.newName();
    if (newName.isEmpty()) {
      throw DbException.invalid("new collection name should not be empty");
    }
    if (request.database().equals(targetName) && request.name().equals(newName)) {
      throw DbException.invalid("collection name or database name should be different");
    }
    DatabaseMeta target = catalog.requireDatabase(targetName);
    DatabaseMeta source = catalog.requireDatabase(request.database());
    if (catalog.alias(source, request.name()) != null) {
      throw DbException.invalid(
          "unsupported use an alias to rename collection, alias:" + request.name());
    }
    if (catalog.alias(target, newName) != null) {
      throw CatalogErrors.aliasConflict(targetName, newName).asInput();
    }
    if (catalog.collectionByName(target, newName) != null) {
      throw DbException.invalid(
          "duplicated new collection name "
              + targetName
              + ":"
              + newName
              + " with other collection name or alias");
    }
    CollectionMeta meta = catalog.collectionByName(source, request.name());
    if (meta == null) {
      throw CatalogErrors.collectionNotFound(source.name(), request.name());
    }
    boolean changesDatabase = !source.id().equals(target.id());
    if (changesDatabase && !catalog.aliasesOf(meta.id()).isEmpty()) {
      throw DbException.invalid(
          "fail to rename db name, must drop all aliases of this collection before rename");
    }
    if (changesDatabase) {
      catalog.rbac().checkGrantsCanMove(meta);
      int limit = maxCollectionsOf(target, config.limits().maxCollectionsPerDatabase());
      if (catalog.collectionCountOf(target) >= limit) {
        throw tooManyCollections(target, limit);
      }
    }
    CollectionMeta.Owner owner = new CollectionMeta.Owner(target.id(), target.name(), meta.id());
    CollectionMeta after = meta.withSchema(meta.schema().withName(newName)).withOwner(owner);
    return DdlPlan.change(
        new Message.AlterCollection(after, meta.name(), /* schemaChanged= */ false));
  }
}
