package io.elanus.engine.segment;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The schema and row generators that the segment tests share.
public final class SegmentFixtures {
  public static final FieldId KEY = new FieldId(100);
  public static final FieldId VECTOR = new FieldId(101);
  public static final FieldId NUMBER = new FieldId(102);
  public static final FieldId TEXT = new FieldId(103);
  static final FieldId REAL = new FieldId(104);
  static final FieldId ARRAY = new FieldId(105);
  public static final int DIM = 4;

  private SegmentFixtures() {}

  /// One row. With a VARCHAR primary key, `key` is converted by [#stringKey].
  public record Row(
      long key,
      float[] vector,
      @Nullable Long number,
      String text,
      float real,
      @Nullable List<String> array) {}

  public static CollectionSchema schema(boolean stringKeys) {
    FieldSchema key =
        FieldSchema.of(KEY.value(), "pk", stringKeys ? DataType.VARCHAR : DataType.INT64)
            .withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema vector =
        FieldSchema.of(VECTOR.value(), "vec", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of("dim", Integer.toString(DIM)));
    FieldSchema number =
        FieldSchema.of(NUMBER.value(), "num", DataType.INT64).withFlags(FieldSchema.Flags.NULLABLE);
    FieldSchema array =
        new FieldSchema(
            ARRAY,
            "arr",
            "",
            DataType.ARRAY,
            DataType.VARCHAR,
            FieldSchema.Flags.NULLABLE,
            Map.of("max_capacity", "4", "max_length", "9"),
            null);
    return new CollectionSchema(
        "c",
        "",
        /* dynamicFieldEnabled= */ false,
        1,
        List.of(
            key,
            vector,
            number,
            FieldSchema.of(TEXT.value(), "text", DataType.VARCHAR)
                .withTypeParams(Map.of("enable_match", "true", "enable_analyzer", "true")),
            FieldSchema.of(REAL.value(), "real", DataType.FLOAT),
            array));
  }

  public static Column queries(float[] query) {
    ColumnBuilder queries = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, query.length / DIM);
    for (int position = 0; position < query.length; position += DIM) {
      queries.addFloatVector(query, position);
    }
    return queries.build();
  }

  public static String stringKey(long key) {
    return "k" + key;
  }

  /// Returns a random row: coordinates in `[-1, 1)`, a number below 50 (null in one of ten rows), a
  /// text from `t0` to `t8`, and a real below 10.
  public static Row row(Rng rng, long key) {
    float[] vector = new float[DIM];
    for (int i = 0; i < DIM; i++) {
      vector[i] = rng.nextInt(2000) / 1000f - 1;
    }
    @Nullable Long number = rng.nextInt(10) == 0 ? null : (long) rng.nextInt(50);
    return new Row(key, vector, number, "t" + rng.nextInt(9), rng.nextInt(100) / 10f, array(rng));
  }

  /// Returns up to four strings such as `1`, `e3` or `ee0`, or null in one of eight rows.
  private static @Nullable List<String> array(Rng rng) {
    if (rng.nextInt(8) == 0) {
      return null;
    }
    List<String> array = new ArrayList<>();
    for (int i = rng.nextInt(5); i > 0; i--) {
      array.add("e".repeat(rng.nextInt(3)) + rng.nextInt(4));
    }
    return array;
  }

  public static ColumnBatch batch(List<Row> rows, boolean stringKeys) {
    int n = rows.size();
    ColumnBuilder key = new ColumnBuilder(stringKeys ? DataType.VARCHAR : DataType.INT64, 0, n);
    ColumnBuilder vector = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, n);
    ColumnBuilder number = new ColumnBuilder(DataType.INT64, 0, n);
    ColumnBuilder text = new ColumnBuilder(DataType.VARCHAR, 0, n);
    ColumnBuilder real = new ColumnBuilder(DataType.FLOAT, 0, n);
    ColumnBuilder array = new ColumnBuilder(DataType.ARRAY, 0, n);
    ArrayRows.Writer elements = new ArrayRows.Writer(DataType.VARCHAR);
    for (Row row : rows) {
      if (stringKeys) {
        key.addString(stringKey(row.key));
      } else {
        key.addInteger(row.key);
      }
      vector.addFloatVector(row.vector, 0);
      if (row.number == null) {
        number.addNull();
      } else {
        number.addInteger(row.number);
      }
      text.addString(row.text);
      real.addFloat(row.real);
      if (row.array == null) {
        array.addNull();
      } else {
        row.array.forEach(elements::addString);
        array.addBytes(elements.finish());
      }
    }
    Map<FieldId, Column> columns = new TreeMap<>();
    columns.put(KEY, key.build());
    columns.put(VECTOR, vector.build());
    columns.put(NUMBER, number.build());
    columns.put(TEXT, text.build());
    columns.put(REAL, real.build());
    columns.put(ARRAY, array.build());
    return new ColumnBatch(n, columns);
  }
}
