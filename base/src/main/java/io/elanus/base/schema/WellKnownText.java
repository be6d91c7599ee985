package io.elanus.base.schema;

/// Resource limits and memory estimates for parsing geometries in well-known text (WKT).
public final class WellKnownText {
  private static final int MAX_DEPTH = 100;

  /// The heap per point: the parser's objects, the geometry's objects and the binary encoding.
  private static final int POINT_BYTES = 256;

  /// The heap size of a parsed geometry per byte of well-known binary (WKB).
  public static final long BINARY_EXPANSION = 8;

  private WellKnownText() {}

  /// Estimates the heap needed to parse `text`, in bytes.
  public static long parsedBytes(String text) {
    // Every point follows a comma or an opening parenthesis.
    return POINT_BYTES * text.chars().filter(c -> c == ',' || c == '(').count();
  }

  /// Guards the recursive WKT and WKB parsers against stack overflow.
  ///
  /// @throws IllegalArgumentException if parentheses are nested more than 100 levels deep
  public static void checkDepth(String text) {
    int depth = 0;
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      depth += c == '(' ? 1 : c == ')' ? -1 : 0;
      if (depth > MAX_DEPTH) {
        throw new IllegalArgumentException("nested deeper than " + MAX_DEPTH + " levels");
      }
    }
  }
}
