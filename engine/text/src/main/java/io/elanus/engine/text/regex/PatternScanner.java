package io.elanus.engine.text.regex;

import com.google.re2j.PatternSyntaxException;
import io.elanus.engine.text.regex.Program.CharSet;
import io.elanus.engine.text.token.CharClasses;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Reads the tokens, characters and classes of an expression for the [ProgramCompiler]. As in Rust,
/// `\w`, `\d`, `\s` and `\b` cover all of Unicode, whose data comes from the JDK.
///
/// Not thread-safe.
final class PatternScanner {
  /// Bounds the recursion of both compilation and matching.
  private static final int MAX_DEPTH = 64;

  /// The steps that a lookup of a Unicode property counts as.
  private static final int PROPERTY_COST = 8;

  private static final Pattern HEX =
      Pattern.compile(
          "\\\\(?:[xuU]\\{(\\p{XDigit}{1,6})}|x(\\p{XDigit}{2})|u(\\p{XDigit}{4})|U00(\\p{XDigit}{6}))");
  private static final Pattern PROPERTY = Pattern.compile("\\\\([pP])(?:\\{([\\w =]++)}|(\\w))");
  private static final Pattern PERL_CLASS = Pattern.compile("\\\\([dDsSwWhH])");
  private static final Pattern POSIX_CLASS = Pattern.compile("\\[:(\\^?)([a-z]++):]");
  private static final Pattern SET_OPERATOR = Pattern.compile("&&|--|~~");
  private static final Pattern BOUNDARY = Pattern.compile("\\\\([bB<>])");
  private static final Pattern COMMENT = Pattern.compile("\\(\\?#[^)]*+\\)");
  private static final Pattern SPACING = Pattern.compile("[ \\t\\r\\n]++|#[^\\n]*+");

  /// Whether the expression has syntax to which RE2 gives another meaning instead of rejecting it.
  boolean differsFromRe2;

  /// Whether it has a class or boundary that RE2 restricts to ASCII.
  boolean differsBeyondAscii;

  /// The letters of the flags that are set.
  String flags = "";

  private final String text;
  private final Matcher matcher;
  private int position;
  private int depth;

  PatternScanner(String text) {
    this.text = text;
    this.matcher = HEX.matcher(text);
  }

  static PatternSyntaxException error(String message) {
    return new PatternSyntaxException(message);
  }

  static void require(boolean condition, String message) {
    if (!condition) {
      throw error(message);
    }
  }

  int length() {
    return text.length();
  }

  boolean isAtEnd() {
    return position == text.length();
  }

  boolean isAt(String token) {
    return text.startsWith(token, position);
  }

  boolean accept(String token) {
    boolean found = isAt(token);
    position += found ? token.length() : 0;
    return found;
  }

  boolean accept(Pattern token) {
    boolean found = matcher.usePattern(token).region(position, text.length()).lookingAt();
    position = found ? matcher.end() : position;
    return found;
  }

  /// Returns a group of the pattern that was just accepted, or an empty string.
  String group(int number) {
    return Objects.requireNonNullElse(matcher.group(number), "");
  }

  int next() {
    require(!isAtEnd(), "unexpected end of the expression");
    int character = text.codePointAt(position);
    position += Character.charCount(character);
    return character;
  }

  void enter() {
    require(
        ++depth <= MAX_DEPTH,
        "expression too large, expected at most " + MAX_DEPTH + " nested groups");
  }

  void leave(String closer) {
    require(accept(closer), "missing closing " + closer);
    depth--;
  }

  boolean hasFlag(char flag) {
    return flags.indexOf(flag) >= 0;
  }

  void changeFlags(String set, String cleared) {
    StringBuilder letters = new StringBuilder();
    (flags + set)
        .chars()
        .distinct()
        .filter(c -> cleared.indexOf(c) < 0)
        .forEach(letters::appendCodePoint);
    flags = letters.toString();
  }

  void skipComments() {
    boolean skipped = true;
    while (skipped) {
      skipped = accept(COMMENT) || (hasFlag('x') && accept(SPACING));
    }
  }

  Program.@Nullable Assertion wordBoundary() {
    if (!accept(BOUNDARY)) {
      return null;
    }
    differsBeyondAscii = true;
    differsFromRe2 |= "<>".contains(group(1));
    return switch (group(1)) {
      case "b" -> (before, after) -> isWord(before) != isWord(after);
      case "B" -> (before, after) -> isWord(before) == isWord(after);
      case "<" -> (before, after) -> !isWord(before) && isWord(after);
      default -> (before, after) -> isWord(before) && !isWord(after);
    };
  }

  private static boolean isWord(int c) {
    return c >= 0
        && switch (Character.getType(c)) {
          case Character.DECIMAL_DIGIT_NUMBER,
              Character.CONNECTOR_PUNCTUATION,
              Character.NON_SPACING_MARK,
              Character.COMBINING_SPACING_MARK,
              Character.ENCLOSING_MARK ->
              true;
          default -> Character.isAlphabetic(c) || c == 0x200c || c == 0x200d; // The joiners.
        };
  }

  /// Consumes a character, a dot or a class.
  CharSet characterSet() {
    if (accept(".")) {
      boolean matchesAll = hasFlag('s');
      return new CharSet(c -> matchesAll || c != '\n', 1);
    }
    if (accept("[")) {
      return bracketed();
    }
    CharSet named = escapedClass();
    if (named != null) {
      return named;
    }
    int character = character();
    return range(character, character);
  }

  /// Consumes the rest of a class, whose unions are combined from left to right.
  private CharSet bracketed() {
    enter();
    boolean negated = accept("^");
    CharSet set = union(/* isFirst= */ true);
    for (int operators = 0; accept(SET_OPERATOR); operators++) {
      // Each operator nests the predicates.
      require(operators < 8, "expression too large, expected at most 8 operators in a class");
      differsFromRe2 = true;
      String operator = matcher.group();
      IntPredicate left = set.members();
      CharSet operand = union(/* isFirst= */ false);
      IntPredicate right = operand.members();
      IntPredicate members =
          switch (operator) {
            case "&&" -> left.and(right);
            case "--" -> left.and(right.negate());
            default -> c -> left.test(c) != right.test(c);
          };
      set = new CharSet(members, set.cost() + operand.cost());
    }
    leave("]");
    return negate(set, negated);
  }

  private CharSet union(boolean isFirst) {
    List<CharSet> items = new ArrayList<>();
    // A leading bracket or hyphen is a literal.
    while ((isFirst && items.isEmpty()) || !(isAt("]") || isAt("&&") || isAt("--") || isAt("~~"))) {
      items.add(classItem());
    }
    List<Range> ranges = new ArrayList<>();
    items.removeIf(item -> item.members() instanceof Range range && ranges.add(range));
    if (!ranges.isEmpty()) {
      items.add(new CharSet(anyOf(ranges), 1));
    }
    IntPredicate[] tests = items.stream().map(CharSet::members).toArray(IntPredicate[]::new);
    return new CharSet(
        c -> {
          for (IntPredicate test : tests) {
            if (test.test(c)) {
              return true;
            }
          }
          return false;
        },
        Math.max(1, items.stream().mapToInt(CharSet::cost).sum()));
  }

  private record Range(int low, int high) implements IntPredicate {
    @Override
    public boolean test(int c) {
      return c >= low && c <= high;
    }
  }

  /// Returns a binary search, so that a list of thousands of characters costs one step.
  private static IntPredicate anyOf(List<Range> ranges) {
    NavigableMap<Integer, Integer> ends = new TreeMap<>();
    int end = -1;
    for (Range range : ranges.stream().sorted(Comparator.comparingInt(Range::low)).toList()) {
      end = Math.max(end, range.high);
      ends.put(range.low, end);
    }
    return c -> {
      Map.Entry<Integer, Integer> before = ends.floorEntry(c);
      return before != null && c <= before.getValue();
    };
  }

  private CharSet classItem() {
    if (accept(POSIX_CLASS)) {
      String name = group(2);
      String javaName =
          switch (name) {
            case "word" -> "\\w";
            case "ascii" -> "\\p{ASCII}";
            case "xdigit" -> "\\p{XDigit}";
            default -> "\\p{" + Character.toUpperCase(name.charAt(0)) + name.substring(1) + "}";
          };
      return negate(property(javaName, name), !group(1).isEmpty());
    }
    if (accept("[")) {
      differsFromRe2 = true;
      return bracketed();
    }
    CharSet named = escapedClass();
    if (named != null) {
      return named;
    }
    int low = character();
    int high = (!isAt("-]") && !isAt("--") && accept("-")) ? character() : low;
    require(low <= high, "invalid character class range");
    return range(low, high);
  }

  private @Nullable CharSet escapedClass() {
    if (accept(PROPERTY)) {
      String name = (group(2) + group(3)).replace(" ", "");
      String javaName =
          name.equals("Any") ? "(?s)." : "\\p{" + (name.contains("=") ? "" : "Is") + name + "}";
      return negate(property(javaName, name), group(1).equals("P"));
    }
    if (!accept(PERL_CLASS)) {
      return null;
    }
    differsBeyondAscii = true;
    char letter = group(1).charAt(0);
    IntPredicate members =
        switch (Character.toLowerCase(letter)) {
          case 'd' -> Character::isDigit;
          case 's' -> CharClasses::isWhitespace;
          case 'w' -> PatternScanner::isWord;
          default -> c -> c < 128 && Character.digit(c, 16) >= 0;
        };
    return negate(new CharSet(members, 1), Character.isUpperCase(letter));
  }

  /// Looks up a class by its `javaName`, which matches exactly one character.
  private CharSet property(String javaName, String name) {
    try {
      Predicate<String> members = Pattern.compile(javaName).asMatchPredicate();
      return withOtherCases(new CharSet(c -> members.test(Character.toString(c)), PROPERTY_COST));
    } catch (IllegalArgumentException e) {
      throw error("unknown character class " + name);
    }
  }

  private static CharSet negate(CharSet set, boolean negated) {
    return negated ? new CharSet(set.members().negate(), set.cost()) : set;
  }

  private CharSet range(int low, int high) {
    if (low == high && hasFlag('i')) {
      int folded = fold(low);
      return new CharSet(c -> fold(c) == folded, 1);
    }
    return withOtherCases(new CharSet(new Range(low, high), 1));
  }

  private CharSet withOtherCases(CharSet set) {
    IntPredicate exact = set.members();
    return hasFlag('i')
        ? new CharSet(
            c ->
                exact.test(c)
                    || exact.test(fold(c))
                    || (!isTurkic(c) && exact.test(Character.toUpperCase(fold(c)))),
            2 * set.cost())
        : set;
  }

  /// Returns the same code point for all cases of a letter.
  private static int fold(int c) {
    return isTurkic(c) ? c : Character.toLowerCase(Character.toUpperCase(c));
  }

  /// Unicode's simple case folding keeps the dotted and dotless i apart from the ASCII ones.
  private static boolean isTurkic(int c) {
    return c == 0x130 || c == 0x131;
  }

  /// Consumes a possibly escaped character.
  private int character() {
    if (accept(HEX)) {
      int character = Integer.parseInt(group(1) + group(2) + group(3) + group(4), 16);
      require(Character.isValidCodePoint(character), "invalid code point");
      return character;
    }
    if (!accept("\\")) {
      return next();
    }
    int character = next();
    int control = "abefnrtv".indexOf(character);
    if (control >= 0) {
      return "\007\b\033\f\n\r\t\013".charAt(control);
    }
    require(
        !CharClasses.isAsciiAlphanumeric(character),
        "unsupported escape sequence \\" + Character.toString(character));
    return character;
  }
}
