package io.elanus.role.query.reduce;

import io.elanus.base.column.PrimaryKeys;
import java.util.Arrays;

/// Fills the [PrimaryKeys] of a merge's result before it is published.
final class KeyArrays {
  private KeyArrays() {}

  static PrimaryKeys allocate(int size, boolean stringKeys) {
    return stringKeys ? PrimaryKeys.of(new String[size]) : PrimaryKeys.of(new long[size]);
  }

  /// Copies `from[i]` to `to[j]`. Both must have the same key type.
  static void copy(PrimaryKeys from, int i, PrimaryKeys to, int j) {
    switch (from) {
      case PrimaryKeys.Longs(long[] values) -> ((PrimaryKeys.Longs) to).values()[j] = values[i];
      case PrimaryKeys.Strings(String[] values) ->
          ((PrimaryKeys.Strings) to).values()[j] = values[i];
    }
  }

  static PrimaryKeys slice(PrimaryKeys keys, int from, int to) {
    return switch (keys) {
      case PrimaryKeys.Longs(long[] values) -> PrimaryKeys.of(Arrays.copyOfRange(values, from, to));
      case PrimaryKeys.Strings(String[] values) ->
          PrimaryKeys.of(Arrays.copyOfRange(values, from, to));
    };
  }
}
