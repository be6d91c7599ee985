package io.elanus.engine.text.analyzer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.text.token.Token;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests the output of the analyzers, tokenizers and filters, and the validation of their
/// parameters. An expected [Token] lists its term, start offset, end offset, position and position
/// length.
class AnalyzersTest {
  private static List<String> terms(String params, String text) {
    return Analyzers.of(params).tokens(text).stream().map(Token::term).toList();
  }

  private static List<String> filtered(String filter, String text) {
    return terms("{\"tokenizer\":\"whitespace\",\"filter\":[" + filter + "]}", text);
  }

  @Test
  void defaultsToStandardAnalyzer() {
    for (String params : List.of("", "{}", "{\"type\":\"standard\"}")) {
      assertThat(terms(params, "Élan-vital №5, the C3PO!"))
          .containsExactly("élan", "vital", "5", "the", "c3po");
    }
    assertThat(terms("{\"type\":\"standard\",\"stop_words\":[\"the\",\"_german_\"]}", "The und x"))
        .containsExactly("x");
  }

  @Test
  void removesEnglishStopWordsAfterStemming() {
    assertThat(terms("{\"type\":\"english\"}", "The running dogs were being walked"))
        .containsExactly("run", "dog", "were", "walk");
  }

  @Test
  void analyzesArabic() {
    assertThat(filtered("\"arabic_normalization\"", "أرض إلى آمن مدرسة كِتَابٌ عـــربي ب\u0654 x"))
        .containsExactly("ارض", "الي", "امن", "مدرسه", "كتاب", "عربي", "ب", "x");
    assertThat(terms("{\"type\":\"arabic\"}", "الكتاب في قَمَر ٤٧ Go"))
        .containsExactly("كتاب", "قمر", "47", "go");
    assertThat(terms("{\"type\":\"arabic\",\"stop_words\":[\"كتاب\"]}", "الكتاب قمر"))
        .containsExactly("قمر");
    assertThat(filtered("{\"type\":\"stop\",\"stop_words\":[\"_arabic_\",\"_thai_\"]}", "في x และ"))
        .containsExactly("x");
  }

  @Test
  void analyzesThai() {
    assertThat(terms("{\"tokenizer\":\"thai\"}", "สวัสดี! ทดสอบ, ระบบ Milvus ๑๒๓"))
        .containsExactly("สวัสดี", "ทดสอบ", "ระบบ", "Milvus", "๑๒๓");
    assertThat(Analyzers.of("{\"type\":\"thai\"}").tokens("แมวและปลา Go ๕๙"))
        .containsExactly(
            new Token("แมว", 0, 3, 0, 3),
            new Token("ปลา", 6, 9, 6, 3),
            new Token("go", 10, 12, 10, 2),
            new Token("59", 13, 15, 13, 2));
  }

  @Test
  void foldsOnlyDecimalDigits() {
    assertThat(filtered("\"decimaldigit\"", "a٤۷ ๕９𝟗 ²Ⅳ")).containsExactly("a47", "599", "²Ⅳ");
  }

  @Test
  void regexFilterExcludesWithLookahead() {
    assertThat(filtered("{\"type\":\"regex\",\"expr\":\"^(?!tmp)\"}", "moved tmp41 atmp"))
        .containsExactly("moved", "atmp");
  }

  @Test
  void countsOffsetsInBytesAndPositionsInWords() {
    assertThat(Analyzers.of("").tokensWithByteOffsets("é 𠮷x, b"))
        .containsExactly(
            new Token("é", 0, 2, 0, 1), new Token("𠮷x", 3, 8, 1, 1), new Token("b", 10, 11, 2, 1));
  }

  @Test
  void removedTokensLeavePositionGaps() {
    var analyzer = Analyzers.of("{\"type\":\"standard\",\"stop_words\":[\"of\"]}");
    assertThat(analyzer.tokens("end of time").stream().map(Token::position)).containsExactly(0, 2);
  }

  /// Compares with the recorded output of jieba-rs 0.6.8, which Milvus 2.6 uses. The file's columns
  /// are the mode, the HMM flag, the text and the expected terms.
  @Test
  void segmentsChineseLikeJiebaRs() throws IOException {
    Map<String, Analyzer> analyzers = new HashMap<>();
    String cases;
    try (var in = AnalyzersTest.class.getResourceAsStream("jieba.tsv")) {
      cases = new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
    }
    for (String line : cases.split("\n", -1)) {
      if (line.isEmpty()) {
        continue;
      }
      String[] parts = line.split("\t", -1);
      String params =
          "{\"tokenizer\":{\"type\":\"jieba\",\"mode\":\"%s\",\"hmm\":%s}}"
              .formatted(parts[0], parts[1]);
      Analyzer analyzer = analyzers.computeIfAbsent(params, Analyzers::of);
      assertThat(String.join("|", analyzer.tokens(parts[2]).stream().map(Token::term).toList()))
          .as(line)
          .isEqualTo(parts[3]);
    }
  }

  @Test
  void jiebaPositionsCountCharacters() {
    assertThat(Analyzers.of("{\"tokenizer\":\"jieba\"}").tokensWithByteOffsets("a数据库"))
        .containsExactly(
            new Token("a", 0, 1, 0, 1),
            new Token("数据", 1, 7, 1, 2),
            new Token("据库", 4, 10, 2, 2),
            new Token("数据库", 1, 10, 1, 3));
  }

  @Test
  void appliesJiebaUserDictionary() {
    String template =
        "{\"tokenizer\":{\"type\":\"jieba\",\"mode\":\"exact\",\"dict\":[%s\"结巴分词器\"]}}";
    String text = "milvus结巴分词器中文测试";
    assertThat(terms(template.formatted("\"_default_\","), text))
        .containsExactly("milvus", "结巴分词器", "中文", "测试");
    assertThat(terms(template.formatted(""), text)).contains("结巴分词器");
    // User words must not leak into the shared dictionary.
    assertThat(terms("{\"tokenizer\":\"jieba\"}", text)).doesNotContain("结巴分词器");
  }

  @Test
  void chineseAnalyzerDropsPunctuation() {
    assertThat(terms("{\"type\":\"chinese\"}", "Hello, 世界 100%!"))
        .containsExactly("Hello", "世界", "100%");
  }

  @Test
  void splitsAtUnicodeWordsWithIcu() {
    assertThat(Analyzers.of("{\"tokenizer\":\"icu\"}").tokensWithByteOffsets("can't 東京。"))
        .containsExactly(
            new Token("can't", 0, 5, 0, 5),
            new Token(" ", 5, 6, 5, 1),
            new Token("東京", 6, 12, 6, 2),
            new Token("。", 12, 15, 8, 1));
  }

  @Test
  void splitsAtCharGroupDelimiters() {
    String params = "{\"tokenizer\":{\"type\":\"char_group\",\"delimiters\":[%s]}}";
    assertThat(terms(params.formatted("\"-\",\"whitespace\""), "a-b, c"))
        .containsExactly("a", "b,", "c");
    assertThat(terms(params.formatted("\"digit\",\"punctuation\""), "a1b.c d"))
        .containsExactly("a", "b", "c d");
    assertRejected(params.formatted("\"digits\""), "not a char or name of build-in char group");
  }

  @Test
  void splitsJapaneseAndKorean() {
    String japanese =
        "{\"tokenizer\":{\"type\":\"lindera\",\"dict_kind\":\"ipadic\",\"filter\":[%s]}}";
    String text = "東京スカイツリーの駅です";
    assertThat(terms(japanese.formatted(""), text)).contains("東京", "の", "駅", "です");
    assertThat(
            terms(
                japanese.formatted(
                    "{\"kind\":\"japanese_stop_tags\",\"tags\":[\"助詞,連体化\",\"助動詞,*,*,*\"]}"),
                text))
        .contains("東京", "駅")
        .doesNotContain("の", "です");
    assertThat(terms("{\"tokenizer\":{\"type\":\"lindera\",\"dict_kind\":\"ko-dic\"}}", "분석기를 먹었다"))
        .containsExactly("분석기", "를", " ", "먹", "었", "다");
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void stripsManyWildcardTagLevels() {
    String params =
        """
        {"tokenizer": {"type": "lindera", "dict_kind": "ko-dic",
          "filter": [{"kind": "korean_stop_tags", "tags": ["NNG%s", "JKO%1$sx"]}]}}\
        """
            .formatted(",*".repeat(500_000));

    assertThat(terms(params, "분석기를")).containsExactly("를");
  }

  @Test
  void selectsAnalyzerByDetectedLanguage() {
    for (String identifier : List.of("whatlang", "lingua")) {
      Analyzer analyzer =
          Analyzers.of(
              """
              {"tokenizer": {"type": "language_identifier", "identifier": "%s",
                "analyzers": {"default": {"tokenizer": "whitespace"}, "en": {"type": "english"},
                              "Mandarin": {"type": "chinese"}},
                "mapping": {"English": "en", "Chinese": "Mandarin"}}}\
              """
                  .formatted(identifier));
      assertThat(analyzer.tokens("Milvus vector databases are built for scale").stream())
          .extracting(Token::term)
          .contains("vector", "databas", "built");
      assertThat(analyzer.tokens("向量数据库").stream()).extracting(Token::term).contains("数据库");
      assertThat(analyzer.tokens("Это русские тексты").stream())
          .extracting(Token::term)
          .containsExactly("Это", "русские", "тексты");
    }
  }

  @Test
  void filtersByName() {
    assertThat(filtered("\"lowercase\"", "ΑΣ İX")).containsExactly("ασ", "i̇x");
    assertThat(filtered("\"asciifolding\"", "Café Œuvre")).containsExactly("Cafe", "OEuvre");
    assertThat(filtered("\"alphanumonly\"", "a1 b- é")).containsExactly("a1");
    assertThat(filtered("\"cnalphanumonly\"", "a- 中 é")).containsExactly("a-", "中");
    assertThat(filtered("\"cncharonly\"", "a1 中a")).containsExactly("中a");
    assertThat(filtered("\"removepunct\"", "a , b! c")).containsExactly("a", "c");
  }

  @Test
  void filtersByParams() {
    assertThat(filtered("{\"type\":\"length\",\"max\":3}", "abc abcd éa éé"))
        .containsExactly("abc", "éa");
    assertThat(filtered("{\"type\":\"stop\",\"stop_words\":[\"a\",\"_english_\"]}", "a the X"))
        .containsExactly("X");
    assertThat(
            filtered(
                "{\"type\":\"decompounder\",\"word_list\":[\"dampf\",\"schiff\",\"fahrt\"]}",
                "dampfschifffahrt dampfer"))
        .containsExactly("dampf", "schiff", "fahrt", "dampfer");
    assertThat(filtered("{\"type\":\"stemmer\",\"language\":\"german\"}", "katzen"))
        .containsExactly("katz");
    assertThat(filtered("{\"type\":\"regex\",\"expr\":\"^a\"}", "ab ba")).containsExactly("ab");
  }

  @Test
  void emitsPinyinTokens() {
    String joined =
        """
        {"type":"pinyin","keep_full_pinyin":false,"keep_joined_full_pinyin":true,\
        "keep_separate_first_letter":true}\
        """;

    assertThat(filtered("\"pinyin\"", "中文 a1")).containsExactly("中文", "zhong", "wen", "a1");
    assertThat(filtered(joined, "中文 测试"))
        .containsExactly("中文", "zhongwen", "zw", "测试", "ceshi", "cs");
    assertThat(filtered("{\"type\":\"pinyin\",\"keep_original\":false}", "绿x"))
        .containsExactly("lv");
    assertThat(
            Analyzers.of("{\"tokenizer\":\"jieba\",\"filter\":[\"pinyin\"]}").tokens("北京").stream()
                .map(token -> token.term() + token.position()))
        .containsExactly("北京0", "bei0", "jing1");
  }

  private static void assertRejected(String params, String message) {
    assertThatThrownBy(() -> Analyzers.of(params))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.PARAMETER_INVALID))
        .hasMessageContaining(message);
  }

  @Test
  void rejectsInvalidParams() {
    assertRejected("{\"type\":\"klingon\"}", "unknown build-in analyzer type: klingon");
    assertRejected("{\"tokenizer\":\"x\"}", "unsupported tokenizer: x");
    assertRejected("{\"tokenizer\":\"standard\",\"char\":1}", "unknown analyzer option key: char");
    assertRejected(
        "{\"tokenizer\":\"standard\",\"filter\":[\"x\"]}",
        "build analyzer failed, filter not found :x");
    assertRejected(
        "{\"tokenizer\":\"standard\",\"filter\":[{\"type\":\"x\"}]}", "unsupport filter type: x");
    for (String params :
        List.of(
            "[]",
            "{",
            "{} {}",
            "{\"filter\":[]}",
            "{\"tokenizer\":null}",
            "{\"tokenizer\":{\"type\":null}}",
            "{\"tokenizer\":{\"type\":\"jieba\",\"dict\":null}}",
            "{\"tokenizer\":{\"type\":\"jieba\",\"mode\":1}}",
            "{\"tokenizer\":{\"type\":\"jieba\",\"hmm\":1}}",
            "{\"tokenizer\":\"standard\",\"filter\":[{\"type\":\"stop\"}]}",
            "{\"tokenizer\":\"standard\",\"filter\":[{\"type\":\"pinyin\",\"keep_original\":1}]}",
            "{\"tokenizer\":\"standard\",\"filter\":[{\"type\":\"regex\",\"expr\":\"(\"}]}")) {
      assertRejected(params, "");
    }
  }

  @Test
  void reportsUnsupportedTokenizersAsUnimplemented() {
    for (String tokenizer :
        List.of(
            "{\"type\":\"grpc\",\"endpoint\":\"x\"}",
            "{\"type\":\"lindera\",\"dict_kind\":\"unidic\"}",
            "{\"type\":\"jieba\",\"dict\":[\"_extend_default_\"]}")) {
      assertThatThrownBy(() -> Analyzers.of("{\"tokenizer\":" + tokenizer + "}"))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.UNIMPLEMENTED))
          .hasMessageContaining("is not supported yet");
    }
  }
}
