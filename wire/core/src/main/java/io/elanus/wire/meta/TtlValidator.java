package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import java.util.Map;

/// Validates the mutually exclusive time-to-live properties [PropertyKeys#TTL_SECONDS] and
/// [PropertyKeys#TTL_FIELD]. The error messages keep Milvus's wording.
public final class TtlValidator {
  /// 100 years.
  private static final long MAX_SECONDS = 3_155_760_000L;

  private TtlValidator() {}

  /// Validates a change of collection properties.
  ///
  /// @param before the current properties; empty for a new collection
  /// @param set the properties being set
  /// @throws DbException `PARAMETER_INVALID` if a value is invalid or both properties would be set
  public static void check(
      CollectionSchema schema, Map<String, String> before, Map<String, String> set) {
    String seconds = set.get(PropertyKeys.TTL_SECONDS);
    String name = set.get(PropertyKeys.TTL_FIELD);
    if (seconds != null) {
      checkSeconds(seconds);
    }
    if (name != null) {
      FieldSchema field = schema.field(name);
      if (field == null) {
        throw DbException.invalid("ttl field name " + name + " not found in schema");
      }
      if (!field.type().canHoldExpiry()) {
        throw DbException.invalid("ttl field must be timestamptz, field name = " + name);
      }
    }
    if (seconds != null && name != null) {
      throw DbException.invalid("collection TTL and ttl field cannot be set at the same time");
    }
    if (seconds != null && before.containsKey(PropertyKeys.TTL_FIELD)) {
      throw DbException.invalid("ttl field is already exists, cannot be set collection TTL");
    }
    if (name != null && before.containsKey(PropertyKeys.TTL_SECONDS)) {
      throw DbException.invalid("collection TTL is already set, cannot be set ttl field");
    }
  }

  private static void checkSeconds(String text) {
    long seconds;
    try {
      seconds = Long.parseLong(text);
    } catch (NumberFormatException e) {
      throw DbException.invalid("collection TTL is not a valid positive integer").causedBy(e);
    }
    if (seconds < -1 || seconds > MAX_SECONDS) {
      throw DbException.invalid(
          "collection TTL is out of range, expect [-1, " + MAX_SECONDS + "], got " + seconds);
    }
  }
}
