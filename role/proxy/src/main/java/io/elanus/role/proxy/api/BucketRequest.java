package io.elanus.role.proxy.api;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One level of a search aggregation, which returns buckets of hits instead of a ranked list. The
/// values are as the client sent them and not yet validated.
///
/// @param fields the names of the grouping fields
/// @param size the maximum number of buckets to return; 0 means 1
/// @param searchSize the number of candidate buckets to retrieve; 0 to use `size`
/// @param metrics the metrics to compute per bucket, by alias
/// @param order the sort keys of the buckets: `_count`, `_key` or a metric alias
/// @param hits the top hits to return per bucket, or null for none
/// @param subAggregation the next level, or null
public record BucketRequest(
    List<String> fields,
    long size,
    long searchSize,
    Map<String, Metric> metrics,
    List<Order> order,
    @Nullable Hits hits,
    @Nullable BucketRequest subAggregation) {

  /// An aggregate function of a field. The field may also be `_score` or, for `count`, `*`.
  public record Metric(String function, String field) {}

  /// A sort key. `direction` is `asc`, `desc`, or empty for descending.
  public record Order(String key, String direction, boolean nullsFirst) {}

  /// The number of top hits per bucket and their sort keys; without sort keys, the best hits come
  /// first.
  public record Hits(long size, List<Order> sort) {}
}
