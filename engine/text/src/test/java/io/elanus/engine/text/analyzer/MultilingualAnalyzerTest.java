package io.elanus.engine.text.analyzer;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.engine.text.token.Token;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests that the `multilingual` analyzer gives a keyword the terms that it has within a text.
class MultilingualAnalyzerTest {
  private static final Analyzer ANALYZER = Analyzers.of("{\"type\":\"multilingual\"}");

  /// As in a schema, whose analyzers can be reclaimed.
  private static final Analyzer QUERIES = ANALYZER.reclaimable(() -> ANALYZER).forQueries();

  private static List<String> terms(Analyzer analyzer, String text) {
    return analyzer.tokens(text).stream().map(Token::term).toList();
  }

  @ParameterizedTest
  @CsvSource({
    "系统会自动备份REDIS里面的数据, redis, 准备",
    "安装python3.11和python-doc软件包, Python, 硬件",
    "安装python3.11和python-doc软件包, 软件, 硬件",
    "我家的猫很可爱, 猫, 熊猫",
    "'自动安装软\r\n   件包', 软件, 文件",
    "配置\u2f42件, 文件, 文章",
    "葛\udb40\udd00城市, 葛城, 都城",
    "ファイルシステムを設定する, システム, 決定",
    "ﾃﾞｰﾀの保存, データ, テスト",
    "ＲＥＤＩＳ７を使う, redis7, redis",
    "데이터를 백업합니다, 데이터, 백화점",
    "이 책을 읽었다, 책, 정책",
    "'\u1112\u1161\u11ab\u1100\u1173\u11af', 한글, 한국",
    "ПРОВЕРЬТЕ сервер 服务器, проверьте, север",
    "ΟΔΌΣ, οδός, οδ",
    "Η Αθήνα, ΑΘΗΝΑ, θήνα",
    "'Ёлка и за\u0301мок мой', елка замок, мои",
    "שָׁלוֹם, שלום, של",
    "'main\u00adtenance', maintenance, main",
    "これはPythonの本です, はPythonの, れ",
    "'한국어\n책을 읽다', 책, 을",
    "①安装Python②Redis, python redis, python2",
    "㉑Redis ⓪Kafka ㈠Nginx, redis kafka nginx, 21redis",
    "Einstein¹² ³Bohr 5 km², einstein bohr km2, km",
    "ශ්\u200dරී ලංකා, ශ්රී, රී",
    "绿茶, 茶, 红茶",
    "这个月份的设备清单 redis, Redis, 数据库备份",
    "这个月份的设备清单, 月份 清单, 备份 数据",
    "오라클데이터베이스 데모, 데이터베이스, 데려오다",
    "كِتَاب أحمد ٤٧, كتاب احمد 47, قمر",
    "हिन्दी भाषा, हिन्दी, दी",
    "วิธีทำไข่เจียว, ไข่, ข้าว",
    "GRÖSSE der STRAẞE, Größe Strasse, große",
    "'Mu\u0308ller', MÜLLER, mu",
    "İSTANBUL, istanbul, stanbul",
    "Conﬁguration ﬁles, configured file, con"
  })
  void findsAWordOfAnyScript(String text, String word, String otherWord) {
    assertThat(terms(ANALYZER, text))
        .containsAll(terms(QUERIES, word))
        .doesNotContainAnyElementsOf(terms(QUERIES, otherWord));
    assertThat(terms(QUERIES, word)).isNotEmpty();
  }

  @Test
  void equalsTheEnglishAnalyzerOnEnglishText() {
    String text =
        "The dogs weren't running — see “os.path_join(x86-64)”, café №5 → 3.14\n\tBeing it";
    Analyzer withStopWords =
        Analyzers.of("{\"type\":\"multilingual\",\"stop_words\":[\"_english_\"]}");

    assertThat(withStopWords.tokens(text))
        .isEqualTo(Analyzers.of("{\"type\":\"english\"}").tokens(text));
  }

  @Test
  void givesEachCharacterAPosition() {
    assertThat(ANALYZER.tokens("Go 𠮷の家 x"))
        .containsExactly(
            new Token("go", 0, 2, 0, 1),
            new Token("𠮷", 3, 5, 1, 1),
            new Token("𠮷の", 3, 6, 1, 2),
            new Token("の家", 5, 7, 2, 2),
            new Token("家", 6, 7, 3, 1),
            new Token("x", 8, 9, 4, 1));
  }

  @Test
  void segmentsThaiWithADictionary() {
    assertThat(
            Analyzers.of("{\"type\":\"multilingual\",\"dictionary\":true}").tokens("Aทดสอบระบบ猫"))
        .containsExactly(
            new Token("a", 0, 1, 0, 1),
            new Token("ทดสอบ", 1, 6, 1, 5),
            new Token("ระบบ", 6, 10, 6, 4),
            new Token("猫", 10, 11, 10, 1));
  }

  @Test
  void truncatesAnEndlessWord() {
    assertThat(terms(ANALYZER, "x" + "\u0316\u0317".repeat(100_000) + " y"))
        .map(String::length)
        .containsExactly(255, 1);
  }
}
