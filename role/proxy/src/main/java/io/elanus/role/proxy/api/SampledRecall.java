package io.elanus.role.proxy.api;

/// The recall that a proxy has measured on a sample of a collection's searches.
///
/// @param recall the moving average, from 0 to 1
/// @param queries the number of query vectors that have been measured
/// @param target the collection's recall target
/// @param effort the highest effort of a recent user, which is normally 1
/// @param shortfall the largest amount by which the recall of a recent user is known to be below
///   its target; 0 if there is none
public record SampledRecall(
    String database,
    String collection,
    long collectionId,
    double recall,
    long queries,
    double target,
    double effort,
    double shortfall) {}
