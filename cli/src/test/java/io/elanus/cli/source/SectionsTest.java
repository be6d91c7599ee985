package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.cli.source.Sections.Passage;
import io.elanus.cli.source.Sections.Syntax;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

final class SectionsTest {
  private static final String PARAGRAPH = "Kites hover. ".repeat(40).strip();

  private static List<Passage> split(Syntax syntax, String text) {
    Sections sections = new Sections(syntax);
    text.lines().forEach(sections::add);
    sections.endPassage();
    return Stream.generate(sections::poll).takeWhile(Objects::nonNull).toList();
  }

  private static List<String> texts(Syntax syntax, String text) {
    return split(syntax, text).stream().map(Passage::text).toList();
  }

  @Test
  void passagesStartWithTheHeadingsAboveThem() {
    String text = "# Birds\n## Kites\nThey hover.\n## Owls ##\n\nWrens\n-----\nSmall.\n# Bats\nNo.";

    assertThat(split(Syntax.MARKDOWN, text))
        .containsExactly(
            new Passage(0, 2, "Birds > Kites", "Birds > Kites\nThey hover."),
            new Passage(0, 4, "Birds > Owls", "Birds > Owls"),
            new Passage(0, 6, "Birds > Wrens", "Birds > Wrens\nSmall."),
            new Passage(0, 9, "Bats", "Bats\nNo."));
  }

  @Test
  void frontMatterGivesTheTitle() {
    assertThat(texts(Syntax.MARKDOWN, "---\ntitle: \"Birds\"\nweight: 3\n---\n## Kites\nHover."))
        .containsExactly("Birds > Kites\nweight: 3\n\nHover.");
  }

  @Test
  void noHeadingIsLost() {
    String outer = "Alpha ".repeat(20).strip();
    String inner = "Beta ".repeat(20).strip();

    assertThat(texts(Syntax.MARKDOWN, "---\ntitle: Birds\n---")).containsExactly("Birds");
    assertThat(texts(Syntax.MARKDOWN, "---\ntitle: Birds\n---\n# Birds\nA\n# Bats\nB"))
        .containsExactly("Birds\nA", "Birds > Bats\nB");
    assertThat(texts(Syntax.MARKDOWN, "# " + outer + "\n## " + inner + "\nA"))
        .containsExactly(outer, inner + "\nA");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "---\nDraft.\n# Birds",
        "---\n# A comment\n\nog.image: a.png\ntitle: Birds\n...",
        "---\ntitle: >-\n  Folded\n---\n# Birds",
        "# Birds\n- ```sh\n  # Comment\n  ```",
        "# Birds\n1. ```sh\n   fly\n2. Land."
      })
  void headingsFollowFrontMatterAndCodeInAList(String start) {
    assertThat(split(Syntax.MARKDOWN, start + "\n## Owls\n### Birds\nHoot.").getLast().heading())
        .isEqualTo("Birds > Owls > Birds");
  }

  @Test
  void aShortPreambleKeepsItsLine() {
    assertThat(split(Syntax.MARKDOWN, "Draft.\n\n# Birds\nThey fly."))
        .containsExactly(new Passage(0, 1, "Birds", "Birds\nDraft.\n\nThey fly."));
  }

  @Test
  void underlinesGetTheirLevelsInTheOrderOfAppearance() {
    String text = "=====\nBirds\n=====\n\nKites\n=====\nA\n\nFood\n````\nB\n\nOwls\n====\nC";

    assertThat(texts(Syntax.UNDERLINED, text))
        .containsExactly("Birds > Kites\nA", "Birds > Kites > Food\nB", "Birds > Owls\nC");
  }

  @Test
  void commentsInCodeAreNoHeadings() {
    String code = "````md\n```\n# Owls\n```\nWrens\n---\n````";

    assertThat(texts(Syntax.MARKDOWN, "# Birds\n" + code)).containsExactly("Birds\n" + code);
    assertThat(texts(Syntax.PLAIN, "# Owls\nWrens\n---")).containsExactly("# Owls\nWrens\n---");
  }

  @Test
  void codeStaysWholeAndWithItsIntroduction() {
    String example = "For example:\n\n```\n" + "hover()\n\n".repeat(70) + "```";

    assertThat(texts(Syntax.MARKDOWN, PARAGRAPH + "\n\n" + example))
        .containsExactly(PARAGRAPH, example);
  }

  @Test
  void everyPartOfALongTableHasItsHeader() {
    String header = "| Bird | Span |\n| --- | ---: |\n";

    assertThat(texts(Syntax.MARKDOWN, "# Birds\n" + header + "| Kite | 85 |\n".repeat(200)))
        .hasSize(3)
        .allMatch(text -> text.startsWith("Birds\n" + header + "| Kite") && text.endsWith("85 |"));
  }

  @Test
  void aShortLastParagraphJoinsThePreviousOne() {
    assertThat(texts(Syntax.PLAIN, PARAGRAPH + " Owls hoot.".repeat(20) + "\n\nSee above."))
        .hasSize(1);
  }

  @Test
  void aFileOfHeadingsMakesABoundedNumberOfRows() {
    assertThat(split(Syntax.MARKDOWN, "# a\n".repeat(500_000))).hasSizeLessThan(60_000);
  }

  @ParameterizedTest
  @EnumSource(Syntax.class)
  void anyTextKeepsItsWordsInPassagesThatFitTheModel(Syntax syntax) {
    List<String> parts =
        List.of(
            ("\n,\n,\n\n,\n# ,\n### ,\n```\n,\n===\n,\n---\n,\n|-|\n,\n    ,\u001f2\u001f,\u001f0\u001f,"
                    + "a ".repeat(80)
                    + ","
                    + "😀".repeat(150))
                .split(","));
    SplittableRandom random = new SplittableRandom(1);
    for (int round = 0; round < 200; round++) {
      StringBuilder text = new StringBuilder();
      for (int word = 0; word < 100; word++) {
        text.append(parts.get(random.nextInt(parts.size()))).append(" w" + word + "w ");
        text.append(parts.get(random.nextInt(parts.size())));
      }

      List<String> texts = texts(syntax, text.toString());

      assertThat(texts).noneMatch(Passages::isLong);
      assertThat(String.join("\n", texts))
          .contains(
              Stream.iterate(0, word -> word < 100, word -> word + 1)
                  .map(word -> "w" + word + "w")
                  .collect(Collectors.toList()));
    }
  }
}
