package io.elanus.role.coord.context;

import io.elanus.base.id.CollectionId;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;

/// Receives catalog changes after they are durable and visible in the [CatalogView], and before the
/// DDL responds.
///
/// Events are hints. They are repeated if the ack callback is retried and lost if the coordinator
/// crashes, so a listener must reconcile with the catalog when it starts.
///
/// Called on the broadcaster's event loop; must not block. An exception is logged and causes a
/// retry.
public interface CatalogListener {
  /// Called after a database is created or its properties change.
  default void databaseAltered(DatabaseMeta database) {}

  /// Called after a collection is created, including by a snapshot restore.
  default void collectionCreated(CollectionMeta collection) {}

  /// Called after a collection's name, schema or properties change.
  default void collectionAltered(CollectionMeta collection) {}

  /// Called after a collection is dropped, whether or not it is retained. Its indexes, snapshots
  /// and load configuration have no separate events.
  default void collectionDropped(CollectionMeta collection) {}

  /// Called after a retained collection is removed.
  default void collectionPurged(CollectionId id) {}

  /// Called after a retained collection has become visible again.
  default void collectionUndropped(CollectionId id) {}

  /// Called after a partition is dropped; `collection` no longer contains it.
  default void partitionDropped(CollectionMeta collection, PartitionMeta partition) {}

  /// Called after an index is defined on an existing collection.
  default void indexCreated(IndexMeta index) {}

  /// Called with the new definition after an index's properties change.
  default void indexAltered(IndexMeta index) {}

  /// Called after an index is dropped, explicitly or with its field.
  default void indexDropped(IndexMeta index) {}

  /// Called after a snapshot of the collection is dropped.
  default void snapshotDropped(CollectionId collectionId) {}

  /// Called after a load is requested or its partitions, fields or replicas change.
  default void loadChanged(LoadMeta load) {}

  /// Called after the collection is released.
  default void loadDropped(CollectionId collectionId) {}

  /// Called when the replication topology or the cluster's role in it has changed.
  default void replicationChanged() {}
}
