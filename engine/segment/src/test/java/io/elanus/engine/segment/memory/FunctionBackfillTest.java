package io.elanus.engine.segment.memory;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FieldSchema.DefaultValue;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.function.TextFunctions;
import java.io.IOException;
import java.lang.foreign.ValueLayout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests reading function outputs from segments that predate the function.
///
/// `OLD` has a key and a text; `NEW` adds a BM25 and a MinHash function. Rows 3, 13, 23 and so on
/// contain the word "rare" and their row number.
class FunctionBackfillTest {
  private static final int ROWS = 5000; // Spans several chunks and backfill batches.
  private static final int WITH_TERM = ROWS / 10;
  private static final HybridTs TICK = new HybridTs(10);

  private static final FieldSchema KEY =
      FieldSchema.of(100, "pk", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final FieldSchema TEXT = FieldSchema.of(101, "text", DataType.VARCHAR);
  private static final FieldSchema TERMS = output(102, "terms", DataType.SPARSE_FLOAT_VECTOR);
  private static final FieldSchema SIGNATURE =
      output(103, "signature", DataType.BINARY_VECTOR).withTypeParams(Map.of("dim", "64"));

  private static final CollectionSchema OLD =
      new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 0, List.of(KEY, TEXT));
  private static final CollectionSchema NEW =
      OLD.nextVersion(
          List.of(KEY, TEXT, TERMS, SIGNATURE),
          List.of(),
          List.of(
              function(FunctionType.BM25, "terms", Map.of()),
              function(FunctionType.MIN_HASH, "signature", Map.of("num_hashes", "2"))));

  private final MemoryObjectStore store = new MemoryObjectStore();

  private static FieldSchema output(long id, String name, DataType type) {
    return FieldSchema.of(id, name, type)
        .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true));
  }

  private static FunctionSchema function(
      FunctionType type, String output, Map<String, String> params) {
    return new FunctionSchema(100, output, "", type, List.of("text"), List.of(output), params);
  }

  private static ColumnBatch rows() {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, ROWS);
    ColumnBuilder strings = new ColumnBuilder(DataType.VARCHAR, 0, ROWS);
    for (int i = 0; i < ROWS; i++) {
      keys.addInteger(i);
      strings.addString(i % 10 == 3 ? "a rare word " + i : "common words");
    }
    return new ColumnBatch(ROWS, Map.of(KEY.id(), keys.build(), TEXT.id(), strings.build()));
  }

  private Segment stored(CollectionSchema schema, ColumnBatch rows) {
    SegmentWriter writer = new SegmentWriter(store, "segments/1", schema);
    writer.add(rows, TICK);
    writer.finish();
    return SealedSegment.open(store, "segments/1");
  }

  private static Segment growing(CollectionSchema schema) {
    GrowingSegment segment = new GrowingSegment(schema);
    segment.append(rows(), TICK);
    return segment;
  }

  private static void assertHasOutputs(Segment segment) {
    Selection all = segment.select(TICK, null);
    Column query =
        requireNonNull(new TextFunctions(NEW).of(TERMS)).encodeQueries(List.of("rare 4993"), "");
    TopK best = new TopK();
    segment.search(
        new SearchSpec(TERMS.id(), MetricType.IP, query, /* k= */ 3, Map.of()),
        all,
        0,
        1,
        new TopK[] {best});
    assertThat(best.size()).isEqualTo(3);
    assertThat(best.rowAt(0)).isEqualTo(4993);

    TermStatistics statistics = new TermStatistics(new int[] {(int) TermId.of("rare")});
    segment.collectTermStatistics(TERMS.id(), all, statistics);
    assertThat(statistics.docCount()).isEqualTo(ROWS);
    assertThat(statistics.docFreqs()).containsExactly(WITH_TERM);

    int[] subset = {4, 4993};
    ColumnBatch complete = new TextFunctions(NEW).complete(rows(), _ -> {}).take(subset);
    ColumnBatch read = segment.fetch(subset, List.of(SIGNATURE));
    assertThat(signatures(read)).isEqualTo(signatures(complete));
    segment.release();
  }

  private static byte[] signatures(ColumnBatch rows) {
    return requireNonNull(rows.column(SIGNATURE.id())).data().toArray(ValueLayout.JAVA_BYTE);
  }

  @Test
  void backfillsGrowingSegment() {
    Segment segment = growing(OLD);
    segment.updateSchema(NEW);
    segment.updateSchema(NEW);

    assertHasOutputs(segment);
  }

  @Test
  void backfillStopsWithItsReaderAndIsCompletedByTheNext() {
    Segment segment = growing(OLD);
    segment.updateSchema(NEW);
    Cancellation cancellation = new Cancellation();
    DbException reason = DbException.of(ErrorCode.CANCELED);
    cancellation.cancel(reason);

    try (var _ = WorkScope.cancelledBy(cancellation)) {
      assertThatThrownBy(() -> segment.fetch(new int[] {4}, List.of(SIGNATURE))).isSameAs(reason);
    }

    assertHasOutputs(segment);
  }

  @Test
  void backfillsSealedSegment() {
    Segment segment = stored(OLD, rows());
    segment.updateSchema(NEW);

    assertHasOutputs(segment);
  }

  @Test
  void discardsWhatWasComputedFromAnOverwrittenFile(@TempDir Path directory) throws IOException {
    FieldSchema matched =
        TEXT.withTypeParams(Map.of("enable_analyzer", "true", "enable_match", "true"));
    CollectionSchema schema = OLD.nextVersion(List.of(KEY, matched), List.of(), List.of());
    LocalObjectStore files = new LocalObjectStore(directory);
    SegmentWriter writer = new SegmentWriter(files, "segments/1", OLD);
    writer.add(rows(), TICK);
    writer.finish();
    SealedSegment segment = SealedSegment.open(files, "segments/1");
    segment.updateSchema(NEW);
    segment.verifyAll();
    SegmentFilter rare = SegmentFilter.compile("text_match(text, 'rare')", schema);
    Path file = directory.resolve("segments/1/compound");
    String intact = Files.readString(file, ISO_8859_1);

    Files.writeString(file, intact.replace("rare", "ripe"), ISO_8859_1, StandardOpenOption.WRITE);
    assertThat(segment.select(TICK, rare).isEmpty()).isTrue();
    segment.fetch(new int[] {4}, List.of(TERMS, SIGNATURE));
    // The block cache repairs a file in place, and then reports a fault.
    Files.writeString(file, intact, ISO_8859_1, StandardOpenOption.WRITE);
    segment.discardDerived();

    assertThat(segment.select(TICK, rare).cardinality()).isEqualTo(WITH_TERM);
    assertHasOutputs(segment);
  }

  @Test
  void computesMissingOutputsOnWrite() {
    assertHasOutputs(growing(NEW));
    assertHasOutputs(stored(NEW, rows()));
  }

  /// Writes `count` copies of `text` without the functions' outputs, with 8 MB of heap for tasks.
  private SealedSegment writtenInSmallHeap(CollectionSchema schema, int count, String text) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, count);
    ColumnBuilder strings = new ColumnBuilder(DataType.VARCHAR, 0, count);
    for (int i = 0; i < count; i++) {
      keys.addInteger(i);
      strings.addString(text);
    }
    MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 16 << 20, /* offHeapBytes= */ 1 << 30);
    try (Workspace task = Workspace.open(budget, "a flush", Cancellation.NONE);
        var _ = WorkScope.of(task)) {
      SegmentWriter writer = new SegmentWriter(store, "segments/1", schema);
      writer.add(
          new ColumnBatch(count, Map.of(KEY.id(), keys.build(), TEXT.id(), strings.build())), TICK);
      writer.finish(task);
    }
    assertThat(budget.reservedBytes()).isZero();
    return SealedSegment.open(store, "segments/1");
  }

  private static long termCount(Segment segment) {
    TermStatistics statistics = new TermStatistics(new int[0]);
    segment.collectTermStatistics(TERMS.id(), segment.select(TICK, null), statistics);
    segment.release();
    return statistics.sumTotalTermFreq();
  }

  @Test
  void heapDoesNotGrowWithTheTermsOfText() {
    SealedSegment segment = writtenInSmallHeap(NEW, 1, "a b c ".repeat(300_000));

    Column sameShingles =
        requireNonNull(new TextFunctions(NEW).of(SIGNATURE))
            .encodeQueries(List.of("a b c a b"), "");
    assertThat(signatures(segment.columns()))
        .isEqualTo(sameShingles.data().toArray(ValueLayout.JAVA_BYTE));
    assertThat(requireNonNull(segment.column(TERMS.id())).lengthBytesAt(0)).isEqualTo(3 * 8);
    assertThat(termCount(segment)).isEqualTo(900_000);
  }

  @Test
  @Tag("full")
  void heapDoesNotGrowWithTheRowsOfSegment() {
    String text = IntStream.range(0, 1000).mapToObj(Integer::toString).collect(joining(" "));

    assertThat(termCount(writtenInSmallHeap(NEW, 1200, text))).isEqualTo(1_200_000);
  }

  @Test
  void storedTextBeyondTheExpansionLimitIsCutOff() {
    String filters = Collections.nCopies(9, "{'type':'synonym','synonyms':['a,b,c,d']}").toString();
    String params = "{'tokenizer':'standard','filter':" + filters + "}";
    FieldSchema text = TEXT.withTypeParams(Map.of("analyzer_params", params.replace('\'', '"')));
    CollectionSchema schema =
        NEW.nextVersion(List.of(KEY, text, TERMS, SIGNATURE), List.of(), NEW.functions());

    assertThat(termCount(writtenInSmallHeap(schema, 1, "a"))).isBetween(1L, 20_000L);
  }

  @Test
  void rewritePersistsBackfilledOutputs() {
    SealedSegment old = (SealedSegment) stored(OLD, rows());
    old.updateSchema(NEW);

    Segment written = stored(NEW, old.columns());

    assertHasOutputs(written);
  }

  @Test
  void usesDefaultOfLaterAddedInput() {
    FieldSchema title =
        new FieldSchema(
            TEXT.id(),
            "text",
            "",
            DataType.VARCHAR,
            null,
            TEXT.flags(),
            Map.of(),
            new DefaultValue.Text("untitled"));
    CollectionSchema schema =
        NEW.nextVersion(List.of(KEY, title, TERMS), List.of(), List.of(NEW.functions().getFirst()));
    GrowingSegment segment =
        new GrowingSegment(
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 0, List.of(KEY)));
    segment.append(rows(), TICK);
    segment.updateSchema(schema);

    TermStatistics statistics = new TermStatistics(new int[] {(int) TermId.of("untitled")});
    segment.collectTermStatistics(TERMS.id(), segment.select(TICK, null), statistics);

    assertThat(statistics.docFreqs()).containsExactly(ROWS);
    segment.release();
  }
}
