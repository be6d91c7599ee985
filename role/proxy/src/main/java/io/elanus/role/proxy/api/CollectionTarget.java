package io.elanus.role.proxy.api;

import io.elanus.wire.meta.CollectionMeta;
import java.util.List;

/// A collection and optionally some of its partitions, by name.
///
/// @param collection a collection name or alias
/// @param partitions partition names; empty for the whole collection
public record CollectionTarget(String database, String collection, List<String> partitions) {
  /// Selects a whole collection.
  public static CollectionTarget of(String database, String collection) {
    return new CollectionTarget(database, collection, List.of());
  }

  /// Selects a whole collection by its current name.
  public static CollectionTarget of(CollectionMeta meta) {
    return of(meta.owner().databaseName(), meta.name());
  }
}
