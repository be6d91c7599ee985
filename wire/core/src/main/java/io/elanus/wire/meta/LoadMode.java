package io.elanus.wire.meta;

import io.elanus.base.schema.PropertyKeys;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// How properties want loaded data: mapped from the disk or held in memory, and read when. Null for
/// what they don't say.
///
/// Immutable.
public record LoadMode(@Nullable Boolean isMapped, @Nullable WarmupPolicy warmup) {
  public static final LoadMode UNSPECIFIED = new LoadMode(null, null);

  /// What the properties of a field, a struct or an index say.
  static LoadMode of(Map<String, String> properties) {
    return new LoadMode(
        PropertyKeys.mmap(properties), WarmupPolicy.ofStored(properties.get(PropertyKeys.WARMUP)));
  }

  /// This, and what `other` says of the rest.
  public LoadMode or(LoadMode other) {
    return new LoadMode(
        isMapped == null ? other.isMapped : isMapped, warmup == null ? other.warmup : warmup);
  }
}
