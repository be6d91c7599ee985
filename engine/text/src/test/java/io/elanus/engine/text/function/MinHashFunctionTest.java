package io.elanus.engine.text.function;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests MinHash signatures and parameter validation.
class MinHashFunctionTest {
  private static final FieldSchema TEXT = FieldSchema.of(101, "text", DataType.VARCHAR);
  private static final FieldSchema SIGNATURE =
      FieldSchema.of(102, "signature", DataType.BINARY_VECTOR).withTypeParams(Map.of("dim", "128"));

  private static TextFunctions functions(Map<String, String> params) {
    FunctionSchema function =
        new FunctionSchema(
            100, "f", "", FunctionType.MIN_HASH, List.of("text"), List.of("signature"), params);
    return new TextFunctions(
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(TEXT, SIGNATURE),
            List.of(),
            List.of(function)));
  }

  private static int[] signature(Column column, int row) {
    return column.sliceAt(row).toArray(ValueLayout.JAVA_INT_UNALIGNED);
  }

  private static int[] signature(Map<String, String> params, String text) {
    TextFunction function = Objects.requireNonNull(functions(params).of(SIGNATURE));
    return signature(function.encodeQueries(List.of(text), ""), 0);
  }

  /// The expected values were computed from the definition with reference hash implementations.
  /// Milvus's test suite checks its server in the same way.
  @Test
  void matchesMilvusSignatures() {
    Map<String, String> byteLevel = Map.of("token_level", "char");

    assertThat(signature(byteLevel, "hello wörld"))
        .containsExactly(0x4995caa4, 0x213bc590, 0x10346e09, 0x1822630c);
    assertThat(signature(byteLevel, "ab"))
        .containsExactly(0xb3be52c6, 0x94eaddc4, 0xa7acbb00, 0xeb808500);
    assertThat(signature(Map.of("token_level", "char", "HASH_function", "SHA1"), "hello wörld"))
        .containsExactly(0x23580240, 0x1293e728, 0x367c74a6, 0x39c4933);
    assertThat(signature(Map.of("seed", "42"), "The quick brown fox jumps."))
        .containsExactly(0x34908a56, 0x71cf8e5e, 0x1121255d, 0x894c53fc);
    assertThat(signature(Map.of(), "oneword"))
        .containsExactly(0x2147498a, 0xe649aa8f, 0xf0df665d, 0xd0a1263f);
  }

  @Test
  void rowsAndQueriesHaveTheSameSignatures() {
    TextFunctions functions = functions(Map.of("num_hashes", "4", "shingle_size", "2"));
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 3);
    texts.addString("to be or not to be");
    texts.addNull();
    texts.addString("");

    ColumnBatch rows =
        functions.complete(new ColumnBatch(3, Map.of(TEXT.id(), texts.build())), _ -> {});
    Column signatures = Objects.requireNonNull(rows.column(SIGNATURE.id()));

    assertThat(signature(signatures, 0))
        .isEqualTo(signature(Map.of("num_hashes", "4", "shingle_size", "2"), "to be or not to be"));
    // Null and empty texts have no shingles, so all bits are set.
    assertThat(signature(signatures, 1)).containsOnly(-1);
    assertThat(signature(signatures, 2)).containsOnly(-1);
  }

  @Test
  void longShinglesReserveOnlyTheBuffersThatExist() {
    String text = ("a".repeat(30) + " ").repeat(100_000);
    MemoryPool pool = MemoryBudget.unlimited().pool(MemoryUse.TASKS);
    long[] bytes = {0};
    long[] peak = {0};

    try (var _ =
        WorkScope.metered(
            Cancellation.NONE, pool, more -> peak[0] = Math.max(peak[0], bytes[0] += more))) {
      signature(Map.of("shingle_size", "1000000"), text);
    }

    // The query's copies take four times its length, and the tokenizer 2 MB.
    assertThat(peak[0]).isLessThan(15 * text.length() / 2);
  }

  @ParameterizedTest
  @CsvSource({
    "num_hashes, 0, param num_hashes:0 must be positive",
    "num_hashes, 3, does not match expected dim 96",
    "num_hashes, many, param num_hashes:many is not a number",
    "shingle_size, -1, param shingle_size:-1 must be positive",
    "hash_function, md5, unknown hash function: md5",
    "token_level, line, unknown token_level: line",
    "seed, x, param seed:x is not a number",
  })
  void rejectsInvalidParams(String name, String value, String message) {
    assertThatThrownBy(() -> functions(Map.of(name, value))).hasMessageContaining(message);
  }
}
