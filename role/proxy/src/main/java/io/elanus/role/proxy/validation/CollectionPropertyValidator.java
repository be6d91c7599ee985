package io.elanus.role.proxy.validation;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.wire.meta.WarmupPolicy;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/// Validates the values of known collection properties. Unknown keys are stored and returned
/// unchanged.
public final class CollectionPropertyValidator {
  private static final Set<String> WARMUP_KEYS =
      new TreeSet<>(
          Set.of(
              PropertyKeys.WARMUP_SCALAR_FIELD,
              PropertyKeys.WARMUP_SCALAR_INDEX,
              PropertyKeys.WARMUP_VECTOR_FIELD,
              PropertyKeys.WARMUP_VECTOR_INDEX));

  private CollectionPropertyValidator() {}

  /// Throws PARAMETER_INVALID for the first invalid value.
  public static void check(Map<String, String> properties) {
    String mode = properties.get(PropertyKeys.QUERY_MODE);
    if (mode != null && !mode.equals(PropertyKeys.QUERY_MODE_LARGE_TOPK)) {
      throw DbException.invalid("invalid query_mode: " + mode);
    }
    String isolation = properties.get(PropertyKeys.PARTITION_KEY_ISOLATION);
    if (isolation != null && Booleans.parse(isolation) == null) {
      throw DbException.invalid("failed to parse partition key isolation property: " + isolation);
    }
    PropertyKeys.checkTimezone(properties);
    properties.forEach(CollectionPropertyValidator::checkWarmup);
  }

  /// Checks a warm-up policy. The bare key `warmup` is valid only on a field.
  private static void checkWarmup(String key, String value) {
    if (key.equals(PropertyKeys.WARMUP)) {
      throw DbException.invalid(
          "warmup key 'warmup' is only allowed at field level, use"
              + " warmup.scalarField/warmup.scalarIndex/warmup.vectorField/warmup.vectorIndex at"
              + " collection level");
    }
    if (WARMUP_KEYS.contains(key)) {
      WarmupPolicy.check(value, "invalid warmup value for key " + key);
    }
  }
}
