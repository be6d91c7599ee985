package io.elanus.engine.model;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests which characters of a long text reach the tokenizer.
class TextTruncatorTest {
  private static final TextTruncator RIGHT = new TextTruncator(128, /* keepsEnd= */ false);
  private static final TextTruncator LEFT = new TextTruncator(128, /* keepsEnd= */ true);

  @Test
  void boundsEveryKindOfText() {
    for (String unit : new String[] {"a", "a ", " ", "\0", "a \0 \u200b", "😀"}) {
      String text = unit.repeat(100_000);
      assertThat(RIGHT.truncate(text).codePoints().count()).isBetween(4096L, 128L * 128);
      assertThat(LEFT.truncate(text).codePoints().count()).isBetween(4096L, 128L * 128);
    }
  }

  @Test
  void keepsWholeCharactersOfOneEnd() {
    String text = "<" + "😀".repeat(10_000) + ">";

    assertThat(RIGHT.truncate(text)).isEqualTo("<" + "😀".repeat(4095));
    assertThat(LEFT.truncate(text)).isEqualTo("😀".repeat(4095) + ">");
  }

  @Test
  void keepsWordsBehindLongGaps() {
    String text =
        " ".repeat(100_000) + "one" + "\n".repeat(100_000) + "t" + "\0".repeat(100_000) + "wo";

    assertThat(RIGHT.truncate(text)).isEqualTo(" ".repeat(8192) + "one\ntwo");
  }
}
