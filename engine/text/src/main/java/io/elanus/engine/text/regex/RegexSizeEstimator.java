package io.elanus.engine.text.regex;

import com.google.re2j.PatternSyntaxException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Computes an upper bound of a regular expression's compiled size from its source. RE2/J lacks the
/// size limits of RE2: it unrolls nested repetitions without bound, and recurses over nested groups
/// and chains of optional parts. Syntax errors are left for RE2/J to report.
///
/// Not thread-safe.
final class RegexSizeEstimator {
  private static final int MAX_INSTRUCTIONS = 16_000;
  private static final int MAX_BYTES = 4 << 20;
  private static final int MAX_DEPTH = 100;

  /// An instruction that consumes no input counts several times, because the matcher recurses on
  /// it.
  private static final int BRANCH = 4;

  private static final int INSTRUCTION_BYTES = 128;
  private static final int UNICODE_CLASS_BYTES = 16 * 1024;

  /// RE2/J 1.8 loops forever when it folds the case of these historic Cyrillic letters.
  private static final int FIRST_UNFOLDABLE = 0x1c80;

  private static final int LAST_UNFOLDABLE = 0x1c88;

  private static final int NO_CHARACTER = -1;
  private static final Pattern REPEAT = Pattern.compile("\\{(\\d{1,4})(?:(,)(\\d{1,4})?)?}");
  private static final Pattern FLAGS = Pattern.compile("\\(\\?([a-zA-Z-]*)([:)])");
  private static final Pattern POSIX_CLASS = Pattern.compile("\\[:\\^?[a-z]+:]");
  private static final Pattern HEX =
      Pattern.compile("\\\\x(?:\\{0*(\\p{XDigit}{1,6})}|(\\p{XDigit}{2}))");
  private static final Pattern UNICODE_CLASS = Pattern.compile("\\\\[pP](?:\\{\\^?\\w*}|\\w)");

  private final String text;
  private final Matcher matcher;
  private int position;
  private int groups;
  private long classBytes;
  private boolean foldsCase;

  private RegexSizeEstimator(String text) {
    this.text = text;
    this.matcher = REPEAT.matcher(text);
  }

  /// Returns the estimated bytes, or throws [PatternSyntaxException] if a limit is exceeded.
  static long estimateBytes(String text) {
    require(text.length() <= MAX_INSTRUCTIONS, MAX_INSTRUCTIONS + " characters");
    RegexSizeEstimator size = new RegexSizeEstimator(text);
    long instructions = size.sequence(0);
    // Each thread of the matcher has a slot for every group.
    long bytes =
        (instructions + text.length()) * (INSTRUCTION_BYTES + 8L * size.groups) + size.classBytes;
    require(bytes <= MAX_BYTES, MAX_BYTES + " bytes when compiled");
    return bytes;
  }

  /// Returns the instruction count up to the end of the current group.
  private long sequence(int depth) {
    require(depth <= MAX_DEPTH, MAX_DEPTH + " nested groups");
    // `operand` is the size of the last atom, to which a repetition applies, and `before` that of
    // everything preceding it.
    long before = 0;
    long operand = 0;
    while (position < text.length() && !accept(")")) {
      if (accept("*") || accept("+") || accept("?")) {
        operand += BRANCH;
      } else if (accept(REPEAT)) {
        operand = repeat(operand);
      } else {
        long next = atom(depth);
        if (next
            > 0) { // After flags or an empty quote, a repetition applies to the previous operand.
          before += operand;
          operand = next;
        }
      }
      require(before + operand <= MAX_INSTRUCTIONS, MAX_INSTRUCTIONS + " instructions");
    }
    return before + operand == 0 ? BRANCH : before + operand;
  }

  /// Returns the unrolled size of the `{min}`, `{min,}` or `{min,max}` that was just matched.
  private long repeat(long operand) {
    long min = Long.parseLong(matcher.group(1));
    long max =
        matcher.group(3) != null
            ? Long.parseLong(matcher.group(3))
            : matcher.group(2) != null ? min + 1 : min;
    // RE2/J treats a count with a leading zero as a literal, so its characters are counted too.
    return Math.max(1, max) * operand + Math.max(0, max - min) * BRANCH + matcher.group().length();
  }

  /// Consumes a group, class, anchor, `|` or character, and returns its instruction count.
  private long atom(int depth) {
    if (accept(FLAGS)) {
      foldsCase |= matcher.group(1).contains("i");
      return matcher.group(2).equals(")") ? 0 : sequence(depth + 1);
    }
    if (accept("(")) {
      groups++;
      return sequence(depth + 1) + 2 * BRANCH;
    }
    if (accept("[")) {
      characterClass();
      return 1;
    }
    if (accept("\\Q")) {
      int end = text.indexOf("\\E", position);
      String quoted = text.substring(position, end < 0 ? text.length() : end);
      quoted.codePoints().forEach(character -> range(character, character));
      position = end < 0 ? text.length() : end + 2;
      return quoted.length();
    }
    if (accept("|")
        || accept("^")
        || accept("$")
        || accept("\\b")
        || accept("\\B")
        || accept("\\A")
        || accept("\\z")) {
      return BRANCH;
    }
    int character = character();
    range(character, character);
    return 1;
  }

  private void characterClass() {
    accept("^");
    do { // A leading bracket is a literal.
      if (position < text.length() && !accept(POSIX_CLASS)) {
        int low = character();
        boolean isRange =
            low != NO_CHARACTER
                && position + 1 < text.length()
                && !text.startsWith("-]", position)
                && accept("-");
        range(low, isRange ? character() : low);
      }
    } while (position < text.length() && !accept("]"));
  }

  /// Consumes a possibly escaped character. Returns [#NO_CHARACTER] for a class such as `\d`.
  private int character() {
    if (accept(HEX)) {
      return Integer.parseInt(matcher.group(matcher.group(1) == null ? 2 : 1), 16);
    }
    if (accept(UNICODE_CLASS)) {
      classBytes += UNICODE_CLASS_BYTES;
      return NO_CHARACTER;
    }
    boolean escaped = position + 1 < text.length() && accept("\\");
    int character = text.codePointAt(position);
    position += Character.charCount(character);
    return escaped && "dDsSwW".indexOf(character) >= 0 ? NO_CHARACTER : character;
  }

  /// Accounts for case folding of the characters `low` to `high`, at two ints each.
  private void range(int low, int high) {
    if (!foldsCase) {
      return;
    }
    if (low <= LAST_UNFOLDABLE && high >= FIRST_UNFOLDABLE) {
      throw new PatternSyntaxException(
          "a case-insensitive expression cannot contain U+1C80 to U+1C88, even within a range");
    }
    classBytes += 8L * Math.clamp(high - low, 0, Character.MAX_VALUE); // Folded one by one.
  }

  private boolean accept(String token) {
    boolean found = text.startsWith(token, position);
    position += found ? token.length() : 0;
    return found;
  }

  private boolean accept(Pattern token) {
    boolean found = matcher.usePattern(token).region(position, text.length()).lookingAt();
    position = found ? matcher.end() : position;
    return found;
  }

  private static void require(boolean withinLimit, String limit) {
    if (!withinLimit) {
      throw new PatternSyntaxException("expression too large, expected at most " + limit);
    }
  }
}
