package io.elanus.engine.text.analyzer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.token.Token;
import io.elanus.engine.text.token.Tokenizer;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests texts that are longer than [Tokenizer#MAX_PIECE_CHARS].
@Tag("full")
class LongTextTest {
  private static final String SENTENCE = "東京都の大学院生が数据库を作る, 𠮷 and 1,000 foxes。";

  private static Analyzer analyzer(String tokenizer, String filters) {
    return Analyzers.of(
        ("{'tokenizer':" + tokenizer + ",'filter':[" + filters + "]}").replace('\'', '"'));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "'standard'",
        "'jieba'",
        "'icu'",
        "{'type':'lindera','dict_kind':'ipadic','filter':"
            + "[{'kind':'japanese_compound_word','tags':['名詞,一般','名詞,固有名詞,地域,一般','名詞,接尾,地域']}]}"
      })
  void repeatedSentenceHasRepeatedTokens(String tokenizer) {
    Analyzer analyzer = analyzer(tokenizer, "");
    int count = 2 * Tokenizer.MAX_PIECE_CHARS / SENTENCE.length() + 2;
    List<Token> one = analyzer.tokens(SENTENCE);
    int positions =
        analyzer.tokens(SENTENCE.repeat(2)).get(one.size()).position() - one.getFirst().position();
    List<Token> expected = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      int offset = i * SENTENCE.length();
      for (Token t : one) {
        expected.add(
            new Token(
                t.term(),
                offset + t.start(),
                offset + t.end(),
                i * positions + t.position(),
                t.positionLength()));
      }
    }

    assertThat(analyzer.tokens(SENTENCE.repeat(count))).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"'jieba'", "'icu'", "{'type':'lindera','dict_kind':'ipadic'}"})
  void workingMemoryDoesNotGrowWithTheText(String tokenizer) {
    String text = "a,".repeat(150_000);
    StringBuilder terms = new StringBuilder();
    MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 8 << 20, /* offHeapBytes= */ 0);

    try (Workspace task = Workspace.open(budget, "a task", Cancellation.NONE);
        var _ = WorkScope.of(task)) {
      analyzer(tokenizer, "").tokenize(text, token -> terms.append(token.term()));
    }

    assertThat(terms.toString()).isEqualTo(text);
  }

  @Test
  void longTermIsTruncatedBetweenCodePoints() {
    String word = "a" + "𠮷".repeat(Tokenizer.MAX_PIECE_CHARS);

    assertThat(analyzer("'standard'", "'lowercase'").tokens(word + " Fox"))
        .extracting(Token::term)
        .containsExactly(word.substring(0, Tokenizer.MAX_PIECE_CHARS - 1), "fox");
  }

  @Test
  void decodesCharactersAcrossPieces() {
    for (String prefix : List.of("", "a", "ab", "abc")) {
      String text = prefix + "𠮷".repeat(40_000) + "é".repeat(70_000);
      assertThat(TextValues.decode(MemorySegment.ofArray(text.getBytes(UTF_8)))).isEqualTo(text);
    }
  }
}
