package outside;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.elanus.server.embedded.ElanusExtension;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/// Runs with `elanus-languages` on the class path.
class LanguagesTest {
  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  /// Analyzer parameters, a text and one of its tokens.
  record Case(String params, String text, String token) {}

  static final List<Case> CASES =
      List.of(
          new Case("{'type': 'chinese'}", "我爱北京天安门", "北京"),
          new Case("{'tokenizer': 'jieba'}", "我爱北京天安门", "北京"),
          new Case("{'tokenizer': 'icu'}", "我爱北京天安门", "北京"),
          new Case("{'tokenizer': 'standard', 'filter': ['pinyin']}", "北京", "jing"),
          new Case("{'tokenizer': {'type': 'lindera', 'dict_kind': 'ipadic'}}", "東京に行く", "東京"),
          new Case("{'tokenizer': {'type': 'lindera', 'dict_kind': 'ko-dic'}}", "서울에 간다", "서울"),
          new Case(
              "{'tokenizer': {'type': 'language_identifier', 'analyzers':"
                  + " {'default': {'tokenizer': 'standard'}, 'English': {'type': 'english'}}}}",
              "the children were running through the house",
              "run"));

  @ParameterizedTest
  @FieldSource("CASES")
  void analyzerFindsItsData(Case example) throws Exception {
    String response = Support.analyze(db.uri(), example.params(), example.text());

    assertTrue(response.contains('"' + example.token() + '"'), response);
  }

  @Test
  void relocatesEveryClass() throws Exception {
    Class<?> bundled = Class.forName("io.elanus.shaded.com.ibm.icu.text.BreakIterator");

    assertEquals(List.of(), Support.unrelocatedEntries(bundled));
  }
}
