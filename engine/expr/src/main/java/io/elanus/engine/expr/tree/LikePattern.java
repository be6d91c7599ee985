package io.elanus.engine.expr.tree;

import io.elanus.base.work.WorkScope;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A case-sensitive SQL LIKE pattern that matches whole UTF-8 values. `%` matches any sequence and
/// `_` one code point. `\%`, `\_` and `\\` stand for their second character, and any other
/// backslash for itself.
///
/// The pattern is split at `%` into pieces. The first and last pieces are anchored unless the
/// pattern starts or ends with `%`. The others are matched left to right at their first occurrence,
/// so the worst-case time is the value length times the length of the longest piece.
///
/// Immutable.
public final class LikePattern implements TextPattern {
  private static final int ANY_CODE_POINT = -1;

  /// Searching for a longer piece can be slow enough to require cancellation checks.
  private static final int SHORT_PIECE = 256;

  /// The heap size of a small array and its slot in a list.
  private static final int ARRAY_BYTES = 32;

  private final String text;

  /// The parts between `%` signs. Each element is an unsigned UTF-8 byte or [#ANY_CODE_POINT].
  private final int[][] pieces;

  /// Whether the pattern starts with `%`.
  private final boolean openStart;

  /// Whether the pattern ends with `%`.
  private final boolean openEnd;

  private final int minBytes;
  private final @Nullable String literalPrefix;

  private LikePattern(
      String text,
      int[][] pieces,
      boolean openStart,
      boolean openEnd,
      @Nullable String literalPrefix) {
    this.text = text;
    this.literalPrefix = literalPrefix;
    this.pieces = pieces;
    this.openStart = openStart;
    this.openEnd = openEnd;
    int min = 0;
    for (int[] piece : pieces) {
      min += piece.length;
    }
    this.minBytes = min;
  }

  /// Compiles a pattern. Every string is valid.
  public static LikePattern of(String text) {
    byte[] raw = text.getBytes(StandardCharsets.UTF_8);
    // The buffer and the pieces.
    WorkScope.reserve(2L * Integer.BYTES * raw.length);
    List<int[]> pieces = new ArrayList<>();
    int[] piece = new int[raw.length];
    int size = 0;
    boolean openStart = false;
    boolean endsWithPercent = false;
    for (int i = 0; i < raw.length; i++) {
      int b = raw[i] & 0xff;
      if (b == '%') {
        if (size > 0) {
          pieces.add(Arrays.copyOf(piece, size));
          size = 0;
        } else if (pieces.isEmpty()) {
          openStart = true;
        }
        endsWithPercent = true;
        continue;
      }
      endsWithPercent = false;
      if (b == '\\' && i + 1 < raw.length && "%_\\".indexOf(raw[i + 1]) >= 0) {
        piece[size++] = raw[++i];
      } else {
        piece[size++] = b == '_' ? ANY_CODE_POINT : b;
      }
    }
    if (size > 0) {
      pieces.add(Arrays.copyOf(piece, size));
    }
    return new LikePattern(text, pieces.toArray(int[][]::new), openStart, endsWithPercent, null);
  }

  /// Returns a pattern that matches values starting with `prefix`, in which wildcards are not
  /// interpreted.
  public static LikePattern startingWith(String prefix) {
    byte[] raw = prefix.getBytes(StandardCharsets.UTF_8);
    if (raw.length == 0) {
      return of("%");
    }
    int[] piece = new int[raw.length];
    for (int i = 0; i < raw.length; i++) {
      piece[i] = raw[i] & 0xff;
    }
    return new LikePattern(
        prefix + "%", new int[][] {piece}, /* openStart= */ false, /* openEnd= */ true, prefix);
  }

  /// Returns the non-empty prefix passed to [#startingWith], or null for other patterns.
  @Nullable String literalPrefix() {
    return literalPrefix;
  }

  /// Returns the UTF-8 prefix shared by all matches, which may be empty.
  public byte[] prefix() {
    return openStart || pieces.length == 0 ? new byte[0] : literal(pieces[0], 0);
  }

  /// Returns the maximal wildcard-free substrings as UTF-8. Every match contains all of them.
  public List<byte[]> literals() {
    List<byte[]> literals = new ArrayList<>();
    for (int[] piece : pieces) {
      for (int offset = 0; offset < piece.length; ) {
        byte[] literal = literal(piece, offset);
        if (literal.length > 0) {
          WorkScope.reserve(ARRAY_BYTES + literal.length);
          literals.add(literal);
        }
        offset += literal.length + 1;
      }
    }
    return literals;
  }

  /// Returns whether the pattern has the form `%literal%`.
  public boolean isSubstring() {
    return openStart && openEnd && pieces.length == 1 && literal(pieces[0], 0).length == minBytes;
  }

  /// Returns up to `maxBytes` of the longest literal that begins a part after a `%` and before
  /// another, for which [#matches] has to search. Empty if there is none.
  public byte[] searchedLiteral(int maxBytes) {
    byte[] longest = {};
    for (int i = openStart ? 0 : 1; i < pieces.length - (openEnd ? 0 : 1); i++) {
      byte[] literal = literal(pieces[i], 0);
      longest = literal.length > longest.length ? literal : longest;
    }
    return Arrays.copyOf(longest, Math.min(maxBytes, longest.length));
  }

  /// Returns the bytes of `piece` from `from` up to the next `_`.
  private static byte[] literal(int[] piece, int from) {
    int to = from;
    while (to < piece.length && piece[to] != ANY_CODE_POINT) {
      to++;
    }
    byte[] literal = new byte[to - from];
    for (int i = from; i < to; i++) {
      literal[i - from] = (byte) piece[i];
    }
    return literal;
  }

  @Override
  public String text() {
    return text;
  }

  @Override
  public boolean matches(byte[] value, int from, int to) {
    if (to - from < minBytes) {
      return false;
    }
    int offset = from;
    int next = 0;
    int last = pieces.length;
    if (!openStart) {
      if (pieces.length == 0) {
        return from == to;
      }
      offset = matchAt(pieces[0], value, from, to);
      if (offset < 0) {
        return false;
      }
      next = 1;
      if (pieces.length == 1) {
        return openEnd || offset == to;
      }
    }
    if (!openEnd) {
      last--;
    }
    for (; next < last; next++) {
      offset = find(pieces[next], value, offset, to);
      if (offset < 0) {
        return false;
      }
    }
    return openEnd || matchesEnd(pieces[last], value, offset, to);
  }

  /// Matches `piece` at `offset` and returns the end of the match, or -1.
  private static int matchAt(int[] piece, byte[] value, int offset, int to) {
    int i = offset;
    for (int expected : piece) {
      if (i >= to) {
        return -1;
      }
      if (expected == ANY_CODE_POINT) {
        i = Math.min(to, i + codePointBytes(value[i]));
      } else if ((value[i] & 0xff) == expected) {
        i++;
      } else {
        return -1;
      }
    }
    return i;
  }

  /// Returns the end of the first match of `piece` in `value[from, to)`, or -1.
  private static int find(int[] piece, byte[] value, int from, int to) {
    int first = piece[0];
    for (int i = from; i + piece.length <= to; i++) {
      if (first == ANY_CODE_POINT ? isContinuation(value[i]) : (value[i] & 0xff) != first) {
        continue;
      }
      if (piece.length > SHORT_PIECE) {
        WorkScope.checkCancelled();
      }
      int end = matchAt(piece, value, i, to);
      if (end >= 0) {
        return end;
      }
    }
    return -1;
  }

  private static boolean matchesEnd(int[] piece, byte[] value, int from, int to) {
    int i = to;
    for (int p = piece.length - 1; p >= 0; p--) {
      if (i <= from) {
        return false;
      }
      i--;
      if (piece[p] == ANY_CODE_POINT) {
        while (i > from && isContinuation(value[i])) {
          i--;
        }
      } else if ((value[i] & 0xff) != piece[p]) {
        return false;
      }
    }
    return true;
  }

  private static boolean isContinuation(byte b) {
    return (b & 0xc0) == 0x80;
  }

  /// Returns the length of the UTF-8 sequence that starts with `lead`.
  private static int codePointBytes(byte lead) {
    int b = lead & 0xff;
    return b < 0xc0 ? 1 : b < 0xe0 ? 2 : b < 0xf0 ? 3 : 4;
  }

  /// Returns a string that is equal for equal patterns.
  String canonical() {
    return (openStart ? "%" : "") + Arrays.deepToString(pieces) + (openEnd ? "%" : "");
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof LikePattern p
        && p.openStart == openStart
        && p.openEnd == openEnd
        && Arrays.deepEquals(p.pieces, pieces);
  }

  @Override
  public int hashCode() {
    return Arrays.deepHashCode(pieces);
  }

  @Override
  public String toString() {
    return text;
  }
}
