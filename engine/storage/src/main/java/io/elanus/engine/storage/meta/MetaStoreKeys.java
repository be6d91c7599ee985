package io.elanus.engine.storage.meta;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import org.jspecify.annotations.Nullable;

/// Orders and validates metadata keys. Keys sort by their UTF-8 bytes, which differs from
/// [String#compareTo] for supplementary characters.
public final class MetaStoreKeys {
  /// Maximum key length in UTF-16 code units; a sanity limit that exposes faulty callers early.
  static final int MAX_CHARS = 4096;

  private MetaStoreKeys() {}

  /// Compares two keys in UTF-8 byte order without encoding them.
  public static int compare(String a, String b) {
    return PrimaryKeys.compareUtf8(a, b);
  }

  /// Returns the smallest key greater than all keys starting with `prefix`, or null if there is
  /// none.
  static @Nullable String prefixEnd(String prefix) {
    int end = prefix.length();
    while (end > 0) {
      int last = prefix.codePointBefore(end);
      int head = end - Character.charCount(last);
      if (last < Character.MAX_CODE_POINT) {
        // Increment the last code point, skipping the surrogates, which UTF-8 cannot encode.
        int next = last == Character.MIN_SURROGATE - 1 ? Character.MAX_SURROGATE + 1 : last + 1;
        return prefix.substring(0, head) + Character.toString(next);
      }
      end = head;
    }
    return null;
  }

  /// Returns `key`, or throws PARAMETER_INVALID if it is empty, too long or has an unpaired
  /// surrogate.
  public static String validate(String key) {
    if (key.isEmpty() || key.length() > MAX_CHARS) {
      throw DbException.invalid(
          "metadata key", "1 to " + MAX_CHARS + " characters", key.length() + " characters");
    }
    int length = key.length();
    for (int index = 0; index < length; index += Character.charCount(key.codePointAt(index))) {
      int codePoint = key.codePointAt(index);
      if (codePoint >= Character.MIN_SURROGATE && codePoint <= Character.MAX_SURROGATE) {
        throw DbException.invalid("metadata key", "valid UTF-16", "a lone surrogate at " + index);
      }
    }
    return key;
  }
}
