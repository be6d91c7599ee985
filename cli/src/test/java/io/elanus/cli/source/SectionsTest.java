package io.elanus.cli.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.cli.source.Sections.Passage;
import io.elanus.cli.source.Sections.Syntax;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

final class SectionsTest {
  private static final String PARAGRAPH = "Kites hover. ".repeat(40).strip();
  private static final String ROW = "\u001fr\u001f";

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
  void extractedTextHasOnlyTheHeadingsThatAreMarked() {
    String text = "---\ntitle: Owls\n---\n# Owls\n\nWrens\n===\n```";

    assertThat(texts(Syntax.EXTRACTED, text)).containsExactly(text);
    assertThat(texts(Syntax.EXTRACTED, "\u001f1\u001fBirds\n" + text + "\n\u001f1\u001f\nBats"))
        .containsExactly("Birds\n" + text, "Bats");
  }

  @Test
  void anotherSpellingEndsThePassageOfItsWord() {
    String text = "A wellknown\u001fs\u001fwell-known\nbird.\n";

    assertThat(texts(Syntax.EXTRACTED, text)).containsExactly("A wellknown\nbird.\n(well-known)");
    assertThat(texts(Syntax.EXTRACTED, text.repeat(200))).noneMatch(Sections::isLong);
  }

  private static List<String> sheet(String rows) {
    return texts(Syntax.EXTRACTED, "\u001f1\u001fBirds\n" + rows.replaceAll("(?m)^", ROW));
  }

  private static String cells(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(i -> prefix + i).collect(Collectors.joining("\t"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\t\t\n\n", "Census\n\nAuthor\tAnn\n", "\tSize\t\tDiet\n"})
  void everyPassageOfASheetHasItsHeaderAndWholeRows(String above) {
    assertThat(sheet(above + "Bird\tSpan\tMass\tFood\n" + "\t85\t\tMice.\n".repeat(200)))
        .hasSizeGreaterThan(3)
        .allMatch(text -> text.contains("| Bird | Span | Mass | Food |\n|  | 85 |  | Mice. |"))
        .allMatch(text -> text.endsWith("Mice. |"))
        .noneMatch(Sections::isLong);
  }

  @ParameterizedTest
  @ValueSource(strings = {"\t2024\t2025\t2026", "Bird\tSpan\tMass"})
  void aHeaderMayLackAName(String header) {
    assertThat(sheet(header + "\n" + "Kite\t1\t2\t3\n".repeat(200)).getLast())
        .startsWith("Birds\n| " + header.replace("\t", " | ") + " |\n| Kite");
  }

  @Test
  void aTitleAboveAnEmptyRowMayBeAsWideAsTheTable() {
    String top = "Census\tWales\t2024\n\nBird\tSpan\tMass\n";

    assertThat(sheet(top + "Kite\t1\t2\n".repeat(200)).getLast()).startsWith("Birds\n| Bird | ");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Bird\tSpan\tMass\nWren\t1\t2\nOwls\tsee below\tvaries",
        "Bird:\tSpan:\tMass:\nOwl\twide\tvaries"
      })
  void aDataRowWithoutNumbersIsNotTheHeader(String top) {
    assertThat(sheet(top + "\n" + "Kite\t1\t2\n".repeat(200)).getLast())
        .startsWith("Birds\n| Bird");
  }

  @ParameterizedTest
  @ValueSource(strings = {"Bird\t\tFood", "Bird\tHome", "Author\tAnn\nBird\tHome\tFood"})
  void aHeaderAboveTextMayLackAName(String top) {
    assertThat(sheet(top + "\n" + "Red kite\tWales\tMice\n".repeat(200)).getLast())
        .startsWith("Birds\n| Bird | ");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Report\t2024\nBird\tSpan",
        "Author\tAnn\nDate\t2024-01-01\n\nBird\tSpan",
        "Author:\tAnn\nBird\tSpan",
        "Bird\tSpan\nOwl\tn/a",
        "Bird\tSpan\nWren\t15\nOwl\tnot measured",
        "Bird\tSpan\nWren\tsmall\nOwl\tlarge",
        "Bird\tSpan\n\tcm"
      })
  void theHeaderOfTwoColumnsIsNeitherAPropertyNorData(String top) {
    assertThat(sheet(top + "\n" + "Kite\t85\n".repeat(200)).getLast())
        .startsWith("Birds\n| Bird | Span |\n| Kite");
  }

  /// The header is as long as the rows, and no number tells them apart.
  @ParameterizedTest
  @CsvSource({
    "'Region\tNorth\n\n', '', '%d a'",
    "'\tCensus\n', '\t', '%d a'",
    "'Census\t\t\tDraft\n', '', '%d a'",
    "'Region\tNorth\n', '', 'same'"
  })
  void aTitleAboveTextIsNotTheHeader(String title, String indent, String food) {
    String names = indent.isEmpty() ? "Bird\tHome\tFood" : "Home\tFood";
    String rows =
        IntStream.range(10, 99)
            .mapToObj(
                i -> (indent.isEmpty() ? "Ki" + i : "") + "\tWa" + i + "\t" + food.formatted(i))
            .collect(Collectors.joining("\n"));

    assertThat(sheet(title + indent + names + "\n" + rows).getLast()).contains("| Home | Food |");
  }

  @Test
  void aRowThatExceedsAPassageNamesItsColumns() {
    assertThat(sheet("Bird\tNotes\tSpan\nKite\t" + PARAGRAPH.repeat(5) + "\t85"))
        .allMatch(text -> text.startsWith("Birds\n| Bird | Notes | Span |"))
        .noneMatch(Sections::isLong)
        .anyMatch(text -> text.endsWith("\nSpan: 85"));
  }

  @Test
  void aHeaderThatExceedsAPassageIsRepeatedByItsNames() {
    List<String> texts = sheet(cells("name", 300) + "\n" + cells("value", 300));

    assertThat(texts).noneMatch(Sections::isLong);
    assertThat(texts.getLast()).startsWith("Birds\nname0: value0\n").endsWith("name299: value299");
  }

  @Test
  void aHeaderFitsTheShorterPassagesOfIdeographs() {
    String rows = cells("name", 60) + "\n" + (cells("", 60) + "\n").repeat(60);

    assertThat(sheet(rows + "鸢\t1\n" + rows)).noneMatch(Sections::isLong);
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

      assertThat(texts).noneMatch(Sections::isLong);
      assertThat(String.join("\n", texts))
          .contains(
              Stream.iterate(0, word -> word < 100, word -> word + 1)
                  .map(word -> "w" + word + "w")
                  .collect(Collectors.toList()));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "3, '', 'Clerk\tAge', 'Ann\t%d'",
    "49, 'Staff\n', 'Clerk\tAge', 'Ann\t%d'",
    "200, '', 'Clerk\tAge\tRoom', 'Ann\t%d\t7'",
    "200, '', 'Clerk\t2024', 'Ann\t%d'",
    "200, '', 'Clerk\tRoom', 'Ann\tA%d'"
  })
  void aSecondTableHasItsOwnHeader(int firstRows, String title, String header, String row) {
    String rows =
        IntStream.range(0, 200).mapToObj(row::formatted).collect(Collectors.joining("\n"));
    String first = "Product\tPrice\n" + "Pump\t5\n".repeat(firstRows);

    assertThat(sheet(first + "\n" + title + header + "\n" + rows))
        .filteredOn(text -> text.contains("Ann"))
        .hasSizeGreaterThan(1)
        .allMatch(text -> text.contains("| " + header.replace("\t", " | ") + " |\n| Ann"))
        .noneMatch(text -> text.contains("Price") && firstRows > 3);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Kite\t85\n\n", "\nKites\nKite\t85\nKite\t86\n", "Kite\tWales\n\n"})
  void aTableContinuesAfterEmptyRows(String rows) {
    assertThat(sheet("Bird\tSpan\nOwl\t1\n" + rows.repeat(200)))
        .allMatch(text -> text.startsWith("Birds\n| Bird | Span |"));
  }

  @Test
  void theTextOfATableIsSplitWithoutLoss() {
    String text = PARAGRAPH.repeat(9);

    assertThat(String.join(" ", Sections.split(text))).isEqualTo(text);
    assertThat(Sections.split("西".repeat(900))).map(String::length).containsExactly(400, 400, 100);
  }
}
