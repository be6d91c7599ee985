package io.elanus.engine.expr.parse;

import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The tokens of a filter, stored as parallel arrays of types and source offsets. The last token is
/// [TokenKind#END].
///
/// Not thread-safe.
final class TokenBuffer {
  private final String source;
  private @Nullable TokenKind[] kinds = new TokenKind[32];
  private int[] starts = new int[32];
  private int[] ends = new int[32];
  private int size;

  TokenBuffer(String source) {
    this.source = source;
  }

  void add(TokenKind kind, int start, int end) {
    if (size == kinds.length) {
      kinds = Arrays.copyOf(kinds, size * 2);
      starts = Arrays.copyOf(starts, size * 2);
      ends = Arrays.copyOf(ends, size * 2);
    }
    kinds[size] = kind;
    starts[size] = start;
    ends[size] = end;
    size++;
  }

  /// Returns the type of the token at `index`, or `END` beyond the last token.
  TokenKind kind(int index) {
    return Objects.requireNonNull(kinds[Math.min(index, size - 1)]);
  }

  String source() {
    return source;
  }

  String text(int index) {
    int clamped = Math.min(index, size - 1);
    return kinds[clamped] == TokenKind.END
        ? "<EOF>"
        : source.substring(starts[clamped], ends[clamped]);
  }

  /// Concatenates the tokens `[from, to)` without whitespace.
  String text(int from, int to) {
    StringBuilder out = new StringBuilder();
    for (int i = from; i < Math.min(to, size - 1); i++) {
      out.append(source, starts[i], ends[i]);
    }
    return out.toString();
  }

  /// Returns a syntax error at the token `index`.
  ParseFailure failure(int index, String message) {
    return failureAt(source, starts[Math.min(index, size - 1)], message);
  }

  /// Returns a syntax error of the form `line L:C message`. Lines start at 1 and columns at 0.
  static ParseFailure failureAt(String source, int offset, String message) {
    int line = 1;
    int lineStart = 0;
    for (int i = 0; i < offset; i++) {
      if (source.charAt(i) == '\n') {
        line++;
        lineStart = i + 1;
      }
    }
    int column = source.codePointCount(lineStart, offset);
    return ParseFailure.planError("line " + line + ":" + column + " " + message);
  }
}
