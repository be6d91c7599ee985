package io.elanus.wire.meta;

import io.elanus.base.schema.PropertyKeys;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The mmap and warm-up preferences for one field or index.
///
/// @param isMapped true to memory-map the file, false to copy it into memory, null if unspecified
/// @param warmup the time at which the data is read from disk; null if unspecified
public record LoadMode(@Nullable Boolean isMapped, @Nullable WarmupPolicy warmup) {
  public static final LoadMode UNSPECIFIED = new LoadMode(null, null);

  /// Parses the properties of a field, struct or index.
  static LoadMode of(Map<String, String> properties) {
    return new LoadMode(
        PropertyKeys.mmap(properties), WarmupPolicy.ofStored(properties.get(PropertyKeys.WARMUP)));
  }

  /// Returns this mode with its unspecified values taken from `other`.
  public LoadMode or(LoadMode other) {
    return new LoadMode(
        isMapped == null ? other.isMapped : isMapped, warmup == null ? other.warmup : warmup);
  }
}
