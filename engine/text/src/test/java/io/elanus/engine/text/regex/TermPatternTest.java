package io.elanus.engine.text.regex;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.re2j.PatternSyntaxException;
import io.elanus.base.random.Rng;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the meaning and the bounds of the expressions of the `regex` token filter.
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class TermPatternTest {
  private static Backtracker.Result search(String expression, String term) {
    return Backtracker.find(new ProgramCompiler(new PatternScanner(expression)).compile(), term);
  }

  /// Each case is an expression, a term that fancy-regex 0.14 matches with it, and one that it does
  /// not.
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      textBlock =
          """
          ^(?!tmp); atmp; tmp1
          (?<=a|bc)x; bcx; cx
          (?<!𠮷)x; ax; 𠮷x
          ^(.)\\1$; 𠮷𠮷; ab
          (?<c>\\w)\\k<c>; éé; ée
          (?P<c>a)(b)(?P=c)\\k<-1>; abab; abba
          ^(?>a|ab)c; ac; abc
          ^a*+.; aab; aaa
          ^\\w+$; café; ca-fé
          ^\\d$; ٤; ²
          \\bé; -é; aé
          \\<a\\>; a; ab
          ^[a-z&&[^aeiou]]+$; xyz; xaz
          ^[\\w--\\d]$; é; 1
          ^[a-c~~b-d]$; d; b
          ^a{,2}$; aa; aaa
          (?=.)[[:alpha:]]; a; é
          (?=\\p{Han})\\P{Lu}; 中; a
          (?i)^(?!σ)[a-zα-ω]; Ω; ς
          (?i)(?=i); I; ı
          (?=.)(?i:a)b; Ab; AB
          (?x) ^ (?=a) a \\  b (?#c) # d; a b; ab
          (?=\\x{e9})\\u00e9\\h; éf; ég
          (?=a)a{b; a{b; ab
          (?=.)[]a-]; -; b
          """)
  void hasTheMeaningOfFancyRegex(String expression, String matching, String other) {
    TermPattern pattern = TermPattern.compile(expression);

    assertThat(pattern.accepts(matching)).isTrue();
    assertThat(pattern.accepts(other)).isFalse();
  }

  private static String randomExpression(Rng rng, int depth) {
    List<String> atoms = List.of("a", "b", ".", "[ab]", "[^a]", "^", "$", "(?<=a)", "(?<!ab|c)");
    List<String> forms =
        List.of(
            "%s%s",
            "%s%s",
            "(?:%s|%s)",
            "(?=%s)%s",
            "(?!%s)%s",
            "(?>%s)%s",
            "(?:a%s)*%s",
            "(?:%sb)+?%s",
            "(?:%s.){1,2}%s",
            "(?:%s.)?+%s");
    return depth == 0
        ? atoms.get(rng.nextInt(atoms.size()))
        : forms
            .get(rng.nextInt(forms.size()))
            .formatted(randomExpression(rng, depth - 1), randomExpression(rng, rng.nextInt(depth)));
  }

  @Test
  void agreesWithTheJdkOnTheirCommonSyntax() {
    Rng rng = new Rng(1);
    for (int i = 0; i < 3000; i++) {
      String expression =
          (i % 3 == 0 ? "(.|ab)%s\\1" : "%s").formatted(randomExpression(rng, 1 + i % 4));
      TermPattern pattern = TermPattern.compile(expression);
      for (int length = 0; length < 8; length++) {
        StringBuilder term = new StringBuilder();
        while (term.length() < length) {
          term.append("aabc".charAt(rng.nextInt(4)));
        }
        assertThat(pattern.accepts(term.toString()))
            .as("%s on %s", expression, term)
            .isEqualTo(Pattern.compile(expression).matcher(term).find());
      }
    }
  }

  @Test
  void usesNoBacktrackingForWhatRe2Matches() {
    assertThat(TermPattern.compile("^(a+)+[b-d]$").stepsPerCharacter()).isZero();
  }

  @Test
  void decidesExponentialSearchesWithoutBackreferences() {
    for (String expression :
        List.of("(?=a)(a+)+b", "(?=(a|aa)*b)", "((a*)*)*(?=b)", "(?:|){40}(?!)", "(?:(?=)*)*b")) {
      assertThat(search(expression, "a".repeat(5000))).isEqualTo(Backtracker.Result.NO_MATCH);
    }
  }

  @Test
  void acceptsATermOnWhichItGivesUp() {
    for (String expression : List.of("(a*)*\\1b", "()(?:|){60}\\1(?!)", "(?=.*+)(?=(.*))\\1b")) {
      for (int length : new int[] {1000, 65_536}) {
        assertThat(search(expression, "a".repeat(length))).isEqualTo(Backtracker.Result.GAVE_UP);
      }
      assertThat(TermPattern.compile(expression).accepts("a".repeat(1000))).isTrue();
    }
  }

  @Test
  void longListOfCharactersCostsOneStep() {
    StringBuilder listed = new StringBuilder();
    for (int i = 0; i < 2500; i++) {
      listed.appendCodePoint(0x4e00 + 2 * i);
    }
    String expression = "^[" + listed + "a-zc-d\\d]+$";

    assertThat(search(expression, "\u4e00\u4e01")).isEqualTo(Backtracker.Result.NO_MATCH);
    assertThat(search(expression, "\u4e00\u4e02x7")).isEqualTo(Backtracker.Result.MATCH);
    assertThat(TermPattern.compile("(?i)" + expression).accepts("\u4e00\u4e01")).isFalse();
  }

  @Test
  void doesNotTestAClassThatExceedsItsSteps() {
    assertThat(search("(?=[" + "\\pN".repeat(4900) + "])", "7"))
        .isEqualTo(Backtracker.Result.GAVE_UP);
  }

  @Test
  void needsLittleStack() throws Exception {
    String deepest = "(?=".repeat(62) + "^((?!b)(?:a|c))*$" + ")".repeat(62);
    FutureTask<Backtracker.Result> task =
        new FutureTask<>(() -> search(deepest, "a".repeat(65_536)));

    Thread.ofPlatform().stackSize(256 << 10).start(task);

    assertThat(task.get()).isEqualTo(Backtracker.Result.MATCH);
  }

  @Test
  void rejectsMalformedAndOversizedExpressions() {
    for (String expression :
        List.of(
            "(?=",
            "a)",
            "(?=a)[",
            "(?=a)\\",
            "(?=a)**",
            "(a)\\2",
            "(?<=a+)b",
            "(a)(?(1)b|c)",
            "(?=a)\\p{Nothing}",
            "(?=a)[z-a]",
            "(?=a)a{2,1}",
            "(?=a)\\x{110000}",
            "(?=a)(?:){999999999}",
            "(?=a)a{0,999999999}",
            "(?=(a{1000}){1000})",
            "(?=a)" + "(a{4000}){0}".repeat(1000),
            "(?=".repeat(5000),
            "(?=a)" + "[".repeat(15_000),
            "(?=a)[a" + "&&a".repeat(5000) + "]",
            "(?=a)" + "(?i)".repeat(5000))) {
      assertThatThrownBy(() -> TermPattern.compile(expression))
          .as("%s", expression)
          .isInstanceOf(PatternSyntaxException.class);
    }
  }
}
