package io.elanus.engine.text.regex;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests the limits on client-supplied regular expressions.
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RegexTest {
  @Test
  void rejectsExpressionsThatWouldExhaustHeapOrStack() {
    for (String expression :
        List.of(
            "((a{1000}){1000}){1000}",
            "a{1000}(?i){1000}",
            "a{1000}\\Q\\E{1000}",
            "([])]a{1000}){1000}",
            "([[:alpha:])]a{1000}){1000}",
            "a{1000}".repeat(100),
            "(?:a?){1000}".repeat(10),
            "(".repeat(5000) + ")".repeat(5000),
            "\\pL".repeat(4000),
            "(a)".repeat(1500))) {
      assertThatThrownBy(() -> Regex.compile(expression, /* flags= */ 0))
          .hasMessageContaining("too large");
    }
  }

  @Test
  void knowsCurrentUnicode() {
    assertFinds("\\p{Sc}", "€₺₽₿", "e1😀");
    assertFinds("\\p{So}", "👍😀🙂🤔🫠", "€a");
    assertFinds("[^\\P{So}\\d]", "🤔", "1a");
    assertFinds("\\p{^L}", "1🤔", "a𞤀鿐");
    assertFinds("\\p{Adlam}|\\p{Han}|\\p{Yi}", "𞤀鿐ꀀ", "a");
    assertFinds("\\pC", "\0\u200b", "a\u0378");
    assertFinds("\\P{Any}", "", "a🤔");
  }

  @Test
  void foldsTheCaseOfAllLetters() {
    assertFinds("(?i)[a-zà-ỹ]", "PởỞò", "1€");
    assertFinds("(?i)[\\x80-\\x{ffff}]", "ᲀkS", "a");
    for (String expression : List.of("(?i)ᲀ", "(?i:\\x{01c80})", "(?i)\\Qᲀ", "(?i)в", "(?i)[В]")) {
      assertFinds(expression, "ᲀвВ", "б");
    }
    assertFinds("(?i)[^в]", "бa", "ᲀвВ");
    assertFinds("(?i)\\p{Lu}", "aAᲀ𞤢", "1");
    assertFinds("(?i)i", "iI", "İıᲀᲈ");
    assertFinds("(?i:é)|ö|((?i)ä)|ü|(?i)å|(?-i)ø", "ÉöÄüÅø", "ÖÜØ");
  }

  private static void assertFinds(String expression, String members, String others) {
    Regex regex = Regex.compile(expression, /* flags= */ 0);
    assertThat(
            (members + others)
                .codePoints()
                .mapToObj(Character::toString)
                .filter(regex::find)
                .collect(Collectors.joining()))
        .as(expression)
        .isEqualTo(members);
  }

  @Test
  void errorsQuoteTheOriginalExpression() {
    assertThatThrownBy(() -> Regex.compile("(\\pL", /* flags= */ 0))
        .hasMessageEndingWith("`(\\pL`");
    assertThatThrownBy(() -> Regex.compile("\\p{Elvish}", /* flags= */ 0))
        .hasMessageContaining("\\p{Elvish}");
  }

  /// On characters that the library knows, the translation changes neither what is accepted nor
  /// what matches.
  @Test
  void translationKeepsTheMeaning() {
    List<String> parts =
        List.of(
            ("a K é Σ z ( (?: (?i) (?i) (?-i) (?i: ) ) [ [ [^ ] ] ^ $ - - [:upper:] [:^lower:] \\ \\Q \\E"
                    + " \\d \\W \\s \\b \\pL \\P{Greek} \\p{^Nd} \\x41 \\x{e9} \\101 \\0 \\7 \\n \\q | * ? {2} .")
                .split(" "));
    List<String> texts =
        List.of("", "a", "A", "k", "É", "é", "ς", "1", "-", "]", "\n", "aa", "éÉ", "Ka z");
    Random random = new Random(1);
    for (int i = 0; i < 50_000; i++) {
      String expression =
          random
              .ints(1 + random.nextInt(7), 0, parts.size())
              .mapToObj(parts::get)
              .collect(Collectors.joining());
      Pattern original;
      try {
        original = Pattern.compile(expression);
      } catch (PatternSyntaxException e) {
        assertThatThrownBy(() -> Regex.compile(expression, /* flags= */ 0), "%s", expression)
            .isInstanceOf(PatternSyntaxException.class);
        continue;
      }
      Regex regex = Regex.compile(expression, /* flags= */ 0);
      assertThat(texts.stream().filter(regex::find).toList())
          .as(expression)
          .isEqualTo(texts.stream().filter(text -> original.matcher(text).find()).toList());
    }
  }

  @Test
  void acceptsLargeButReasonableExpressions() {
    for (String expression :
        List.of(
            "^.{0,1000}$",
            "(?i)^[\\p{L}\\d._-]{1,64}@(\\w{1,63}\\.){1,8}[a-z]{2,}$",
            "word|".repeat(1000) + "org",
            "(?:a?){1000}".repeat(3),
            "ᲀ|[{1000}]{1000}|org")) {
      assertThat(Regex.compile(expression, /* flags= */ 0).find("info@example.org"))
          .as(expression)
          .isTrue();
    }
  }

  /// For random expressions that compile, the estimate must exceed 100 bytes per actual
  /// instruction.
  @Test
  void sizeEstimateIsUpperBound() {
    List<String> parts =
        List.of(
            "a",
            "(",
            "(?:",
            "(?i)",
            "(?P<n>",
            ")",
            ")",
            "[",
            "]",
            "^",
            "-",
            "[:alpha:]",
            "\\",
            "\\Q",
            "\\E",
            "\\d",
            "\\x",
            "|",
            "*",
            "?",
            "{30}",
            "{30}",
            "{2,40}",
            "{20,}",
            "{0}",
            "{00}");
    Random random = new Random(1);
    int compiled = 0;
    for (int i = 0; i < 50_000; i++) {
      String expression =
          random.ints(8, 0, parts.size()).mapToObj(parts::get).collect(Collectors.joining());
      try {
        Regex regex = Regex.compile(expression, /* flags= */ 0);
        assertThat(regex.sizeBytes())
            .as(expression)
            .isGreaterThan(100L * regex.pattern().programSize());
        compiled++;
      } catch (PatternSyntaxException e) {
        assertThat(e.getDescription()).isNotEmpty();
      }
    }
    assertThat(compiled).isGreaterThan(1000);
  }
}
