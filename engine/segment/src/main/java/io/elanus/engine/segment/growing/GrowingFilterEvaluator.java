package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.FilterResults;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import io.elanus.engine.segment.memory.OnDemandIndexes.Scalar;
import io.elanus.engine.segment.memory.SegmentArena;
import io.elanus.engine.text.fuzzy.TermDictionary;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Evaluates filters on the chunks of a growing segment, with the [OnDemandIndexes] that they have
/// earned. A repeated filter is evaluated only on the rows that were appended since.
///
/// Thread-safe.
final class GrowingFilterEvaluator {

  private final Segment segment;
  private final GrowingChunks chunks;
  private final FunctionBackfill backfill;
  private final OnDemandIndexes indexes;
  private final FilterResults results;

  GrowingFilterEvaluator(
      Segment segment,
      GrowingChunks chunks,
      FunctionBackfill backfill,
      OnDemandIndexes indexes,
      SegmentArena arena) {
    this.backfill = backfill;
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
  private static List<Scalar> kindsOf(SegmentFilter filter, List<IndexDefinition> definitions) {
    List<Scalar> kinds = new ArrayList<>(filter.automaticIndexes());
    for (FieldSchema field : filter.fields()) {
      for (IndexDefinition definition : definitions) {
        if (definition.field().equals(field.id()) && !field.type().isVector()) {
          FieldRef whole = new FieldRef(field);
          kinds.add(new Scalar(whole, definition.params()));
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
      SegmentFilter filter, int from, int bound, List<Scalar> kinds, long[] words) {
    OnDemandIndexes.Read read = indexes.read();
    for (GrowingChunk chunk : chunks.all()) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      int scanFrom = Math.max(0, from - chunk.firstRow);
      if (scanFrom >= count) {
        continue;
      }
      ColumnSource rows = chunk.source(count, Map.of(), backfill::column, this::dictionary);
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
      for (Scalar kind : kinds) {
        Column column =
            // A derived column is sliced on the heap, which an index must not outlive.
            testedRows > 0
                    && (isSelective || kind.params() != null)
                    && chunk.columnIndexOf(kind.field().id()) >= 0
                ? rows.column(kind.field().id())
                : null;
        if (column != null) {
          read.recordScan(
              kind,
              chunk.firstRow,
              column,
              column.rows() == chunk.capacity,
              filter.scanCost(testedRows));
        }
      }
    }
  }

  /// Returns the longest prefix of a chunk that has an index, with all indexes of just that prefix.
  private ColumnSource indexedPrefix(GrowingChunk chunk, List<Scalar> kinds) {
    Map<FieldId, List<ScalarIndex>> found = new TreeMap<>();
    int longest = 0;
    for (Scalar kind : kinds) {
      OnDemandIndexes.Prefix<ScalarIndex> prefix = indexes.find(kind, chunk.firstRow);
      if (prefix != null && prefix.rows() >= longest) {
        if (prefix.rows() > longest) {
          found.clear();
          longest = prefix.rows();
        }
        found.computeIfAbsent(kind.field().id(), _ -> new ArrayList<>()).add(prefix.index());
      }
    }
    return chunk.source(longest, found, backfill::column, this::dictionary);
  }

  private TermDictionary dictionary(FieldSchema field) {
    return segment.termDictionaries().of(List.of(field));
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
