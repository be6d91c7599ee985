package io.elanus.role.query.search;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.segment.Segment;
import io.elanus.wire.service.OutputLimit;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// Tests that the output limit is checked before any value is copied.
class OutputMaterializerTest {
  private static final int ROWS = 1_000_000;
  private static final FieldSchema NUMBER = FieldSchema.of(1, "number", DataType.INT64);
  private static final FieldSchema TEXT = FieldSchema.of(2, "text", DataType.VARCHAR);
  private static final FieldSchema VECTOR =
      FieldSchema.of(3, "vector", DataType.FLOAT_VECTOR)
          .withTypeParams(Map.of("dim", "32768"))
          .withFlags(FieldSchema.Flags.NULLABLE);

  private int copied;

  /// Fetches [#ROWS] copies of the value that `value` appends, with an output limit in bytes.
  private ColumnBatch fetch(FieldSchema field, long limit, Consumer<ColumnBuilder> value) {
    ColumnBuilder sample = new ColumnBuilder(field.type(), field.dim(), 1);
    value.accept(sample);
    int bytes = sample.build().dataBytesAt(0);
    OutputMaterializer.RowSource source =
        any ->
            new Segment.FieldReader() {
              @Override
              public void copy(int row, ColumnBuilder to) {
                copied++;
                value.accept(to);
              }

              @Override
              public int dataBytes(int row) {
                return bytes;
              }
            };
    int[] rows = new int[ROWS];
    return new OutputMaterializer(
            List.of(field), new int[ROWS], rows, List.of(source), new OutputLimit("query", limit))
        .fetch();
  }

  @Test
  void copiesNothingIfFixedWidthValuesExceedTheLimit() {
    assertThatThrownBy(() -> fetch(NUMBER, 8 * ROWS - 1, to -> to.addInteger(1)))
        .hasMessageContaining("maxOutputSize");

    assertThat(copied).isZero();
    assertThat(fetch(NUMBER, 8 * ROWS, to -> to.addInteger(1)).sizeBytes()).isEqualTo(8 * ROWS);
  }

  @Test
  void copiesNothingIfVariableWidthValuesExceedTheLimit() {
    assertThatThrownBy(() -> fetch(TEXT, 8 * ROWS, to -> to.addBytes(new byte[ROWS])))
        .hasMessageContaining("maxOutputSize");

    assertThat(copied).isZero();
  }

  @Test
  void nullVectorsUseNoDataBytes() {
    ColumnBatch vectors = fetch(VECTOR, 8 * ROWS, ColumnBuilder::addNull);

    assertThat(vectors.rows()).isEqualTo(ROWS);
    // Only the validity bitmap remains.
    assertThat(vectors.sizeBytes()).isEqualTo(ROWS / 8);
  }
}
