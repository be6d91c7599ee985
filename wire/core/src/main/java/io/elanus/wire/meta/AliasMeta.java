package io.elanus.wire.meta;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.time.HybridTs;

/// An alternative name of a collection.
///
/// @param databaseId the database of both the alias and the collection
/// @param alias unique among the database's aliases and collection names
/// @param collectionId the collection that the alias resolves to
/// @param createdTs the time tick of the broadcast that set the alias
public record AliasMeta(
    DatabaseId databaseId, String alias, CollectionId collectionId, HybridTs createdTs) {}
