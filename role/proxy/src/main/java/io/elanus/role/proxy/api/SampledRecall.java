package io.elanus.role.proxy.api;

/// The recall that a proxy has measured on a sample of a collection's searches.
///
/// @param recall the moving average, from 0 to 1
/// @param queries the number of query vectors that have been measured
public record SampledRecall(
    String database, String collection, long collectionId, double recall, long queries) {}
