package io.elanus.engine.text.regex;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
  void rejectsCaseFoldingThatWouldNeverEnd() {
    for (String expression :
        List.of("(?i)ᲀ", "(?i:\\x{01c88})", "(?i)[\\x80-\\x{ffff}]", "(?i)\\Qᲀ")) {
      assertThatThrownBy(() -> Regex.compile(expression, /* flags= */ 0))
          .hasMessageContaining("U+1C80");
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
