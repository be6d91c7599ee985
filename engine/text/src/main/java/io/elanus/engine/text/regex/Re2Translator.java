package io.elanus.engine.text.regex;

import static java.util.stream.Collectors.joining;

import com.google.re2j.PatternSyntaxException;
import io.elanus.engine.text.token.CharClasses;
import java.util.BitSet;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Prepares a regular expression for RE2/J, and makes up for two gaps of that library:
///
/// - It lacks the size limits of RE2: it unrolls nested repetitions without bound, and recurses
///   over nested groups and chains of optional parts. The translator computes an upper bound of the
///   compiled size.
/// - Its tables are those of Unicode 6.0, and it loops forever when it folds the case of some newer
///   letters, such as U+1C80. The translator spells out every class, and the cases of every letter
///   beyond ASCII.
///
/// Syntax errors outside of classes and escapes are left for RE2/J to report.
///
/// Not thread-safe.
final class Re2Translator {
  private static final int MAX_INSTRUCTIONS = 16_000;
  private static final int MAX_BYTES = 4 << 20;
  private static final int MAX_DEPTH = 100;

  /// An instruction that consumes no input counts several times, because the matcher recurses on
  /// it.
  private static final int BRANCH = 4;

  private static final int INSTRUCTION_BYTES = 128;
  private static final int UNICODE_CLASS_BYTES = 16 * 1024;

  private static final Pattern REPEAT = Pattern.compile("\\{(\\d{1,4})(?:(,)(\\d{1,4})?)?}");
  private static final Pattern FLAGS = Pattern.compile("\\(\\?([a-zA-Z-]*)([:)])");
  private static final Pattern POSIX_CLASS = Pattern.compile("\\[:(\\^?)([a-z]+):]");
  private static final Pattern PERL_CLASS = Pattern.compile("\\\\([dswDSW])");
  private static final Pattern UNICODE_CLASS =
      Pattern.compile("\\\\([pP])(?:\\{(\\^?)(\\w+)}|(\\w))");
  private static final Pattern HEX =
      Pattern.compile("\\\\x(?:\\{0*((?:10|\\p{XDigit})?\\p{XDigit}{1,4})}|(\\p{XDigit}{2}))");
  private static final Pattern OCTAL = Pattern.compile("\\\\(0[0-7]{0,2}|[1-7][0-7]{1,2})");

  /// An equivalent expression, and the estimated heap of its program and of one matcher.
  record Translation(String expression, long sizeBytes) {}

  private final String text;
  private final Matcher matcher;
  private final StringBuilder translated = new StringBuilder();

  /// The length of the part of `text` that `translated` stands for.
  private int copied;

  private int position;
  private int groups;
  private long sizeBytes;
  private boolean foldsCase;

  private Re2Translator(String text) {
    this.text = text;
    this.matcher = REPEAT.matcher(text);
  }

  /// Throws [PatternSyntaxException] if a class or an escape is malformed, or a limit is exceeded.
  static Translation translate(String text) {
    require(text.length() <= MAX_INSTRUCTIONS, MAX_INSTRUCTIONS + " characters");
    Re2Translator in = new Re2Translator(text);
    long instructions = in.sequence(0);
    // Each thread of the matcher has a slot for every group.
    in.charge((instructions + text.length()) * (INSTRUCTION_BYTES + 8L * in.groups));
    return new Translation(in.translated + text.substring(in.copied), in.sizeBytes);
  }

  private void charge(long bytes) {
    sizeBytes += bytes;
    require(sizeBytes <= MAX_BYTES, MAX_BYTES + " bytes when compiled");
  }

  /// Replaces the text from `start` to the current position.
  private void replace(int start, String replacement) {
    translated.append(text, copied, start).append(replacement);
    copied = position;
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
    int start = position;
    boolean outerFoldsCase = foldsCase;
    if (accept(FLAGS)) {
      String flags = matcher.group(1);
      int last = flags.lastIndexOf('i');
      foldsCase = last < 0 ? foldsCase : flags.lastIndexOf('-', last) < 0;
      // Flags without a body apply to the rest of the enclosing group.
      return matcher.group(2).equals(")") ? 0 : group(depth, outerFoldsCase);
    }
    if (accept("(")) {
      groups++;
      return group(depth, outerFoldsCase) + 2 * BRANCH;
    }
    BitSet members = accept("[") ? bracketed(start) : escapedClass();
    if (members != null) {
      replace(start, UnicodeClasses.expressionOf(members));
      return 1;
    }
    if (accept("\\Q")) {
      int end = text.indexOf("\\E", position);
      String quoted = text.substring(position, end < 0 ? text.length() : end);
      position = end < 0 ? text.length() : end + 2;
      if (foldsCase) {
        replace(
            start,
            quoted.codePoints().mapToObj(this::anyCaseOf).collect(joining("", "\\Q\\E", "")));
      }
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
    if (foldsCase && character >= 128) {
      replace(start, anyCaseOf(character));
    }
    return 1;
  }

  private long group(int depth, boolean outerFoldsCase) {
    long instructions = sequence(depth + 1);
    foldsCase = outerFoldsCase;
    return instructions;
  }

  private String anyCaseOf(int character) {
    return UnicodeClasses.expressionOf(fold(UnicodeClasses.range(character, character)));
  }

  /// Consumes the rest of the class that begins at `start`.
  private BitSet bracketed(int start) {
    boolean isNegated = accept("^");
    BitSet members = new BitSet();
    do { // A leading bracket is a literal.
      if (position == text.length()) {
        throw new PatternSyntaxException("missing closing ]", text.substring(start));
      }
      BitSet named =
          accept(POSIX_CLASS)
              ? named(
                  UnicodeClasses.ascii("[:" + matcher.group(2) + ":]"), !matcher.group(1).isEmpty())
              : escapedClass();
      members.or(named == null ? range() : named);
    } while (!accept("]"));
    return isNegated ? UnicodeClasses.complement(members) : members;
  }

  private BitSet range() {
    int start = position;
    int low = character();
    boolean isRange =
        position + 1 < text.length() && !text.startsWith("-]", position) && accept("-");
    int high = isRange ? character() : low;
    if (low > high) {
      throw new PatternSyntaxException(
          UnicodeClasses.INVALID_RANGE, text.substring(start, position));
    }
    return fold(UnicodeClasses.range(low, high));
  }

  /// Consumes a class such as `\d` or `\p{Greek}`, if there is one.
  private @Nullable BitSet escapedClass() {
    if (accept(PERL_CLASS)) {
      String name = matcher.group().toLowerCase(Locale.ROOT);
      return named(UnicodeClasses.ascii(name), !name.equals(matcher.group()));
    }
    if (!accept(UNICODE_CLASS)) {
      return null;
    }
    charge(UNICODE_CLASS_BYTES);
    return named(
        UnicodeClasses.property(matcher.group(matcher.group(3) == null ? 4 : 3)),
        matcher.group(1).equals("P") != "^".equals(matcher.group(2)));
  }

  /// As in RE2, a negated class also excludes the other cases of its members.
  private BitSet named(BitSet members, boolean isNegated) {
    return isNegated ? UnicodeClasses.complement(fold(members)) : fold(members);
  }

  /// Adds the other cases of the members if the flags ask for it.
  private BitSet fold(BitSet members) {
    if (!foldsCase) {
      return members;
    }
    // Two ints for each character that may be added. This also bounds the time.
    charge(Math.min(8L * members.cardinality(), UNICODE_CLASS_BYTES));
    return UnicodeClasses.addCases(members);
  }

  /// Consumes a possibly escaped character.
  private int character() {
    if (accept(HEX)) {
      return Integer.parseInt(matcher.group(matcher.group(1) == null ? 2 : 1), 16);
    }
    if (accept(OCTAL)) {
      return Integer.parseInt(matcher.group(1), 8);
    }
    boolean isEscaped = position + 1 < text.length() && accept("\\");
    int character = text.codePointAt(position);
    position += Character.charCount(character);
    if (!isEscaped || !CharClasses.isAsciiAlphanumeric(character)) {
      return character;
    }
    int control = "afnrtv".indexOf(character);
    if (control < 0) {
      throw new PatternSyntaxException("invalid escape sequence", "\\" + (char) character);
    }
    return "\007\f\n\r\t\013".charAt(control);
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
