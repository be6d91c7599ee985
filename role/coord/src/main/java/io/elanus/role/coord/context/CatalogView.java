package io.elanus.role.coord.context;

import io.elanus.base.config.Booleans;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Read-only access to the in-memory catalog. Results are immutable, but the catalog may change
/// between two calls.
///
/// Thread-safe and non-blocking.
public interface CatalogView {
  /// Returns the collection, or null if it does not exist.
  @Nullable CollectionMeta collection(CollectionId id);

  /// Returns the database, or null if it does not exist.
  @Nullable DatabaseMeta database(String name);

  /// Returns all collections in id order.
  List<CollectionMeta> collections();

  /// Like [#collection], but also finds a dropped collection that is retained, whose data must be
  /// kept.
  default @Nullable CollectionMeta storedCollection(CollectionId id) {
    return collection(id);
  }

  /// Returns [#collections] and the retained ones.
  default List<CollectionMeta> storedCollections() {
    return collections();
  }

  /// Returns the collection's index definitions in id order; empty for an unknown collection.
  List<IndexMeta> indexes(CollectionId id);

  /// Returns [#indexes] and the implicit term index of each field with `enable_match`, which is
  /// built and loaded like the others but is invisible to clients.
  default List<IndexMeta> indexesToLoad(CollectionId id) {
    Predicate<FieldSchema> hasTerms =
        field ->
            field.type().isString()
                && Booleans.isTrue(field.typeParams().get(TypeParamKeys.ENABLE_MATCH));
    return collection(id) == null
        ? List.of()
        : Stream.concat(indexes(id).stream(), implicitIndexes(id, hasTerms)).toList();
  }

  /// Returns the implicit index of each JSON field, which holds its shredded documents. Nothing
  /// waits for it, because a segment without the file shreds in memory.
  default Stream<IndexMeta> shreddedIndexes(CollectionId id) {
    return implicitIndexes(id, field -> field.type() == DataType.JSON);
  }

  private Stream<IndexMeta> implicitIndexes(CollectionId id, Predicate<FieldSchema> hasIndex) {
    CollectionMeta collection = collection(id);
    List<FieldSchema> fields = collection == null ? List.of() : collection.schema().fields();
    return fields.stream()
        .filter(hasIndex)
        .map(field ->
            new IndexMeta(
                IndexId.implicit(field.id()),
                id,
                field.id(),
                field.name(),
                Map.of(),
                Map.of(),
                HybridTs.ZERO));
  }

  /// Returns [#shreddedIndexes], [#indexesToLoad] and their replacements, which no load waits for.
  default List<IndexMeta> indexesToBuild(CollectionId id) {
    return Stream.concat(shreddedIndexes(id), indexesToLoad(id).stream())
        .flatMap(index -> Stream.concat(Stream.of(index), index.successor().stream()))
        .toList();
  }

  /// Returns the collection's snapshots in id order; empty for an unknown collection.
  List<SnapshotMeta> snapshots(CollectionId id);

  /// Returns all analyzer file resources in name order.
  List<FileResourceMeta> fileResources();

  /// Returns the cluster's part in the replication topology.
  default ReplicationState replicationState() {
    return ReplicationState.NONE;
  }

  /// Returns the collection's load configuration, or null if it is released.
  @Nullable LoadMeta load(CollectionId id);

  /// Returns all load configurations in collection id order.
  List<LoadMeta> loads();

  /// Returns the position and time tick of the CreateCollection message on each VChannel, in shard
  /// order. A consumer without a checkpoint starts there. Empty for an unknown collection.
  List<ChannelCheckpoint> startPositions(CollectionId id);
}
