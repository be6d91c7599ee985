package io.elanus.frontend.rest.convert;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the conversion of result columns to JSON rows.
final class RestRowWriterTest {
  @Test
  void schemaFieldShadowsDynamicKey() {
    ColumnBuilder year = new ColumnBuilder(DataType.INT64, /* dim= */ 0, 1);
    year.addInteger(1999);
    ColumnBuilder dynamic = new ColumnBuilder(DataType.JSON, /* dim= */ 0, 1);
    dynamic.addString("{\"year\":1998}");
    List<NamedColumn> columns =
        List.of(
            new NamedColumn("year", /* dynamic= */ false, year.build()),
            new NamedColumn("$meta", /* dynamic= */ true, dynamic.build()));

    assertThat(new RestRowWriter(columns, /* int64AsNumber= */ true).row(0).toString())
        .isEqualTo("{\"year\":1999}");
    assertThat(new RestRowWriter(columns.reversed(), /* int64AsNumber= */ true).row(0).toString())
        .isEqualTo("{\"year\":1999}");
  }
}
