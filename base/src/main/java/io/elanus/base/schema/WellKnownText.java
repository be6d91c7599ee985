package io.elanus.base.schema;

/// The text form of shapes.
///
/// Thread-safe: stateless.
public final class WellKnownText {
  private static final int MAX_DEPTH = 100;

  /// The parser's and the shape's objects for one point, and its binary form.
  private static final int POINT_BYTES = 256;

  /// The heap of a parsed shape per byte of its well-known binary form.
  public static final long BINARY_EXPANSION = 8;

  private WellKnownText() {}

  /// Estimates the heap that parsing `text` takes.
  public static long parsedBytes(String text) {
    return POINT_BYTES * text.chars().filter(c -> c == ',' || c == '(').count();
  }

  /// Throws [IllegalArgumentException] when a shape is nested so deep that those who read it, who
  /// call themselves for each level, might run out of stack.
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
