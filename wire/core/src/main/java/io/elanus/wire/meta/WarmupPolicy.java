package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// The values of the `warmup` properties, which control when a loaded segment is read from disk.
public enum WarmupPolicy {
  /// Read before the segment serves requests.
  SYNC,
  /// Read in the background while the segment serves requests.
  ASYNC,
  /// Read lazily on first access.
  DISABLE;

  private static @Nullable WarmupPolicy find(String text) {
    for (WarmupPolicy warmup : values()) {
      if (text.equals(warmup.name().toLowerCase(Locale.ROOT))) {
        return warmup;
      }
    }
    return null;
  }

  /// Validates `text` like [#of], prefixing the error message with `context`.
  public static void check(String text, String context) {
    try {
      of(text);
    } catch (DbException e) {
      throw e.inContext(context);
    }
  }

  /// Parses a lower-case policy name.
  ///
  /// @throws DbException `PARAMETER_INVALID` if the name is unknown
  public static WarmupPolicy of(String text) {
    WarmupPolicy found = find(text);
    if (found == null) {
      throw DbException.invalid(
          "invalid warmup policy: " + text + ", must be 'disable', 'sync' or 'async'");
    }
    return found;
  }

  /// Parses a stored property leniently. Returns null if it is absent or invalid, as it can be in
  /// old catalogs.
  static @Nullable WarmupPolicy ofStored(@Nullable String text) {
    return text == null ? null : find(text);
  }
}
