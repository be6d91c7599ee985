package io.elanus.engine.expr.eval;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.tree.Value;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests filters on struct arrays. Each case is a filter and the ids of the matching rows.
final class StructFilterTest {
  /// The struct array `s` is stored as one array per member, so row 1 has the elements (10, red,
  /// true) and (20, blue, false).
  private static TestTable table() {
    return new TestTable()
        .key("id", DataType.INT64)
        .array("s[n]", DataType.INT32)
        .array("s[color]", DataType.VARCHAR)
        .array("s[on]", DataType.BOOL)
        .row(1, List.of(10, 20), List.of("red", "blue"), List.of(true, false))
        .row(2, List.of(20), List.of("red"), List.of(true))
        .row(3, List.of(), List.of(), List.of())
        .row(4, null, null, null)
        .row(5, List.of(5, 5, 30), List.of("", "é", "red"), List.of(false, false, false));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '`',
      value = {
        "match_any(s, $[n] > 15); 1 2 5",
        "match_any(s, $[n] > 15 && $[color] == \"red\"); 2 5",
        "not match_any(s, $[n] > 15); 3",
        "match_all(s, $[n] >= 10); 1 2 3",
        "MATCH_ALL(s, $[color] != \"red\"); 3",
        "match_least(s, $[n] < 15, threshold=2); 5",
        "match_most(s, $[n] < 15, threshold=1); 1 2 3",
        "MATCH_EXACT(s, $[color] like \"%e%\", THRESHOLD=2); 1",
        "match_exact(s, $[on] == true, threshold=0); 3 5",
        "match_any(s, $[on]); 1 2",
        "match_any(s, not $[on]); 1 5",
        "match_any(s, $[color] in [\"é\", \"blue\"]); 1 5",
        "match_any(s, 5 < $[n] < 20); 1",
        "match_any(s, $[n] % 10 == 5); 5",
        "element_filter(s, $[n] == 20); 1 2",
        "id > 1 and element_filter(s, $[n] == 20); 2",
        "match_any(s, $[n] == 20) and id > 1 or id == 3; 2 3",
        "s[0][n] == 20; 2",
        "s[0][color] != \"red\"; 5",
        "s[2][n] in [30, 31]; 5",
        "1 < s[1][n] <= 20; 1 5",
        "array_contains(s[n], 20); 1 2",
        "array_contains_any(s[color], [\"blue\", \"é\"]); 1 5",
        "array_length(s) == 0; 3",
        "array_length(s[color]) >= 2; 1 5",
        "s is null; 4",
        "s[n] is not null; 1 2 3 5",
      })
  void evaluatesStructElementPredicates(String filter, String expected) {
    List<Object> ids =
        expected.isBlank()
            ? List.of()
            : List.of(Arrays.stream(expected.trim().split(" ")).map(Integer::valueOf).toArray());
    assertThat(table().select(filter)).isEqualTo(ids);
  }

  @Test
  void acceptsTemplatesInElementPredicates() {
    Map<String, Value> templates = Map.of("least", Value.of(15L));
    assertThat(table().select("match_any(s, $[n] > {least})", templates))
        .isEqualTo(table().select("match_any(s, $[n] > 15)"));
  }

  @Test
  void evaluatesElementsAcrossChunks() {
    TestTable table = table();
    for (int row = 6; row < 10_000; row++) {
      List<Integer> numbers = IntStream.range(0, row % 7).boxed().toList();
      table.row(
          row,
          numbers,
          numbers.stream().map(n -> "c" + n).toList(),
          numbers.stream().map(n -> n % 2 == 0).toList());
    }
    assertThat(table.select("match_exact(s, $[color] == \"c5\" and $[n] == 5, threshold=1)"))
        .isEqualTo(IntStream.range(6, 10_000).filter(row -> row % 7 == 6).boxed().toList());
  }
}
