package io.elanus.engine.text.terms;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.Columns;
import io.elanus.base.schema.DataType;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.Analyzers;
import io.elanus.testkit.Scale;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests term and phrase queries on lazily built and stored postings.
class TermIndexTest {
  private static final int ROWS = 2 * TermIndex.BLOCK_ROWS + 100;
  private static final Analyzer ANALYZER = Analyzers.of("{\"tokenizer\":\"whitespace\"}");

  private final Random random = new Random(7);

  /// Returns up to `maxWords` one-letter words from `a` to `h`, or null one time in 20.
  private @Nullable String text(int maxWords) {
    if (random.nextInt(20) == 0) {
      return null;
    }
    StringBuilder text = new StringBuilder();
    for (int i = random.nextInt(maxWords + 1); i > 0; i--) {
      // Skews the term distribution.
      text.append((char) ('a' + random.nextInt(1 + random.nextInt(8)))).append(' ');
    }
    return text.toString().strip();
  }

  private static Column column(List<@Nullable String> texts) {
    ColumnBuilder builder = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, texts.size());
    for (String text : texts) {
      if (text == null) {
        builder.addNull();
      } else {
        builder.addString(text);
      }
    }
    return builder.build();
  }

  private static List<String> words(@Nullable String text) {
    return text == null || text.isEmpty() ? List.of() : List.of(text.split(" ", -1));
  }

  private static boolean hasAtLeast(List<String> words, List<String> queryTerms, int minimum) {
    return queryTerms.stream().filter(words::contains).count() >= minimum;
  }

  /// Tries every combination of term positions.
  private static boolean hasPhrase(List<String> words, List<String> queryTerms, int slop) {
    return !queryTerms.isEmpty() && hasPhrase(words, queryTerms, 0, new int[0], slop);
  }

  private static boolean hasPhrase(
      List<String> words, List<String> queryTerms, int next, int[] starts, int slop) {
    if (starts.length > 1) {
      int[] sorted = starts.clone();
      Arrays.sort(sorted);
      if (sorted[sorted.length - 1] - sorted[0] > slop) {
        return false;
      }
    }
    if (next == queryTerms.size()) {
      return true;
    }
    for (int i = 0; i < words.size(); i++) {
      if (words.get(i).equals(queryTerms.get(next))) {
        int[] extended = Arrays.copyOf(starts, starts.length + 1);
        extended[starts.length] = i - next;
        if (hasPhrase(words, queryTerms, next + 1, extended, slop)) {
          return true;
        }
      }
    }
    return false;
  }

  @Test
  void agreesWithBruteForce() {
    List<@Nullable String> texts = new ArrayList<>();
    for (int i = 0; i < ROWS; i++) {
      texts.add(text(12));
    }
    Column column = column(texts);
    TermIndex index = new TermIndex(ROWS, /* stored= */ null);

    for (int round = 0; round < Scale.sample(60); round++) {
      String query = String.valueOf(text(4)).replace("null", "");
      int minimum = 1 + random.nextInt(3);
      int slop = random.nextInt(4);
      for (boolean phrase : new boolean[] {false, true}) {
        TermQuery terms =
            phrase
                ? TermQuery.phrase(ANALYZER, query, slop)
                : TermQuery.atLeast(ANALYZER, query, minimum);
        for (int from = 0; from < ROWS; from += TermIndex.BLOCK_ROWS) {
          int rows = Math.min(TermIndex.BLOCK_ROWS, ROWS - from);
          long[] found = new long[TermIndex.BLOCK_ROWS / 64];
          index.match(terms, column, from, rows, ANALYZER, found);
          long[] all = new long[found.length];
          Arrays.fill(all, -1);
          long[] unindexed = new long[found.length];
          TermIndex.matchUnindexed(terms, column, from, rows, ANALYZER, all, unindexed);
          for (int i = 0; i < rows; i++) {
            List<String> words = words(texts.get(from + i));
            boolean expected =
                phrase
                    ? hasPhrase(words, words(query), slop)
                    : hasAtLeast(words, words(query), minimum);
            assertThat((found[i >> 6] >>> i & 1) != 0)
                .as("%s %s in '%s' of '%s'", terms, query, texts.get(from + i), phrase)
                .isEqualTo(expected);
          }
          assertThat(unindexed).isEqualTo(found);
        }
      }
    }
  }

  /// Covers frequent and rare terms, and positions and row distances of one and of two bytes.
  @ParameterizedTest
  @ValueSource(ints = {12, 62, 66, 300})
  void phrasesAgreeWithBruteForceForAnyFrequencyAndLength(int maxWords) {
    List<List<String>> rows = new ArrayList<>();
    TermBlock block = new TermBlock(Columns.HEAP);
    for (int row = 0; row < TermBlock.ROWS; row++) {
      boolean isInGap = row % 1000 > 800;
      rows.add(skewedWords(isInGap ? 0 : random.nextInt(row % 16 == 0 ? maxWords : 8)));
      block.add(row, String.join(" ", rows.getLast()), ANALYZER);
    }
    block.pack();
    for (int round = 0; round < Scale.sample(150); round++) {
      List<String> phrase = skewedWords(1 + random.nextInt(3));
      int slop = round % 3 == 0 ? random.nextInt(4) : 0;
      long[] expected = new long[TermBlock.ROWS / 64];
      for (int row = 0; row < rows.size(); row++) {
        expected[row >> 6] |= hasPhrase(rows.get(row), phrase, slop) ? 1L << row : 0;
      }
      long[] found = new long[expected.length];
      block.match(TermQuery.phrase(ANALYZER, String.join(" ", phrase), slop), found);
      assertThat(found).as("%s within %d", phrase, slop).isEqualTo(expected);
    }
  }

  private List<String> skewedWords(int count) {
    return IntStream.range(0, count)
        .mapToObj(_ -> "é" + random.nextInt(1 << random.nextInt(9)))
        .toList();
  }

  /// Synonyms can make positions descend.
  @Test
  void advancingAgreesWithReadingEachOccurrence() {
    for (int round = 0; round < Scale.sample(300); round++) {
      PositionPostings postings = new PositionPostings();
      int maxDistance = 1 + random.nextInt(100);
      for (int row = 0; row < TermBlock.ROWS; row += random.nextInt(maxDistance + 1)) {
        postings.add(row, random.nextInt(round % 2 == 0 ? 20 : 140));
      }
      PositionPostings.Reader skipping = postings.read();
      PositionPostings.Reader plain = postings.read();
      for (boolean hasNext = true; hasNext; ) {
        int target = plain.row() + 1 + random.nextInt(500);
        do {
          hasNext = plain.next();
        } while (hasNext && plain.row() < target);
        assertThat(skipping.advance(target)).isEqualTo(hasNext);
        if (hasNext) {
          assertThat(skipping.row()).isEqualTo(plain.row());
          assertThat(skipping.position()).isEqualTo(plain.position());
        }
      }
    }
  }

  @Test
  void findsUnevenlyDistributedTerms() {
    long[] terms =
        random.longs(2000).map(term -> term >> random.nextInt(64)).distinct().sorted().toArray();
    PackedTerms.Builder builder = new PackedTerms.Builder(terms.length, 0, Columns.HEAP);
    Arrays.stream(terms).forEach(builder::endTerm);
    PackedTerms packed = builder.build();
    for (long term : terms) {
      assertThat(packed.find(term)).isNotNull();
      assertThat(packed.find(term + 1) != null)
          .isEqualTo(Arrays.binarySearch(terms, term + 1) >= 0);
    }
    assertThat(packed.find(Long.MIN_VALUE)).isNull();
    assertThat(packed.find(Long.MAX_VALUE)).isNull();
  }

  @Test
  void indexesAppendedRows() {
    List<@Nullable String> texts = new ArrayList<>();
    TermIndex index = new TermIndex(200, /* stored= */ null);
    TermQuery query = TermQuery.atLeast(ANALYZER, "b", 1);
    for (int rows = 0; rows <= 200; rows += 20) {
      while (texts.size() < rows) {
        texts.add(texts.size() % 3 == 0 ? "a b" : "a");
      }

      long[] found = new long[TermIndex.BLOCK_ROWS / 64];
      index.match(query, column(texts), 0, rows, ANALYZER, found);

      assertThat(Arrays.stream(found).map(Long::bitCount).sum()).isEqualTo((rows + 2) / 3);
    }
  }

  @Test
  void usesStoredPostingsWithoutAnalysis() {
    TermIndexWriter writer = new TermIndexWriter(ANALYZER, Columns.HEAP);
    for (int row = 0; row < ROWS; row++) {
      writer.add(row % 7 == 0 ? "x" : null);
    }
    List<PackedTerms> blocks = writer.finish();
    TermIndex index = new TermIndex(ROWS, blocks::get);
    Column empty = column(Arrays.asList(new @Nullable String[ROWS]));
    long[] out = new long[TermIndex.BLOCK_ROWS / 64];

    for (int from = 0; from < ROWS; from += TermIndex.BLOCK_ROWS) {
      int rows = Math.min(TermIndex.BLOCK_ROWS, ROWS - from);
      index.match(TermQuery.atLeast(ANALYZER, "x", 1), empty, from, rows, ANALYZER, out);
      for (int row = 0; row < rows; row++) {
        assertThat((out[row >> 6] >>> row & 1) != 0).isEqualTo((from + row) % 7 == 0);
      }
    }
  }

  @Test
  void boundsHeapUseWithManyDistinctTerms() {
    try (Arena arena = Arena.ofConfined()) {
      TermBlock block = new TermBlock(arena);
      long[] expected = new long[TermIndex.BLOCK_ROWS / 64];
      for (int row = 0; row < TermIndex.BLOCK_ROWS; row++) {
        StringBuilder text = new StringBuilder(row % 3 == 0 ? "a b a" : "a");
        for (int i = 0; i < 30; i++) {
          text.append(" w").append(30 * row + i);
        }
        block.add(row, text.toString(), ANALYZER);
        expected[row >> 6] |= row % 3 == 0 || row == 4001 ? 1L << row : 0;
        assertThat(block.bufferedBytes()).isLessThan(3 << 20);
      }
      // All rows have `a`, every third has `b`, and only row 4001 has w120030 (30 * 4001).
      TermQuery query = TermQuery.atLeast(ANALYZER, "a b w120030", 2);

      long[] inRuns = new long[expected.length];
      block.match(query, inRuns);
      long[] merged = new long[expected.length];
      new TermBlock(block.pack()).match(query, merged);

      assertThat(inRuns).isEqualTo(expected);
      assertThat(merged).isEqualTo(expected);
    }
  }

  @Test
  void matchesAcrossRowThatExceedsTheBuffer() {
    String text = IntStream.range(0, 100_000).mapToObj(i -> "a w" + i).collect(joining(" "));
    TermBlock block = new TermBlock(Columns.HEAP);
    block.add(0, "a w0", ANALYZER);
    block.add(1, text, ANALYZER);
    assertThat(block.bufferedBytes()).isLessThan(5 << 20);
    block.add(2, "w99999", ANALYZER);

    for (TermQuery query :
        List.of(
            TermQuery.atLeast(ANALYZER, "w0 w99999", 2),
            TermQuery.phrase(ANALYZER, "w0 w99999", 200_000),
            TermQuery.phrase(ANALYZER, "w99998 a w99999", 0))) {
      long[] found = new long[1];
      block.match(query, found);
      assertThat(found).containsExactly(0b010);
    }
  }

  /// The positions of each occurrence of a word in the phrase would fill gigabytes.
  @Test
  void matchesLongRepetitivePhrases() {
    String half = "a b ".repeat(50_000);
    String flawed = half + "a a " + half;
    TermBlock block = new TermBlock(Columns.HEAP);
    block.add(0, half.repeat(3), ANALYZER);
    block.add(1, (half + "c ").repeat(3), ANALYZER);
    block.add(2, half + flawed, ANALYZER);
    block.add(3, "a b", ANALYZER);

    assertThat(matchPhrase(block, flawed, 0)).isEqualTo(0b0100);
    assertThat(matchPhrase(block, half + half, 0)).isEqualTo(0b0101);
    assertThat(matchPhrase(block, half + half, 1)).isEqualTo(0b0111);
  }

  private static long matchPhrase(TermBlock block, String phrase, int slop) {
    long[] found = new long[1];
    block.match(TermQuery.phrase(ANALYZER, phrase, slop), found);
    return found[0];
  }

  /// Segment files store these hashes, so they may only change with [PackedTerms#VERSION].
  @Test
  void termHashesAreStable() {
    assertThat(TermQuery.hash("fox")).isEqualTo(0x396ea47edd240eaaL);
    assertThat(TermQuery.hash("数据库")).isEqualTo(0xf5c2e1427a711468L);
  }
}
