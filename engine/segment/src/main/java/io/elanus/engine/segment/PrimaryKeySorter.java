package io.elanus.engine.segment;

import io.elanus.base.column.PrimaryKeys;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// Sorts batches of primary keys on the heap. Whole segments are sorted off-heap by `RowSorter`.
public final class PrimaryKeySorter {
  private PrimaryKeySorter() {}

  static boolean isSorted(long[] keys) {
    for (int i = 1; i < keys.length; i++) {
      if (keys[i - 1] > keys[i]) {
        return false;
      }
    }
    return true;
  }

  /// Sorts `keys` with a stable LSD radix sort and permutes `rows` alike. The sign bit of the
  /// highest byte is flipped so that negative keys come first. A byte that all keys share costs
  /// only a counting pass.
  static void radixSort(long[] keys, int[] rows) {
    long[] fromKeys = keys;
    int[] fromRows = rows;
    long[] toKeys = new long[keys.length];
    int[] toRows = new int[rows.length];
    int[] counts = new int[256];
    boolean inPlace = true;
    for (int shift = 0; shift < 64; shift += 8) {
      Arrays.fill(counts, 0);
      int flip = shift == 56 ? 0x80 : 0;
      for (long key : fromKeys) {
        counts[((int) (key >>> shift) & 0xFF) ^ flip]++;
      }
      if (keys.length > 0 && counts[((int) (fromKeys[0] >>> shift) & 0xFF) ^ flip] == keys.length) {
        continue;
      }
      int sum = 0;
      for (int i = 0; i < 256; i++) {
        int count = counts[i];
        counts[i] = sum;
        sum += count;
      }
      for (int i = 0; i < fromKeys.length; i++) {
        int position = counts[((int) (fromKeys[i] >>> shift) & 0xFF) ^ flip]++;
        toKeys[position] = fromKeys[i];
        toRows[position] = fromRows[i];
      }
      long[] k = fromKeys;
      fromKeys = toKeys;
      toKeys = k;
      int[] r = fromRows;
      fromRows = toRows;
      toRows = r;
      inPlace = !inPlace;
    }
    if (!inPlace) {
      System.arraycopy(fromKeys, 0, keys, 0, keys.length);
      System.arraycopy(fromRows, 0, rows, 0, rows.length);
    }
  }

  /// Stable bottom-up merge sort of row numbers by their keys' bytes.
  private static void mergeSort(byte[][] keys, int[] rows) {
    int[] from = rows;
    int[] to = new int[rows.length];
    boolean inPlace = true;
    for (int width = 1; width < rows.length; width *= 2) {
      for (int left = 0; left < rows.length; left += 2 * width) {
        int middle = Math.min(left + width, rows.length);
        int right = Math.min(left + 2 * width, rows.length);
        merge(keys, from, to, left, middle, right);
      }
      int[] swap = from;
      from = to;
      to = swap;
      inPlace = !inPlace;
    }
    if (!inPlace) {
      System.arraycopy(from, 0, rows, 0, rows.length);
    }
  }

  private static void merge(byte[][] keys, int[] from, int[] to, int left, int middle, int right) {
    int a = left;
    int b = middle;
    for (int position = left; position < right; position++) {
      boolean takeLeft =
          b >= right || (a < middle && Arrays.compareUnsigned(keys[from[a]], keys[from[b]]) <= 0);
      to[position] = takeLeft ? from[a++] : from[b++];
    }
  }

  /// Returns the indexes of `keys` in ascending key order. The sort is stable, and strings compare
  /// by their UTF-8 bytes.
  public static int[] sortedIndexes(PrimaryKeys keys) {
    int[] order = new int[keys.size()];
    for (int i = 0; i < order.length; i++) {
      order[i] = i;
    }
    switch (keys) {
      case PrimaryKeys.Longs(long[] values) -> {
        if (!isSorted(values)) {
          radixSort(values.clone(), order);
        }
      }
      case PrimaryKeys.Strings(String[] values) -> {
        byte[][] bytes = new byte[values.length][];
        for (int i = 0; i < bytes.length; i++) {
          bytes[i] = values[i].getBytes(StandardCharsets.UTF_8);
        }
        mergeSort(bytes, order);
      }
    }
    return order;
  }
}
