package io.elanus.cli.importer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class SelectionOptionsTest {
  private static String narrow(String option, String stored, String given) {
    return String.join(
        " ",
        SelectionOptions.narrow(option, List.of(stored.split(" ")), List.of(given.split(" "))));
  }

  @Test
  void acceptsTheSameOrANarrowerSelection() {
    assertThat(narrow("include", "a !b", "a !b")).isEqualTo("a !b");
    assertThat(narrow("include", "a b", "b")).isEqualTo("b");
    assertThat(narrow("exclude", "a* !ab", "ab")).isEqualTo("a* !ab ab");
    assertThat(narrow("omit", "a b", "b !c")).isEqualTo("a b !c");
  }

  @Test
  void rejectsWhatMayBeWider() {
    assertThatThrownBy(() -> narrow("include", "a", "b")).hasMessageContaining("--reselect");
    assertThatThrownBy(() -> narrow("include", "a* !ab", "a*")).hasMessageContaining("--reselect");
    assertThatThrownBy(() -> narrow("exclude", "a*", "!ab")).hasMessageContaining("--reselect");
  }
}
