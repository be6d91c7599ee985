package io.elanus.role.proxy.api;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// What a search wants instead of its hits: them in buckets of equal fields, at most `size`, in
/// `order`, with `metrics` by their names and the best `hits` of each; and the hits of each bucket
/// in buckets of `subAggregation` again. `searchSize`, 0 for `size`, is how many buckets are looked
/// at. Unchecked.
///
/// Immutable.
public record BucketRequest(
    List<String> fields,
    long size,
    long searchSize,
    Map<String, Metric> metrics,
    List<Order> order,
    @Nullable Hits hits,
    @Nullable BucketRequest subAggregation) {

  /// `function` of `field`, which may be `_score` or, for counts, `*`.
  public record Metric(String function, String field) {}

  /// `asc` or `desc`, empty for the default.
  public record Order(String key, String direction, boolean nullsFirst) {}

  public record Hits(long size, List<Order> sort) {}
}
