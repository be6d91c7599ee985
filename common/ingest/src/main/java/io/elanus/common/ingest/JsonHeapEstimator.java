package io.elanus.common.ingest;

/// Estimates the heap size of a JSON tree before it is parsed. Input such as `{},{},...` expands
/// fifty-fold. Structural characters inside strings are counted too, so the estimate errs on the
/// high side.
public final class JsonHeapEstimator {
  private static final int VALUE_BYTES = 24;
  private static final int MEMBER_BYTES = 8;
  private static final int ARRAY_BYTES = 96;
  private static final int OBJECT_BYTES = 152;

  /// Half of the headers of a string and its array. For a name, which the parser usually shares
  /// between objects, this covers the map entry instead.
  private static final int QUOTE_BYTES = 20;

  private JsonHeapEstimator() {}

  /// Returns the estimate for `json[offset, offset + length)`, which may be one chunk of a
  /// document. Whitespace is not counted.
  public static long estimateBytes(byte[] json, int offset, int length) {
    long bytes = 0;
    for (int i = offset; i < offset + length; i++) {
      bytes +=
          switch (json[i]) {
            case ' ', '\n', '\r', '\t' -> 0;
            case ',' -> VALUE_BYTES;
            case ':' -> MEMBER_BYTES;
            case '"' -> QUOTE_BYTES;
            case '[' -> ARRAY_BYTES;
            case '{' -> OBJECT_BYTES;
            case '\\' -> isBracketEscape(json, i, offset + length) ? OBJECT_BYTES : 1;
            default -> 1;
          };
    }
    return bytes;
  }

  /// Returns whether a Unicode escape for U+005x or U+007x, which include `[` and `{`, starts at
  /// `offset`. They count because the content of a string may itself be parsed as JSON.
  private static boolean isBracketEscape(byte[] json, int offset, int end) {
    return offset + 4 < end
        && json[offset + 1] == 'u'
        && json[offset + 2] == '0'
        && json[offset + 3] == '0'
        && (json[offset + 4] == '5' || json[offset + 4] == '7');
  }
}
