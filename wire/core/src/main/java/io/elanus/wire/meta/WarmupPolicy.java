package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// When a loaded segment's data is read from the disk: the values of `warmup` properties.
///
/// Immutable.
public enum WarmupPolicy {
  /// Before the segment is served.
  SYNC,
  /// In the background, while it is served.
  ASYNC,
  /// By the first read that needs it.
  DISABLE;

  private static @Nullable WarmupPolicy find(String text) {
    for (WarmupPolicy warmup : values()) {
      if (text.equals(warmup.name().toLowerCase(Locale.ROOT))) {
        return warmup;
      }
    }
    return null;
  }

  /// Error 1100, which begins with `context`, for a text that is none of the values.
  public static void check(String text, String context) {
    try {
      of(text);
    } catch (DbException e) {
      throw e.inContext(context);
    }
  }

  /// Error 1100 for a text that is none of the values.
  public static WarmupPolicy of(String text) {
    WarmupPolicy found = find(text);
    if (found == null) {
      throw DbException.invalid(
          "invalid warmup policy: " + text + ", must be 'disable', 'sync' or 'async'");
    }
    return found;
  }

  /// What a stored property says: null for none, and for values of old catalogs that meant nothing.
  static @Nullable WarmupPolicy ofStored(@Nullable String text) {
    return text == null ? null : find(text);
  }
}
