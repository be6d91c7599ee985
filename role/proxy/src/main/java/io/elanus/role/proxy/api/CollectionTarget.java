package io.elanus.role.proxy.api;

import java.util.List;

/// A collection and optionally some of its partitions, by name.
///
/// @param collection a collection name or alias
/// @param partitions partition names; empty for the whole collection
public record CollectionTarget(String database, String collection, List<String> partitions) {}
