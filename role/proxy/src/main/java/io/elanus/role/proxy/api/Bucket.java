package io.elanus.role.proxy.api;

import io.elanus.base.id.FieldId;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One bucket of a search aggregation: the hits that have equal values in the grouping fields of a
/// [BucketRequest]. Values are `Long`, `Float`, `Double`, `Boolean`, `String` or, for JSON,
/// `byte[]`.
///
/// @param key one value per grouping field
/// @param count the number of retrieved hits in the bucket, not of matching rows
/// @param metrics the metric values by alias; a metric whose value is null is omitted
/// @param hits the top hits; empty unless requested
/// @param subBuckets the buckets of the sub-aggregation; empty at the last level
public record Bucket(
    List<Value> key,
    long count,
    Map<String, Object> metrics,
    List<Hit> hits,
    List<Bucket> subBuckets) {

  /// The value of one field; null for a null value.
  public record Value(FieldId field, String name, @Nullable Object value) {}

  /// A top hit with its output fields. `key` is the primary key, a `Long` or a `String`.
  public record Hit(Object key, float score, List<Value> fields) {}
}
