package io.elanus.engine.index.vector.sparse;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;

/// Generates seeded sparse vectors with a skewed term distribution, as in natural language.
public final class SparseTestVectors {
  private SparseTestVectors() {}

  /// Returns rows of up to `entries` entries from a vocabulary of `terms`. Some rows are empty, and
  /// some indices exceed `Integer.MAX_VALUE`.
  public static Column random(long seed, int rows, int terms, int entries, boolean integerValues) {
    SplittableRandom random = new SplittableRandom(seed);
    ColumnBuilder out = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, rows);
    for (int row = 0; row < rows; row++) {
      Map<Long, Float> vector = new TreeMap<>();
      for (int i = random.nextInt(entries + 1); i > 0; i--) {
        int term = (int) (terms * Math.pow(random.nextDouble(), 4));
        float value =
            integerValues ? 1 + random.nextInt(6) : (float) -Math.log(random.nextDouble());
        // Every fifth term maps to the top of the uint32 range; the others are spread out.
        vector.put(term % 5 == 4 ? 0xFFFFFFFEL - term : 7L * term, value);
      }
      out.addBytes(bytes(vector));
    }
    return out.build();
  }

  /// Encodes a vector. The map must iterate in ascending index order.
  static byte[] bytes(Map<Long, Float> vector) {
    ByteBuffer bytes = ByteBuffer.allocate(8 * vector.size()).order(ByteOrder.LITTLE_ENDIAN);
    vector.forEach((term, value) -> bytes.putInt(term.intValue()).putFloat(value));
    return bytes.array();
  }

  static Map<Long, Float> vector(Column column, int row) {
    ByteBuffer bytes = ByteBuffer.wrap(column.bytesAt(row)).order(ByteOrder.LITTLE_ENDIAN);
    Map<Long, Float> vector = new TreeMap<>();
    while (bytes.hasRemaining()) {
      vector.put(Integer.toUnsignedLong(bytes.getInt()), bytes.getFloat());
    }
    return vector;
  }
}
