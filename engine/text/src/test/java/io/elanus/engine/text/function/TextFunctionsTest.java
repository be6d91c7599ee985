package io.elanus.engine.text.function;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.TermId;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the sparse vectors that a BM25 function produces.
class TextFunctionsTest {
  private static final FieldSchema LANGUAGE = FieldSchema.of(100, "lang", DataType.VARCHAR);
  private static final FieldSchema TERMS =
      FieldSchema.of(102, "terms", DataType.SPARSE_FLOAT_VECTOR);

  private static TextFunctions functions(Map<String, String> textParams) {
    FieldSchema text = FieldSchema.of(101, "text", DataType.VARCHAR).withTypeParams(textParams);
    FunctionSchema bm25 =
        new FunctionSchema(
            100, "f", "", FunctionType.BM25, List.of("text"), List.of("terms"), Map.of());
    return new TextFunctions(
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(LANGUAGE, text, TERMS),
            List.of(),
            List.of(bm25)));
  }

  private static Column strings(@Nullable String... values) {
    ColumnBuilder out = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, values.length);
    for (String value : values) {
      if (value == null) {
        out.addNull();
      } else {
        out.addString(value);
      }
    }
    return out.build();
  }

  private static Map<Long, Float> counts(Column rows, int row) {
    Map<Long, Float> counts = new TreeMap<>();
    ByteBuffer bytes = ByteBuffer.wrap(rows.bytesAt(row)).order(ByteOrder.LITTLE_ENDIAN);
    long last = -1;
    while (bytes.hasRemaining()) {
      long term = Integer.toUnsignedLong(bytes.getInt());
      assertThat(term).isGreaterThan(last);
      last = term;
      counts.put(term, bytes.getFloat());
    }
    return counts;
  }

  private static Column computed(TextFunctions functions, Column languages, Column texts) {
    ColumnBatch rows =
        functions.complete(
            new ColumnBatch(
                texts.rows(), Map.of(LANGUAGE.id(), languages, new FieldId(101), texts)),
            _ -> {});
    return Objects.requireNonNull(rows.column(TERMS.id()));
  }

  @Test
  void workingMemoryCoversLongestAnalyzedTextValue() {
    FieldSchema plain = FieldSchema.of(101, "plain", DataType.TEXT);
    FieldSchema matched =
        FieldSchema.of(102, "matched", DataType.TEXT)
            .withTypeParams(Map.of("enable_match", "true"));
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(plain, matched),
            List.of(),
            List.of());
    Map<FieldSchema, Column> columns =
        Map.of(plain, strings("not analyzed"), matched, strings("abcd", null, "ééé"));

    assertThat(TextFunctions.workingBytes(schema, columns::get))
        .isEqualTo(4L * Analyzer.WORKING_BYTES);
    assertThat(TextFunctions.workingBytes(schema, _ -> null)).isZero();
  }

  @Test
  void computesTermFrequencies() {
    Column terms =
        computed(
            functions(Map.of()), strings("", "", ""), strings("To be, or not to be", "", null));

    assertThat(counts(terms, 0))
        .isEqualTo(
            Map.of(
                TermId.of("to"),
                2f,
                TermId.of("be"),
                2f,
                TermId.of("or"),
                1f,
                TermId.of("not"),
                1f));
    assertThat(counts(terms, 1)).isEmpty();
    assertThat(counts(terms, 2)).isEmpty();
    assertThat(terms.hasNulls()).isFalse();
  }

  @Test
  void selectsAnalyzerPerRow() {
    String multiParams =
        """
        {"by_field": "lang", "analyzers": {"default": {"type": "standard"}, "en": {"type": "english"}},
         "alias": {"english": "en"}}\
        """;

    TextFunctions functions = functions(Map.of("multi_analyzer_params", multiParams));
    Column terms =
        computed(
            functions, strings("de", "en", "english"), strings("running", "running", "running"));
    Column queries =
        Objects.requireNonNull(functions.of(TERMS)).encodeQueries(List.of("running"), "en");

    assertThat(counts(terms, 0)).containsOnlyKeys(TermId.of("running"));
    assertThat(counts(terms, 1)).containsOnlyKeys(TermId.of("run"));
    assertThat(counts(terms, 2)).containsOnlyKeys(TermId.of("run"));
    assertThat(counts(queries, 0)).containsOnlyKeys(TermId.of("run"));
  }
}
