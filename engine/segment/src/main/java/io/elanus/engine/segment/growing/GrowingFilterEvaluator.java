package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.FilterResults;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Evaluates filters on the chunks of a growing segment, with scalar indexes on the fields that
/// have an [IndexDefinition]. A repeated filter is evaluated only on the rows that were appended
/// since.
///
/// Thread-safe.
final class GrowingFilterEvaluator {
  private final Segment segment;
  private final GrowingChunks chunks;
  private final OnDemandIndexes indexes;
  private final FilterResults results;

  /// The kind of a scalar index.
  record Scalars(FieldSchema field, IndexDefinition definition)
      implements OnDemandIndexes.Kind<ScalarIndex> {
    @Override
    public ScalarIndex build(Column column, boolean isComplete, Workspace workspace) {
      return ScalarIndexBuilder.build(field, column, definition.params(), workspace);
    }
  }

  GrowingFilterEvaluator(
      Segment segment, GrowingChunks chunks, OnDemandIndexes indexes, SegmentArena arena) {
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
    GrowingChunk first = chunks.chunkOf(0);
    ColumnSource indexed =
        indexedPrefix(
            first,
            first.source(first.capacity),
            kindsOf(filter, definitions),
            indexes.read(/* costPerRow= */ 0));
    return indexed.rows() > 0 && filter.predicate().plan(indexed) != null;
  }

  private static List<Scalars> kindsOf(SegmentFilter filter, List<IndexDefinition> definitions) {
    List<Scalars> kinds = new ArrayList<>();
    for (FieldSchema field : filter.fields()) {
      for (IndexDefinition definition : definitions) {
        if (definition.field().equals(field.id()) && !field.type().isVector()) {
          kinds.add(new Scalars(field, definition));
        }
      }
    }
    return kinds;
  }

  private void addMatches(
      SegmentFilter filter, int from, int bound, List<Scalars> kinds, long[] words) {
    OnDemandIndexes.Read read = indexes.read(filter.predicate().cost());
    for (GrowingChunk chunk : chunks.all()) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      int scanFrom = Math.max(0, from - chunk.firstRow);
      if (scanFrom >= count) {
        continue;
      }
      ColumnSource rows = chunk.source(count);
      if (scanFrom == 0 && !kinds.isEmpty()) {
        ColumnSource indexed = indexedPrefix(chunk, rows, kinds, read);
        IndexPlan plan = indexed.rows() == 0 ? null : filter.predicate().plan(indexed);
        if (plan != null) {
          long[] found = prefixOf(plan.rows(), count);
          if (!plan.isExact()) {
            filter.retainMatching(segment, rows, chunk.firstRow, found);
          }
          addAll(found, chunk, words);
          scanFrom = indexed.rows();
        }
      }
      if (scanFrom < count) {
        long[] rest = RowSet.all(count).words();
        GrowingSegment.clearBefore(rest, scanFrom);
        filter.predicate().retainMatching(rows, rest);
        addAll(rest, chunk, words);
      }
    }
  }

  /// Returns the longest prefix of a chunk that has an index, with all indexes of just that prefix.
  private static ColumnSource indexedPrefix(
      GrowingChunk chunk, ColumnSource rows, List<Scalars> kinds, OnDemandIndexes.Read read) {
    Map<FieldId, List<ScalarIndex>> found = new TreeMap<>();
    int longest = 0;
    for (Scalars kind : kinds) {
      Column column = rows.column(kind.field.id());
      OnDemandIndexes.Prefix<ScalarIndex> prefix =
          column == null
              ? null
              : read.get(kind, chunk.firstRow, column, column.rows() == chunk.capacity);
      if (prefix != null && prefix.rows() >= longest) {
        if (prefix.rows() > longest) {
          found.clear();
          longest = prefix.rows();
        }
        found.computeIfAbsent(kind.field.id(), _ -> new ArrayList<>()).add(prefix.index());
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

  private static void addAll(long[] bits, GrowingChunk chunk, long[] words) {
    for (int w = 0; w < bits.length; w++) {
      words[(chunk.firstRow >> 6) + w] |= bits[w];
    }
  }
}
