package io.elanus.engine.documents;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class BrokenWordsTest {
  /// In the argument and the result, `/` ends a line, `¶` a page, and `=` starts another spelling.
  private static String join(String pages) {
    ExtractedText text = new ExtractedText();
    for (String page : pages.split("¶", -1)) {
      text.startPage();
      text.append(page.replace('/', '\n'));
    }
    Margins.mark(text.pages());
    BrokenWords.join(text.pages());
    return text.finish()
        .replace("\u001fs\u001f", "=")
        .strip()
        .replaceAll("\n*\f\n", "¶")
        .replace('\n', '/');
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          Pack-/age of a package         | Package/of a package
          run apt-/get or apt-get        | run apt-get/or apt-get
          a well-/known, old bird        | a wellknown,=well-known/old bird
          state-of-/the-art tools        | state-of-the-art=ofthe/tools
          use --/force or UTF-/8         | use --/force or UTF-/8
          die Grö-/ße und Größe          | die Größe/und Größe
          Ein-/und Ausgabe               | Ein- und=Einund/Ausgabe
          das Debian-/System             | das Debian-System=DebianSystem
          con\ufb01g\u00ad/ure the \ufb02\u00adag | configure/the flag
          Do-/nau-/dampfer fahren        | Donaudampfer=Donau-dampfer/fahren
          double-spa-//ced text          | double-spa-ced=spaced//text
          追加のユー/ザーです。次に      | 追加のユーザーです。/次に
          软件/包管/理 apt               | 软件包管理/apt
          INSTAL-//LATION, installation  | INSTALLATION,//installation
          an AC-//The end                | an AC-//The end
          com-/iv¶pact, compact//v       | compact,/iv¶compact//v
          com-//Preface ix¶pact, compact//Preface x | compact,//Preface ix¶compact//Preface x
          1 Pumps//com-¶Care 2//pact, compact | 1 Pumps//compact,¶Care 2//compact
          photo-//1 See Smith/and Jones¶synthesis | photo-=photosynthesis//1 See Smith/and Jones¶synthesis
          photo-//www.a.org¶Fig. 3//synthesis | photo-=photosynthesis//www.a.org¶Fig. 3//synthesis
          警告//系统                     | 警告//系统
          Manual/lubri-/1¶Manual/cation helps/2 | Manual/lubrication=lubri-cation/1¶Manual/helps/2
          """)
  void joinsWordsAndKeepsBothSpellingsInDoubt(String text, String expected) {
    assertThat(join(text)).isEqualTo(expected);
  }

  @Test
  void anEndlessWordMakesLinesOfBoundedLength() {
    assertThat(join("字/".repeat(20_000)).split("/")).allMatch(line -> line.length() <= 2000);
  }
}
