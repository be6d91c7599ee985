package io.elanus.engine.expr.json;

import java.util.stream.IntStream;

/// Identifies a path within [ShreddedJson]. As in filters, an array index is the same step as the
/// object key with its digits.
///
/// @param name `$`, and for each step its length as one character and its text; empty if that would
///   exceed 256 characters, in which case the path has no subcolumn
/// @param hash part of the stored format
record ShreddedPath(String name, int hash) {
  /// The number of leading array elements that are shredded.
  static final int MAX_ELEMENTS = 64;

  static final ShreddedPath ROOT = new ShreddedPath("$", 1);

  /// The pseudo path under which a block stores its overflow list.
  static final ShreddedPath OVERFLOW = new ShreddedPath("overflow", 0);

  /// Also bounds the depth of paths.
  private static final int MAX_NAME_CHARS = 256;

  private static final int ROW_BITS = Integer.numberOfTrailingZeros(ShreddedJson.MAX_BLOCK_ROWS);
  private static final String[] INDEXES =
      IntStream.rangeClosed(0, MAX_ELEMENTS).mapToObj(Integer::toString).toArray(String[]::new);

  /// Returns the step to an array element. [#MAX_ELEMENTS] stands for all that are not shredded.
  static String step(int index) {
    return INDEXES[index];
  }

  ShreddedPath child(String step) {
    boolean fits = !name.isEmpty() && name.length() + step.length() < MAX_NAME_CHARS;
    return new ShreddedPath(fits ? name + (char) step.length() + step : "", hashOfChild(step));
  }

  int hashOfChild(String step) {
    return (Integer.rotateLeft(hash, 13) + step.hashCode()) * 0x9e3779b1;
  }

  /// Returns the entry of an overflow list: the high bits of a path's hash, and a row of the block.
  static int overflowEntry(int hash, int row) {
    return hash >> ROW_BITS << ROW_BITS | row;
  }
}
