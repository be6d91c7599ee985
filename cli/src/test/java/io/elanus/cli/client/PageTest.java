package io.elanus.cli.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PageTest {
  private static Page pageOf(List<String> keys) {
    ColumnBuilder column = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, keys.size());
    keys.forEach(column::addString);
    return Page.of(
        List.of(
            new NamedColumn(
                "id",
                /* dynamic= */ false,
                DataType.VARCHAR,
                column.build(),
                /* elementType= */ null)),
        "id");
  }

  @Test
  void literalsEscapeCharactersAboveSixteenBits() {
    assertThat(Page.literal("漢𠮷a")).isEqualTo("\"漢\\U00020BB7a\"");
  }

  @Test
  void cursorsCompareInTheOrderOfTheServers() {
    List<String> ascending =
        List.of("", "\n", "\"", "$1", "\\", "\\U00020BB7", "\\n", "a", "ｚ", "𠮷");
    Page all = pageOf(ascending);
    for (int row = 0; row < ascending.size(); row++) {
      for (int cursor = 0; cursor < ascending.size(); cursor++) {
        assertThat(pageOf(ascending.subList(row, ascending.size())).isAfter(all.key(cursor)))
            .isEqualTo(row > cursor);
      }
    }
  }

  @Test
  void batchesAreBoundedAndKeepEveryRowInOrder() {
    // The large rows are all at the end, so equal numbers of rows would not do.
    List<String> keys =
        IntStream.range(0, 40_000).mapToObj(i -> i + "x".repeat(i < 39_700 ? 0 : 60_000)).toList();
    List<String> passed = new ArrayList<>();
    pageOf(keys)
        .forEachBatch(batch -> {
          assertThat(batch.rows()).isLessThanOrEqualTo(16_384);
          assertThat(batch.keys().sizeBytes()).isLessThanOrEqualTo(8 << 20);
          IntStream.range(0, batch.rows()).mapToObj(batch.keys()::stringAt).forEach(passed::add);
        });
    assertThat(passed).isEqualTo(keys);
  }
}
