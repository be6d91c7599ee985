package io.elanus.role.proxy.api;

import io.elanus.base.id.FieldId;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Hits that are equal in some fields, as a [BucketRequest] asked for them. Values are `Long`,
/// `Float`, `Double`, `Boolean`, `String` or, for JSON, `byte[]`; a metric without a value is
/// missing.
///
/// Immutable.
public record Bucket(
    List<Value> key,
    long count,
    Map<String, Object> metrics,
    List<Hit> hits,
    List<Bucket> subBuckets) {

  public record Value(FieldId field, String name, @Nullable Object value) {}

  /// `key` is the row's primary key, `Long` or `String`.
  public record Hit(Object key, float score, List<Value> fields) {}
}
