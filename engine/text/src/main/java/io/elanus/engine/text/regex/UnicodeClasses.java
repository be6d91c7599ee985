package io.elanus.engine.text.regex;

import static java.util.Objects.requireNonNull;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.lang.Character.UnicodeScript;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/// Converts between the classes of RE2's syntax and sets of code points. The Unicode data is the
/// JDK's, because ICU is an optional part of an installation. Each returned set belongs to the
/// caller.
///
/// Thread-safe.
final class UnicodeClasses {
  static final String INVALID_RANGE = "invalid character class range";

  private static final int CODE_POINTS = Character.MAX_CODE_POINT + 1;

  /// Holds only valid names, of which there are 17.
  private static final Map<String, BitSet> ASCII_CLASSES = new ConcurrentHashMap<>();

  private UnicodeClasses() {}

  /// The members of each general category and script, which are collected on first use.
  private static final class Properties {
    /// The categories in the order of [Character#getType], which skips the number 17.
    static final List<String> CATEGORIES =
        List.of(
            "Cn Lu Ll Lt Lm Lo Mn Me Mc Nd Nl No Zs Zl Zp Cc Cf -- Co Cs Pd Ps Pe Pc Po Sm Sc Sk So Pi Pf"
                .split(" "));

    /// By the name of a category, or that of a script in upper case.
    static final Map<String, BitSet> MEMBERS = collect();

    private static Map<String, BitSet> collect() {
      Map<String, BitSet> members = new HashMap<>();
      for (int c = 0; c < CODE_POINTS; c++) {
        String category = CATEGORIES.get(Character.getType(c));
        members.computeIfAbsent(category, _ -> new BitSet()).set(c);
        // RE2 does not count the unassigned code points among the others, C.
        if (!category.equals("Cn")) {
          members.computeIfAbsent(category.substring(0, 1), _ -> new BitSet()).set(c);
          members.computeIfAbsent(UnicodeScript.of(c).name(), _ -> new BitSet()).set(c);
        }
      }
      return members;
    }
  }

  /// The groups of letters that differ only in case, which are collected on first use.
  private static final class Cases {
    /// The members of each group by their folded form. No plane after the second has such letters.
    static final Map<Integer, List<Integer>> GROUPS =
        IntStream.range(0, 0x20000)
            // Unicode's simple folding keeps the Turkish İ and ı apart from i.
            .filter(c -> c != 0x130 && c != 0x131)
            .filter(c -> Character.isLowerCase(c) || folded(c) != c)
            .boxed()
            .collect(Collectors.groupingBy(Cases::folded));

    static final BitSet LETTERS =
        GROUPS.values().stream()
            .flatMap(List::stream)
            .collect(BitSet::new, BitSet::set, BitSet::or);

    private static int folded(int character) {
      return Character.toLowerCase(Character.toUpperCase(character));
    }
  }

  /// Returns the code points from `low` to `high`, inclusive.
  static BitSet range(int low, int high) {
    BitSet set = new BitSet();
    set.set(low, high + 1);
    return set;
  }

  /// Replaces the members of `set` by all other code points, and returns it.
  static BitSet complement(BitSet set) {
    set.flip(0, CODE_POINTS);
    return set;
  }

  /// Adds the other cases of the members of `set`, and returns it.
  static BitSet addCases(BitSet set) {
    BitSet letters = copyOf(set);
    letters.and(Cases.LETTERS);
    letters.stream()
        .forEach(c -> requireNonNull(Cases.GROUPS.get(Cases.folded(c))).forEach(set::set));
    return set;
  }

  /// Returns the members of a Perl or POSIX class such as `\w` or `[:alpha:]`, which RE2 limits to
  /// ASCII. Throws [PatternSyntaxException] if it is unknown.
  static BitSet ascii(String name) {
    BitSet known =
        ASCII_CLASSES.computeIfAbsent(
            name,
            _ -> {
              Pattern members = Pattern.compile("[" + name + "]");
              return IntStream.range(0, 128)
                  .filter(c -> members.matches(Character.toString(c)))
                  .collect(BitSet::new, BitSet::set, BitSet::or);
            });
    return copyOf(known);
  }

  /// Returns the members of a general category, of a script or of `Any`. Throws
  /// [PatternSyntaxException] for another name.
  static BitSet property(String name) {
    if (name.equals("Any")) {
      return complement(new BitSet());
    }
    BitSet members =
        Properties.MEMBERS.getOrDefault(
            name, Properties.MEMBERS.get(name.toUpperCase(Locale.ROOT)));
    if (members == null) {
      throw new PatternSyntaxException(INVALID_RANGE, "\\p{" + name + "}");
    }
    return copyOf(members);
  }

  /// Unlike `clone`, this does not modify a set that threads share.
  private static BitSet copyOf(BitSet set) {
    BitSet copy = new BitSet();
    copy.or(set);
    return copy;
  }

  /// Returns an expression that matches exactly the members of `set`, whatever the flags around it.
  static String expressionOf(BitSet set) {
    StringBuilder text = new StringBuilder(set.isEmpty() ? "(?-i:[^\\x00-\\x{10ffff}" : "(?-i:[");
    int first = set.nextSetBit(0);
    while (first >= 0) {
      int end = set.nextClearBit(first);
      append(first, text);
      append(end - 1, text.append('-'));
      first = set.nextSetBit(end);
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
