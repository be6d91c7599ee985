package io.elanus.engine.text.regex;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import com.ibm.icu.text.UnicodeSet;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/// Converts between the classes of RE2's syntax and sets of characters, with the Unicode data of
/// ICU. Each returned set belongs to the caller.
///
/// Thread-safe.
final class UnicodeClasses {
  static final String INVALID_RANGE = "invalid character class range";

  /// Holds only valid names, of which there are 17.
  private static final Map<String, UnicodeSet> ASCII_CLASSES = new ConcurrentHashMap<>();

  private UnicodeClasses() {}

  /// Returns the members of a Perl or POSIX class such as `\w` or `[:alpha:]`, which RE2 limits to
  /// ASCII. Throws [PatternSyntaxException] if it is unknown.
  static UnicodeSet ascii(String name) {
    return new UnicodeSet(
        ASCII_CLASSES.computeIfAbsent(
            name,
            _ -> {
              Pattern members = Pattern.compile("[" + name + "]");
              UnicodeSet set = new UnicodeSet();
              IntStream.range(0, 128)
                  .filter(c -> members.matches(Character.toString(c)))
                  .forEach(set::add);
              return set.freeze();
            }));
  }

  /// Returns the members of a general category, of a script or of `Any`. Throws
  /// [PatternSyntaxException] for another name.
  static UnicodeSet property(String name) {
    try {
      return switch (name) {
        case "Any" -> new UnicodeSet().complement();
        // RE2 does not count the unassigned code points among the others.
        case "C" ->
            property("Cc").addAll(property("Cf")).addAll(property("Co")).addAll(property("Cs"));
        default -> {
          boolean isCategory = name.length() <= 2 && !name.equals("Yi");
          yield new UnicodeSet().applyPropertyAlias(isCategory ? "gc" : "sc", name);
        }
      };
    } catch (IllegalArgumentException e) {
      throw new PatternSyntaxException(INVALID_RANGE, "\\p{" + name + "}");
    }
  }

  /// Returns an expression that matches exactly the members of `set`, whatever the flags around it.
  static String expressionOf(UnicodeSet set) {
    StringBuilder text = new StringBuilder(set.isEmpty() ? "(?-i:[^\\x00-\\x{10ffff}" : "(?-i:[");
    for (UnicodeSet.EntryRange range : set.ranges()) {
      append(range.codepoint, text);
      append(range.codepointEnd, text.append('-'));
    }
    return text.append("])").toString();
  }

  private static void append(int character, StringBuilder text) {
    if (character < 128 || Character.getType(character) == Character.SURROGATE) {
      text.append("\\x{").append(Integer.toHexString(character)).append('}');
    } else {
      text.appendCodePoint(character);
    }
  }
}
