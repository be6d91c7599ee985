package io.elanus.engine.expr.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests regular expressions on slices of UTF-8 arrays.
class RegexPatternTest {
  /// Matches a slice of a padded array, to detect reads outside the value.
  private static boolean finds(String regex, String text) {
    byte[] bytes = ("ab" + text + "a").getBytes(UTF_8);
    return RegexPattern.of(regex).matches(bytes, 2, bytes.length - 1);
  }

  @Test
  void anchorsHandleMultiByteCharacters() {
    for (String before : new String[] {"x", "é", "～", "😀"}) {
      assertThat(finds("^b", before + "b")).as(before).isFalse();
      assertThat(finds("^.b", before + "b")).as(before).isTrue();
      assertThat(finds("^b*.b", before + "xb")).as(before).isFalse();
      assertThat(finds("b$", "b" + before)).as(before).isFalse();
      assertThat(finds("b.$", "b" + before)).as(before).isTrue();
    }
  }
}
