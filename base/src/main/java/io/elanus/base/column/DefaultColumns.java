package io.elanus.base.column;

import io.elanus.base.schema.FieldSchema;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/// Supplies the values of a field for rows that were written before the field was added: its
/// default value, `{}` for the dynamic field, or null.
public final class DefaultColumns {
  private static final byte[] EMPTY_JSON = "{}".getBytes(StandardCharsets.UTF_8);

  private static final int CHUNK_BYTES = 1 << 16;

  private DefaultColumns() {}

  /// Returns columns with `rows` default values in total. They share one small buffer, so memory
  /// use does not grow with the length of the default.
  public static List<Column> chunks(FieldSchema field, int rows) {
    if (rows == 0) {
      return List.of();
    }
    // Allows for a float32 vector per row; dim is 0 for scalars.
    long rowBytes = column(field, 1).sizeBytes() + 4L * field.dim();
    int chunkRows = Math.clamp(CHUNK_BYTES / rowBytes, 1, rows);
    List<Column> chunks =
        new ArrayList<>(Collections.nCopies(rows / chunkRows, column(field, chunkRows)));
    if (rows % chunkRows > 0) {
      chunks.add(column(field, rows % chunkRows));
    }
    return chunks;
  }

  /// Returns a heap column of `rows` default values.
  public static Column column(FieldSchema field, int rows) {
    ColumnBuilder builder = new ColumnBuilder(field.type(), field.dim(), rows);
    for (int i = 0; i < rows; i++) {
      if (field.isDynamic() && field.defaultValue() == null) {
        builder.addBytes(EMPTY_JSON);
      } else {
        builder.addDefault(field.defaultValue());
      }
    }
    return builder.build();
  }
}
