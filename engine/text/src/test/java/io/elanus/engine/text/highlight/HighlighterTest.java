package io.elanus.engine.text.highlight;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.engine.text.analyzer.Analyzers;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Tests fragment boundaries and tag placement. The query terms are `fox` and `dog`, and matches
/// are wrapped alternately in `<>` and `{}`.
class HighlighterTest {
  private static List<String> fragments(int size, int offset, int count, String text) {
    Highlighter highlighter =
        new Highlighter(
            List.of("<", "{"),
            List.of(">", "}"),
            new Highlighter.FragmentOptions(size, offset, count));
    return highlighter.fragments(text, Analyzers.of(""), Set.of("fox", "dog")::contains);
  }

  @Test
  void cyclesThroughTags() {
    assertThat(
            fragments(
                /* size= */ 100, /* offset= */ 0, /* count= */ 5, "The Fox, the dog and a fox."))
        .containsExactly("<Fox>, the {dog} and a <fox>.");
    assertThat(fragments(/* size= */ 100, /* offset= */ 0, /* count= */ 5, "A cat.")).isEmpty();
  }

  @Test
  void startsFragmentBeforeFirstMatch() {
    assertThat(
            fragments(
                /* size= */ 8,
                /* offset= */ 4,
                /* count= */ 5,
                "one two fox three four five six dog"))
        .containsExactly("two <fox> ", "six <dog>");
    assertThat(
            fragments(
                /* size= */ 8,
                /* offset= */ 4,
                /* count= */ 1,
                "one two fox three four five six dog"))
        .containsExactly("two <fox> ");
    assertThat(fragments(/* size= */ 8, /* offset= */ 4, /* count= */ 0, "a fox")).isEmpty();
  }

  @Test
  void neverSplitsMatch() {
    assertThat(fragments(/* size= */ 2, /* offset= */ 0, /* count= */ 5, "fox"))
        .containsExactly("<fox>");
    assertThat(fragments(/* size= */ 5, /* offset= */ 0, /* count= */ 5, "fox dog x"))
        .containsExactly("<fox> {dog}");
  }

  @Test
  void measuresFragmentsInCodePoints() {
    assertThat(fragments(/* size= */ 5, /* offset= */ 2, /* count= */ 5, "🐎🐎🐎 fox 🐎🐎"))
        .containsExactly("🐎 <fox>");
  }
}
