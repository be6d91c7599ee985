package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.FilterResults;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.memory.FilterIndexes;
import io.elanus.engine.segment.memory.FilterIndexes.Kind;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Evaluates filters on the chunks of a growing segment, with the [FilterIndexes] that they have
/// earned. A repeated filter is evaluated only on the rows that were appended since.
///
/// Thread-safe.
final class GrowingFilterEvaluator {
  /// A read starts no more builds once it has indexed this much, which bounds its latency.
  private static final long BUILD_BYTES_PER_READ = 4 << 20;

  /// Indexing a short value takes about as long as indexing this many bytes.
  private static final long MIN_BYTES_PER_ROW = 64;

  private final Segment segment;
  private final GrowingChunks chunks;
  private final FilterIndexes indexes;
  private final FilterResults results;

  GrowingFilterEvaluator(
      Segment segment, GrowingChunks chunks, FilterIndexes indexes, SegmentArena arena) {
    this.segment = segment;
    this.chunks = chunks;
    this.indexes = indexes;
    this.results = new FilterResults(arena);
  }

  /// Returns a new bit set of the matches among the first `bound` rows, deleted or not.
  long[] evaluate(SegmentFilter filter, int bound, List<IndexDefinition> definitions) {
    boolean isSmall = bound < OnDemandIndexes.MIN_SEGMENT_ROWS;
    RowSet known = isSmall ? null : results.get(filter);
    int from = known == null ? 0 : known.rows();
    long[] words = prefixOf(known == null ? new long[0] : known.words(), bound);
    if (from < bound) {
      addMatches(filter, from, bound, isSmall ? List.of() : kindsOf(filter, definitions), words);
      if (!isSmall) {
        results.put(filter, RowSet.of(words.clone(), bound));
      }
    }
    filter.predicate().sample(words);
    return words;
  }

  /// Returns whether indexes serve `filter`, judging by the first chunk of `bound` rows.
  boolean usesIndexes(SegmentFilter filter, int bound, List<IndexDefinition> definitions) {
    if (bound < OnDemandIndexes.MIN_SEGMENT_ROWS) {
      return false;
    }
    ColumnSource indexed = indexedPrefix(chunks.chunkOf(0), kindsOf(filter, definitions));
    return indexed.rows() > 0 && filter.predicate().plan(indexed) != null;
  }

  /// Returns the user's indexes on the filter's fields, and automatic ones where those do not
  /// serve.
  private static List<Kind> kindsOf(SegmentFilter filter, List<IndexDefinition> definitions) {
    List<Kind> kinds = new ArrayList<>(filter.automaticIndexes());
    for (FieldSchema field : filter.fields()) {
      for (IndexDefinition definition : definitions) {
        if (definition.field().equals(field.id()) && !field.type().isVector()) {
          FieldRef whole = new FieldRef(field);
          kinds.add(new Kind(whole, definition.params()));
          if (!whole.isJson()
              && !IndexParamKeys.indexType(definition.params()).equalsIgnoreCase("NGRAM")) {
            kinds.removeIf(kind -> kind.params() == null && kind.field().id().equals(field.id()));
          }
        }
      }
    }
    return kinds;
  }

  private void addMatches(
      SegmentFilter filter, int from, int bound, List<Kind> kinds, long[] words) {
    long builtBytes = 0;
    for (GrowingChunk chunk : chunks.all()) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      int scanFrom = Math.max(0, from - chunk.firstRow);
      if (scanFrom >= count) {
        continue;
      }
      ColumnSource rows = chunk.source(count);
      ColumnSource indexed = indexedPrefix(chunk, scanFrom == 0 ? kinds : List.of());
      IndexPlan plan = indexed.rows() == 0 ? null : filter.predicate().plan(indexed);
      int testedRows = 0;
      int matches = 0;
      if (plan != null) {
        long[] found = prefixOf(plan.rows(), count);
        testedRows += filter.retainMatching(plan, segment, rows, chunk.firstRow, found);
        matches += addAll(found, chunk, words);
        scanFrom = indexed.rows();
      }
      if (scanFrom < count) {
        long[] rest = RowSet.all(count).words();
        GrowingSegment.clearBefore(rest, scanFrom);
        filter.predicate().retainMatching(rows, rest);
        testedRows += count - scanFrom;
        matches += addAll(rest, chunk, words);
      }
      boolean isSelective = SegmentFilter.isSelective(matches, testedRows);
      for (Kind kind : kinds) {
        if (testedRows > 0
            && builtBytes < BUILD_BYTES_PER_READ
            && (isSelective || kind.params() != null)) {
          builtBytes += recordScan(kind, chunk, rows, filter.scanCost(testedRows));
        }
      }
    }
  }

  /// Builds the index of a chunk if it is due, and returns the bytes that it has indexed.
  private long recordScan(Kind kind, GrowingChunk chunk, ColumnSource rows, long cost) {
    Column column = rows.column(kind.field().id());
    if (column == null
        || !indexes.recordScan(
            kind, chunk.firstRow, column, column.rows() == chunk.capacity, cost)) {
      return 0;
    }
    WorkScope.checkCancelled();
    indexes.build(kind, chunk.firstRow, column, /* checkIntact= */ () -> {});
    return Math.max(Columns.dataBytes(column, 0, column.rows()), MIN_BYTES_PER_ROW * column.rows());
  }

  /// Returns the longest prefix of a chunk that has an index, with all indexes of just that prefix.
  private ColumnSource indexedPrefix(GrowingChunk chunk, List<Kind> kinds) {
    Map<FieldId, List<ScalarIndex>> found = new TreeMap<>();
    int longest = 0;
    for (Kind kind : kinds) {
      ScalarIndex index = indexes.find(kind, chunk.firstRow);
      if (index != null && index.values().rows() >= longest) {
        if (index.values().rows() > longest) {
          found.clear();
          longest = index.values().rows();
        }
        found.computeIfAbsent(kind.field().id(), _ -> new ArrayList<>()).add(index);
      }
    }
    return chunk.source(longest, found);
  }

  /// Returns a copy of a bit set with room for exactly `rows` rows.
  private static long[] prefixOf(long[] words, int rows) {
    long[] prefix = Arrays.copyOf(words, CompiledFilter.words(rows));
    if ((rows & 63) != 0) {
      prefix[rows >> 6] &= (1L << rows) - 1;
    }
    return prefix;
  }

  /// Copies the bits of a chunk to those of the segment, and returns how many are set.
  private static int addAll(long[] bits, GrowingChunk chunk, long[] words) {
    int count = 0;
    for (int w = 0; w < bits.length; w++) {
      words[(chunk.firstRow >> 6) + w] |= bits[w];
      count += Long.bitCount(bits[w]);
    }
    return count;
  }
}
