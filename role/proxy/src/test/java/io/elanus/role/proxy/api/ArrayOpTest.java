package io.elanus.role.proxy.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.schema.DataType;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the array operations of partial upserts.
class ArrayOpTest {
  private static byte[] strings(String... values) {
    ArrayRows.Writer out = new ArrayRows.Writer(DataType.VARCHAR);
    for (String value : values) {
      out.addString(value);
    }
    return out.finish();
  }

  private static byte[] numbers(long... values) {
    ArrayRows.Writer out = new ArrayRows.Writer(DataType.INT16);
    for (long value : values) {
      out.addInteger(value);
    }
    return out.finish();
  }

  private static List<String> apply(ArrayOp op, byte[] stored, byte[] supplied) {
    byte[] after = op.apply(DataType.VARCHAR, stored, supplied);
    List<String> values = new ArrayList<>();
    for (int i = 0; i < ArrayRows.length(DataType.VARCHAR, after, 0, after.length); i++) {
      values.add(ArrayRows.stringAt(after, 0, i));
    }
    return values;
  }

  @Test
  void appendsAfterStoredElements() {
    assertThat(apply(ArrayOp.APPEND, strings("a", ""), strings("bé", "a")))
        .containsExactly("a", "", "bé", "a");
    assertThat(apply(ArrayOp.APPEND, strings(), strings())).isEmpty();
    assertThat(ArrayOp.APPEND.apply(DataType.INT16, numbers(1, 2), numbers(1)))
        .isEqualTo(numbers(1, 2, 1));
  }

  @Test
  void removesEveryMatchingElement() {
    assertThat(apply(ArrayOp.REMOVE, strings("a", "bé", "a", "ab", ""), strings("a", "", "c")))
        .containsExactly("bé", "ab");
    assertThat(apply(ArrayOp.REMOVE, strings("a"), strings())).containsExactly("a");
    // 256 and 257 share bytes with 1, so whole elements must be compared.
    assertThat(ArrayOp.REMOVE.apply(DataType.INT16, numbers(1, 256, 257, 1), numbers(1, 257)))
        .isEqualTo(numbers(256));
  }
}
