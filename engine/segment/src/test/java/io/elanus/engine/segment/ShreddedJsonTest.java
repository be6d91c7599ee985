package io.elanus.engine.segment;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.json.JsonPathReader;
import io.elanus.engine.expr.json.JsonPredicates;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.expr.json.ShreddedScan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.ContainsMode;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.Value;
import io.elanus.engine.segment.format.MappedFile;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.format.ShreddedFile;
import io.elanus.engine.segment.format.TermFile;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.memory.SegmentArena;
import io.elanus.engine.segment.memory.ShreddedPaths;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.HostileJson;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests that filters on shredded JSON match the same rows as on the documents, and that they
/// hardly need the documents.
class ShreddedJsonTest {
  private static final FieldId KEY = new FieldId(100);
  private static final FieldId META = new FieldId(101);
  private static final HybridTs TS = new HybridTs(10);
  private static final int FILTERS_PER_ROUND = 200;
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ false,
          1,
          List.of(
              FieldSchema.of(KEY.value(), "id", DataType.INT64)
                  .withFlags(FieldSchema.Flags.PRIMARY_KEY),
              FieldSchema.of(META.value(), "meta", DataType.JSON)
                  .withFlags(FieldSchema.Flags.NULLABLE)));

  private final MemoryObjectStore store = new MemoryObjectStore();
  private int objects;

  private static ColumnBatch batch(int from, int to, IntFunction<@Nullable String> documents) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, to - from);
    ColumnBuilder meta = new ColumnBuilder(DataType.JSON, 0, to - from);
    for (int row = from; row < to; row++) {
      keys.addInteger(row);
      String document = documents.apply(row);
      if (document == null) {
        meta.addNull();
      } else {
        meta.addString(document);
      }
    }
    return new ColumnBatch(to - from, Map.of(KEY, keys.build(), META, meta.build()));
  }

  private static Column meta(ColumnBatch batch) {
    return requireNonNull(batch.column(META));
  }

  private SealedSegment seal(ColumnBatch batch) {
    String path = "segment" + objects++;
    SegmentWriter writer = new SegmentWriter(store, path, SCHEMA);
    writer.add(batch, TS);
    writer.finish();
    return SealedSegment.open(store, path);
  }

  private MemorySegment object(ColumnBatch batch, Workspace task) {
    String key = "shredded" + objects++;
    ShreddedFile.write(store, key, META, meta(batch), task);
    return store.map(key, Arena.ofAuto());
  }

  private MappedFile file(ColumnBatch batch) {
    return TermFile.open("shredded", object(batch, Workspace.UNTRACKED), batch.rows());
  }

  private static int[] select(Segment segment, String filter) {
    return segment.select(TS, SegmentFilter.compile(filter, SCHEMA)).toRows();
  }

  @Test
  void matchesTheSameRowsAsTheDocuments() {
    Seeds.forEach(
        "matchesTheSameRowsAsTheDocuments",
        Scale.rounds(4, 25_000 / FILTERS_PER_ROUND),
        rng -> {
          HostileJson json = new HostileJson(rng);
          int rows =
              100 + rng.nextInt(Seeds.oneIn(rng, Scale.of(3, 10)) ? 6000 : Scale.of(1500, 600));
          // Padding makes blocks smaller than the chunks of a scan.
          String padding = Seeds.oneIn(rng, 4) ? " ".repeat(rng.nextInt(3000)) : "";
          @Nullable String[] documents = new String[rows];
          for (int row = 0; row < rows; row++) {
            documents[row] = Seeds.oneIn(rng, 30) ? null : json.document() + padding;
          }
          compare(json, documents);
        });
  }

  private void compare(HostileJson json, @Nullable String[] documents) {
    ColumnBatch all = batch(0, documents.length, row -> documents[row]);
    SealedSegment withFile = seal(all);
    withFile.attachTerms(file(all));
    SealedSegment withoutFile = seal(all);
    GrowingSegment growing = new GrowingSegment(SCHEMA);
    int selective = 0;
    for (int i = 1; i <= FILTERS_PER_ROUND; i++) {
      int grown = Math.min(all.rows(), 2 * i * all.rows() / FILTERS_PER_ROUND);
      if (grown > growing.rows()) {
        growing.append(batch(growing.rows(), grown, row -> documents[row]), TS);
      }
      String filter = validFilter(json);
      SegmentFilter compiled = requireNonNull(SegmentFilter.compile(filter, SCHEMA));
      BitSet expected = BitSet.valueOf(compiled.predicate().evaluate(ColumnSource.of(all)));
      assertSelects(withFile, filter, expected);
      // The first scan of a path parses the documents, and the second shreds it.
      for (int scan = 0; scan < 2; scan++) {
        assertSelects(i % 2 == 0 ? withoutFile : growing, filter, expected);
      }
      selective += expected.isEmpty() || expected.cardinality() > all.rows() * 0.9 ? 0 : 1;
    }
    assertThat(selective).isGreaterThan(FILTERS_PER_ROUND / 4);
    List.of(withFile, withoutFile, growing).forEach(Segment::release);
  }

  private static String validFilter(HostileJson json) {
    while (true) {
      String filter = json.filter("meta");
      try {
        if (SegmentFilter.compile(filter, SCHEMA) != null) {
          return filter;
        }
      } catch (DbException rejected) {
        // The generator ignores some of the type rules.
      }
    }
  }

  private static void assertSelects(Segment segment, String filter, BitSet expected) {
    BitSet wrong = expected.get(0, segment.rows());
    IntStream.of(select(segment, filter)).forEach(wrong::flip);
    assertThat(wrong.nextSetBit(0)).as("first wrong row of %s", filter).isEqualTo(-1);
  }

  @Test
  void castsShreddedStrings() {
    // The longer strings are truncated in the subcolumn.
    ColumnBatch batch =
        batch(
            0,
            3000,
            row ->
                List.of("{\"a\":\"%d\"}", "{\"a\":%d}", "{\"a\":\"%0300d kg\"}", "{\"a\":\"x%d\"}")
                    .get(row % 4)
                    .formatted(row));
    SealedSegment segment = seal(batch);
    segment.attachTerms(file(batch));

    assertThat(select(segment, "string_to_double(7 < meta['a'] < 13)"))
        .containsExactly(8, 9, 10, 12);
    assertThat(select(segment, "string_to_double(meta['a'] in [4, 6, 7, 'x11'])"))
        .containsExactly(4, 6, 11);
    assertThat(select(segment, "string_to_double(meta['a'] != 8)")).hasSize(2999).doesNotContain(8);
    segment.release();
  }

  @Test
  void readsAnAttachedFileInsteadOfTheDocuments() {
    SealedSegment segment = seal(batch(0, 5000, row -> "{\"a\":" + row + "}"));

    // The values of other documents show which source a filter reads.
    segment.attachTerms(file(batch(0, 5000, row -> "{\"a\":" + (row + 1) + "}")));
    assertThat(select(segment, "meta['a'] == 4500")).containsExactly(4499);

    segment.detachTerms(META);
    assertThat(select(segment, "meta['a'] == 4500")).containsExactly(4500);
    segment.release();
  }

  @Test
  void growingSegmentShredsAPathOnItsSecondScan() {
    MemoryBudget budget = new MemoryBudget(1 << 30, 1 << 30);
    GrowingSegment segment = new GrowingSegment(SCHEMA, budget);
    segment.append(batch(0, 1000, row -> "{\"a\":" + row + "}"), TS);

    assertThat(select(segment, "meta['a'] == 1")).containsExactly(1);
    long before = budget.segmentCache().sizeBytes();
    assertThat(select(segment, "meta['a'] == 2")).containsExactly(2);
    assertThat(budget.segmentCache().sizeBytes()).isGreaterThan(before + 2000);

    segment.release();
    assertThat(budget.segmentCache().sizeBytes()).isZero();
  }

  @Test
  void shredsAppendedRowsOnceParsingThemHasCostAsMuch() {
    try (SegmentArena arena = new SegmentArena(MemoryBudget.unlimited())) {
      ShreddedPaths paths = new ShreddedPaths(arena);
      Column first = meta(batch(0, 900, _ -> "{\"a\":1}"));
      Column grown = meta(batch(0, 1000, _ -> "{\"a\":1}"));
      assertThat(paths.get(first, List.of("a"), 0, 900)).isNull();
      assertThat(paths.get(first, List.of("a"), 0, 900)).isNotNull();

      for (int scan = 0; scan < 10; scan++) {
        assertThat(requireNonNull(paths.get(grown, List.of("a"), 0, 1000)).rows()).isEqualTo(900);
      }
      assertThat(requireNonNull(paths.get(grown, List.of("a"), 0, 1000)).rows()).isEqualTo(1000);
    }
  }

  private record Scanned(int matches, int undecided, long bytesRead) {}

  /// Scans without access to the documents.
  private static Scanned scan(
      ShreddedJson shredded, JsonPathReader.ValuePredicate predicate, String... path) {
    return scan(shredded, _ -> null, predicate, path);
  }

  private static Scanned scan(
      ShreddedJson shredded,
      IntFunction<@Nullable ByteBuffer> documents,
      JsonPathReader.ValuePredicate predicate,
      String... path) {
    ShreddedScan scan =
        new ShreddedScan(shredded, List.of(path), predicate, shredded.rows(), documents);
    long[] matches = new long[shredded.rows() / Long.SIZE];
    long[] undecided = new long[matches.length];
    scan.evaluate(0, matches.length, matches, undecided);
    return new Scanned(
        BitSet.valueOf(matches).cardinality(),
        BitSet.valueOf(undecided).cardinality(),
        scan.bytesRead());
  }

  private static JsonPredicates.Compare equalTo(Value value) {
    return new JsonPredicates.Compare(CompareOp.EQ, value);
  }

  @Test
  void decidesTypicalMetadataFromAFewBytesPerRow() {
    int rows = 6400;
    String text = "lorem ipsum ".repeat(80);
    ColumnBatch batch =
        batch(
            0,
            rows,
            row ->
                """
                {"text":"%d%s","year":%d,"doc":{"path":"/docs/%d.pdf"},"tags":["t%d","x"]%s}\
                """
                    .formatted(
                        row, text, row % 20, row % 100, row % 10, row % 20 == 0 ? ",\"k\":1" : ""));
    ShreddedJson shredded = requireNonNull(ShreddedFile.read(file(batch), rows));
    var contains = new JsonPredicates.Contains(ContainsMode.ALL, List.of(Value.of("t3")));
    var like = new JsonPredicates.Matches(LikePattern.of("/docs/7%"), /* whenNoString= */ false);

    List<Scanned> scans =
        List.of(
            scan(shredded, equalTo(Value.of(3)), "year"),
            scan(shredded, like, "doc", "path"),
            scan(shredded, contains, "tags"),
            scan(shredded, equalTo(Value.of("x")), "tags", "1"),
            scan(shredded, new JsonPredicates.Exists(), "k"),
            scan(shredded, new JsonPredicates.Exists(), "absent"));

    assertThat(scans).extracting(Scanned::matches).containsExactly(320, 704, 640, rows, 320, 0);
    assertThat(scans).allMatch(each -> each.undecided == 0 && each.bytesRead < 3L * rows);
    assertThat(scan(shredded, equalTo(Value.of(17 + text)), "text").undecided).isOne();
    assertThat(shredded.sizeBytes()).isLessThan(70L * rows);
  }

  /// Returns a document whose strings are truncated. Some recur at other offsets, or have escapes.
  private static String withLongStrings(int row) {
    String escape = List.of("", "é", "\\n", "\\u00e9\\\"").get(row % 4);
    String url = "https://files.example.com/" + "shared/".repeat(9) + escape + row % 2900 + ".pdf";
    return "{\"text\":\"%s%d\",%s\"url\" : \"%s\" ,\"links\":[1, \"%s\"]}"
        .formatted("lorem ipsum ".repeat(40), row, " ".repeat(row % 7), url, url);
  }

  @Test
  void decidesTruncatedStringsWithoutParsingTheirDocuments() {
    int rows = 6400;
    ColumnBatch batch = batch(0, rows, ShreddedJsonTest::withLongStrings);
    ShreddedJson shredded = requireNonNull(ShreddedFile.read(file(batch), rows));
    IntFunction<@Nullable ByteBuffer> unparsable =
        row -> ByteBuffer.wrap(meta(batch).bytesAt(row)).put(0, (byte) '?');
    var like = new JsonPredicates.Matches(LikePattern.of("%77.pdf"), /* whenNoString= */ false);

    assertThat(scan(shredded, like, "url").undecided).isGreaterThan(rows / 4);
    Scanned scanned = scan(shredded, unparsable, like, "url");

    assertThat(scanned.undecided).isZero();
    assertThat(scanned.matches).isEqualTo(rows / 100);
  }

  @Test
  void truncatedStringsMatchTheSameRowsAsTheDocuments() {
    ColumnBatch batch = batch(0, 9000, ShreddedJsonTest::withLongStrings);
    SealedSegment sealed = seal(batch);
    sealed.attachTerms(file(batch));
    GrowingSegment growing = new GrowingSegment(SCHEMA);
    growing.append(batch, TS);
    String folder = "https://files.example.com/" + "shared/".repeat(9);
    List<String> filters =
        List.of(
            "meta['url'] like '%s1%%'".formatted(folder),
            "meta['url'] like '%é1_.pdf'",
            "meta['url'] like '%é\"%'",
            "not meta['text'] like '%m 12%'",
            "meta['url'] == '%sé5.pdf'".formatted(folder),
            "meta['url'] != '%s8.pdf'".formatted(folder),
            "'%s2' < meta['url'] <= '%s4.pdf'".formatted(folder, folder),
            "meta['url'] in ['%s\\n6.pdf', 'x']".formatted(folder),
            "json_contains(meta['links'], '%s12.pdf')".formatted(folder),
            "id %% 3 == 0 and meta['links'][1] >= '%s7'".formatted(folder));

    for (String filter : filters) {
      SegmentFilter compiled = requireNonNull(SegmentFilter.compile(filter, SCHEMA));
      BitSet expected = BitSet.valueOf(compiled.predicate().evaluate(ColumnSource.of(batch)));
      assertThat(expected.cardinality()).as(filter).isBetween(1, batch.rows() - 1);
      for (Segment segment : List.of(sealed, growing, growing, growing)) {
        assertSelects(segment, filter, expected);
      }
    }
    sealed.release();
    growing.release();
  }

  @Test
  void keepsFrequentKeysAmongHundredThousandOthersWithinItsBudget() {
    int rows = 2048;
    int keysPerRow = Scale.of(100, 4000);
    // The frequent key comes last in its documents, and first occurs after 50,000 others.
    IntFunction<@Nullable String> documents =
        row ->
            IntStream.range(row * keysPerRow, (row + 1) * keysPerRow)
                .mapToObj(key -> "\"k" + key % 100_000 + "\":1")
                .collect(Collectors.joining(",", "{", row < 512 ? "}" : ",\"year\":7}"));
    ColumnBatch batch = batch(0, rows, documents);
    MemoryBudget budget = new MemoryBudget(128 << 20, 128 << 20);
    MappedFile file;
    try (Workspace task = Workspace.open(budget, "the build", Cancellation.NONE)) {
      file = TermFile.open("shredded", object(batch, task), rows);
    }
    ShreddedJson shredded = requireNonNull(ShreddedFile.read(file, rows));

    assertThat(budget.reservedBytes()).isZero();
    assertThat(shredded.sizeBytes()).isLessThan(meta(batch).sizeBytes() * 3 / 4);
    Scanned year = scan(shredded, equalTo(Value.of(7)), "year");
    assertThat(year.matches).isGreaterThan((rows - 512) * 9 / 10);
    SealedSegment segment = seal(batch);
    segment.attachTerms(file);
    for (String key : List.of("year", "k0", "k5000", "k99999")) {
      assertThat(select(segment, "meta['" + key + "'] > 0"))
          .isNotEmpty()
          .containsExactly(
              IntStream.range(0, rows)
                  .filter(row -> meta(batch).stringAt(row).contains('"' + key + '"'))
                  .toArray());
    }
    segment.release();
  }

  @Test
  void smallBlocksDoNotMultiplyTheSizeOfRareKeys() {
    // The first documents make all blocks small.
    String large = "{\"a\":\"" + "x".repeat(60_000) + "\"}";
    String small = "{\"%0200d\":[" + "1,".repeat(31) + "2]}";
    ColumnBatch batch = batch(0, 2048, row -> row < 128 ? large : small.formatted(row));
    MappedFile file = file(batch);

    assertThat(file.entry().sizeBytes()).isLessThan(meta(batch).sizeBytes());
    SealedSegment segment = seal(batch);
    segment.attachTerms(file);
    assertThat(select(segment, "json_contains(meta['%0200d'], 2)".formatted(700)))
        .containsExactly(700);
    segment.release();
  }

  @Test
  void usesSmallerBlocksIfTheValuesOfOneExceedTheBudget() {
    int rows = 4096;
    IntFunction<@Nullable String> documents =
        row ->
            IntStream.range(row, row + 50)
                .mapToObj(token -> "\"t" + token + '"')
                .collect(Collectors.joining(",", "{\"tokens\":[", "]}"));
    ColumnBatch batch = batch(0, rows, documents);
    MemoryBudget budget = new MemoryBudget(32 << 20, 32 << 20);
    MappedFile file;
    try (Workspace task = Workspace.open(budget, "the build", Cancellation.NONE)) {
      file = TermFile.open("shredded", object(batch, task), rows);
    }

    var contains = new JsonPredicates.Contains(ContainsMode.ALL, List.of(Value.of("t2050")));
    Scanned scanned = scan(requireNonNull(ShreddedFile.read(file, rows)), contains, "tokens");
    assertThat(scanned.matches).isEqualTo(50);
    assertThat(scanned.undecided).isZero();
    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void leavesMalformedDocumentsToTheParser() {
    ColumnBatch batch = batch(0, 100, row -> row == 7 ? "{\"a\":1,\"b\":[" : "{\"a\":2}");
    SealedSegment segment = seal(batch);
    segment.attachTerms(file(batch));

    assertThat(select(segment, "meta['a'] == 1")).containsExactly(7);
    assertThatThrownBy(() -> select(segment, "meta['c'] == 1"))
        .hasMessageContaining("stored JSON can't be parsed");
    segment.release();
  }

  @Test
  void rejectsACorruptSubcolumnOnFirstUse() {
    ColumnBatch batch = batch(0, 8000, row -> "{\"a\":" + row + "}");
    byte[] object = object(batch, Workspace.UNTRACKED).toArray(ValueLayout.JAVA_BYTE);
    object[object.length / 2] ^= 1;
    SealedSegment segment = seal(batch);
    segment.attachTerms(TermFile.open("shredded", MemorySegment.ofArray(object), batch.rows()));

    assertThatThrownBy(() -> select(segment, "meta['a'] == 1"))
        .hasMessageContaining("object shredded");
    segment.release();
  }

  @Test
  void emptyDocumentsNeedNoFile() {
    assertThat(ShreddedFile.isNeeded(meta(batch(0, 100, _ -> "{}")))).isFalse();
    assertThat(ShreddedFile.isNeeded(meta(batch(0, 100, row -> row == 0 ? "{\"a\":1}" : "{}"))))
        .isTrue();
  }
}
