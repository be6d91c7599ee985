package io.elanus.common.ingest;

/// What JSON takes in memory as parsed values, estimated from its bytes before it is parsed: some
/// texts take fifty times their length (`{},{},…`). Braces within strings count too, so the
/// estimate of text about JSON is too high, never too low.
///
/// Thread-safe: stateless.
public final class JsonHeapEstimator {
  private static final int VALUE_BYTES = 24;
  private static final int MEMBER_BYTES = 40;
  private static final int ARRAY_BYTES = 96;
  private static final int OBJECT_BYTES = 152;

  private JsonHeapEstimator() {}

  /// The bytes that `json` from `offset` on adds to the values it belongs to. Whitespace is free.
  public static long estimateBytes(byte[] json, int offset, int length) {
    long bytes = 0;
    for (int i = offset; i < offset + length; i++) {
      bytes +=
          switch (json[i]) {
            case ' ', '\n', '\r', '\t' -> 0;
            case ',' -> VALUE_BYTES;
            case ':' -> MEMBER_BYTES;
            case '[' -> ARRAY_BYTES;
            case '{' -> OBJECT_BYTES;
            case '\\' -> isAsciiEscape(json, i, offset + length) ? OBJECT_BYTES : 1;
            default -> 1;
          };
    }
    return bytes;
  }

  /// A string that is parsed again may hide its braces and brackets in escapes.
  private static boolean isAsciiEscape(byte[] json, int offset, int end) {
    return offset + 4 < end
        && json[offset + 1] == 'u'
        && json[offset + 2] == '0'
        && json[offset + 3] == '0'
        && (json[offset + 4] == '5' || json[offset + 4] == '7');
  }
}
