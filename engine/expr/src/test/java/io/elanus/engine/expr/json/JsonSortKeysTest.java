package io.elanus.engine.expr.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.reduce.Reduction.Encoding;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class JsonSortKeysTest {
  private static final FieldSchema FIELD = FieldSchema.of(100, "meta", DataType.JSON);

  /// The spellings of one value each, in ascending order. The first is the canonical one.
  private static final List<List<String>> VALUES =
      List.of(
          List.of("false"),
          List.of("true"),
          List.of("-1e999", "-2e999"),
          List.of("-9223372036854775808", "-9.223372036854775808e18"),
          List.of("-9223372036854775807"),
          List.of("-0.5", "-5e-1"),
          List.of("0", "-0", "0.0", "-0.0"),
          List.of("100", "100.0", "1e2"),
          List.of("9007199254740992", "9007199254740992.0"),
          List.of("9007199254740993"),
          List.of("9223372036854775807"),
          List.of("9.223372036854776E18", "9223372036854775808"),
          List.of("18446744073709551614"),
          List.of("18446744073709551615"),
          List.of("1" + "0".repeat(39) + "1"),
          List.of("1" + "0".repeat(39) + "2"),
          List.of("\"\""),
          List.of("\"\\n/\"", "\"\\u000a\\/\""),
          List.of("\"100\""),
          List.of("\"x?\""),
          List.of("\"x\\ud83d\"", "\"x\\uD83D\""),
          List.of("\"x\\ud83e\""),
          List.of("\"x😀\"", "\"x\\ud83d\\ude00\""),
          List.of("\"é\"", "\"\\u00e9\""),
          List.of("[\"\\ud83d\",18446744073709551615]"),
          List.of("[1,null,[]]", "[ 1.0, null, [ ] ]"),
          List.of("{\"a\":1,\"b\":{}}", "{\"b\": {}, \"a\": 1, \"a\": 2}"));

  private static Column encode(Encoding encoding, String value) {
    ColumnBuilder documents = new ColumnBuilder(DataType.JSON, /* dim= */ 0, 1);
    documents.addBytes(("{\"k\": " + value + "}").getBytes(UTF_8));
    return JsonSortKeys.encode(
        Reduction.Input.of(FIELD, List.of("k"), encoding), documents.build());
  }

  private static String decode(Column key) {
    return JsonSortKeys.decode(new TreeMap<>(Map.of("k", key))).stringAt(0);
  }

  @Test
  void equalValuesHaveOneKeyAndKeysSortAsValuesDo() {
    byte[] previous = {};
    for (List<String> spellings : VALUES) {
      Column key = encode(Encoding.GROUP_KEY, spellings.getFirst());
      assertThat(Arrays.compareUnsigned(previous, key.bytesAt(0))).as("%s", spellings).isNegative();
      assertThat(decode(key)).isEqualTo("{\"k\":" + spellings.getFirst() + "}");
      for (String spelling : spellings) {
        assertThat(encode(Encoding.GROUP_KEY, spelling).bytesAt(0))
            .as(spelling)
            .isEqualTo(key.bytesAt(0));
      }
      previous = key.bytesAt(0);
    }
  }

  @Test
  void valueWithoutAnEncodingIsNull() {
    assertThat(encode(Encoding.GROUP_KEY, "null").isNull(0)).isTrue();
    assertThat(encode(Encoding.SORT_KEY, "[1]").isNull(0)).isTrue();
    assertThat(encode(Encoding.NUMBER, "\"1\"").isNull(0)).isTrue();
    assertThat(encode(Encoding.NUMBER, "3").doubleAt(0)).isEqualTo(3);
  }

  @Test
  void deepValueDoesNotOverflowTheStack() {
    String deep = "[".repeat(20_000) + "]".repeat(20_000);

    assertThat(decode(encode(Encoding.GROUP_KEY, deep))).contains(deep);
  }
}
