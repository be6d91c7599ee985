package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.ChunkScanner;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.ListOffsets;
import io.elanus.engine.index.vector.dense.MaxSimSearcher;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.rabitq.ScanIndex;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.ElementSearcher;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.growing.GrowingChunks.Part;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.engine.segment.memory.GrowingColumn;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Runs vector searches on the chunks of a growing segment, with their [GrowingCodes] or
/// [OnDemandIndexes] if they have any.
///
/// Thread-safe.
final class GrowingSearcher {
  private final CollectionSchema schema;
  private final GrowingChunks chunks;
  private final FunctionBackfill backfill;
  private final Map<FieldId, GrowingCodes> codes;
  private final OnDemandIndexes indexes;

  GrowingSearcher(
      CollectionSchema schema,
      GrowingChunks chunks,
      FunctionBackfill backfill,
      Map<FieldId, GrowingCodes> codes,
      OnDemandIndexes indexes) {
    this.indexes = indexes;
    this.codes = codes;
    this.schema = schema;
    this.chunks = chunks;
    this.backfill = backfill;
  }

  /// Offers the hits of each query `q` in `[fromQuery, toQuery)` to `outs[q]`. The caller resets
  /// and finishes the collectors.
  void search(
      SearchSpec spec,
      Selection selection,
      List<IndexDefinition> definitions,
      int fromQuery,
      int toQuery,
      TopK[] outs) {
    FieldSchema field = field(spec.field());
    if (field == null) {
      return; // The field was added after this segment was created.
    }
    RowSet set = selection.asSet();
    if (spec.isElementLevel(field.type())) {
      spec.checkQueries(spec.elementType(), field.dim());
      boolean hasCodes =
          selection.bound() >= OnDemandIndexes.MIN_SEGMENT_ROWS && allowsCodes(field, definitions);
      OnDemandIndexes.Read read = indexes.read();
      elements(spec, selection.bound())
          .search(
              spec,
              set,
              fromQuery,
              toQuery,
              chunk ->
                  elementIndex(chunk.offsets().lists(), chunk.firstRow(), spec, hasCodes, read),
              outs);
      return;
    }
    spec.checkQueries(field.type(), field.dim());
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      scanLists(spec, selection.bound(), set, fromQuery, toQuery, outs);
      return;
    }
    ChunkScanner scan =
        new ChunkScanner(spec.queries(), spec.metric(), spec.paramsFor(IndexType.FLAT), outs);
    List<Part> parts = parts(field.id(), selection.bound());
    BuildParams params =
        field.type() == DataType.SPARSE_FLOAT_VECTOR
            ? postingsFor(parts, selection.bound())
            : bandsFor(spec, selection.bound(), definitions);
    if (params != null) {
      scan.requireMatchingBand();
      var kind = new OnDemandIndexes.Vectors(field.id(), params, spec.metric());
      useIndexes(
          kind,
          parts,
          selection,
          (part, index, rows) ->
              scan.search(
                  index,
                  part.column().view(rows.rows()),
                  part.firstRow(),
                  fromQuery,
                  toQuery,
                  rows),
          (part, rows) ->
              scan.scan(
                  part.column().forScan(part.rows(), part.firstRow()), fromQuery, toQuery, rows));
      return;
    }
    GrowingCodes encoded = spec.isExhaustive() ? null : codes.get(field.id());
    for (Part part : parts) {
      ChunkScanner.Chunk vectors = part.column().forScan(part.rows(), part.firstRow());
      scan.scan(
          encoded == null ? vectors : encoded.attachTo(vectors, spec.metric()),
          fromQuery,
          toQuery,
          set);
    }
  }

  /// See [io.elanus.engine.segment.Segment#collectTermStatistics].
  void collectTermStatistics(FieldId field, Selection selection, TermStatistics out) {
    List<Part> parts = parts(field, selection.bound());
    BuildParams params = postingsFor(parts, selection.bound());
    if (params == null) {
      RowSet set = selection.asSet();
      parts.forEach(part -> out.add(part.view(), part.firstRow(), set));
      return;
    }
    useIndexes(
        new OnDemandIndexes.Vectors(field, params, MetricType.BM25),
        parts,
        selection,
        (_, index, rows) -> out.add(index, rows),
        (part, rows) -> out.add(part.view(), part.firstRow(), rows));
  }

  private List<Part> parts(FieldId field, int bound) {
    // The output of a function that was added later is one column for the whole segment.
    GrowingColumn computed = backfill.column(field);
    return computed == null
        ? chunks.parts(field, bound)
        : List.of(new Part(computed, /* firstRow= */ 0, bound, /* isComplete= */ true));
  }

  /// Returns how to index a sparse column, or null if it is too small for that.
  private static @Nullable BuildParams postingsFor(List<Part> parts, int rows) {
    boolean isLarge =
        rows >= OnDemandIndexes.MIN_SEGMENT_ROWS
            || parts.stream()
                    .mapToLong(part -> Columns.dataBytes(part.view(), 0, part.rows()))
                    .sum()
                >= OnDemandIndexes.MIN_SPARSE_BYTES;
    return isLarge ? BuildParams.sparse() : null;
  }

  /// Returns the parameters of the field's MinHash index, or null if the rows are to be scanned.
  private static @Nullable BuildParams bandsFor(
      SearchSpec spec, int rows, List<IndexDefinition> definitions) {
    if (spec.metric() == MetricType.MHJACCARD && rows >= OnDemandIndexes.MIN_SEGMENT_ROWS) {
      for (IndexDefinition definition : definitions) {
        if (definition.field().equals(spec.field())) {
          return IndexParams.parseBuild(IndexType.MINHASH_LSH, definition.params());
        }
      }
    }
    return null;
  }

  private interface IndexUser {
    /// Reads the `selected` rows of an index, which are numbered from the start of `part`.
    void accept(Part part, VectorIndex index, RowSet selected);
  }

  /// Passes each selected row either to `indexed` or, with the row numbers of the segment, to
  /// `unindexed`.
  private void useIndexes(
      OnDemandIndexes.Vectors kind,
      List<Part> parts,
      Selection selection,
      IndexUser indexed,
      BiConsumer<Part, RowSet> unindexed) {
    RowSet set = selection.asSet();
    long[] remaining = set == null ? RowSet.all(selection.bound()).words() : set.words().clone();
    OnDemandIndexes.Read read = indexes.read();
    for (Part part : parts) {
      OnDemandIndexes.Prefix<VectorIndex> prefix =
          read.get(kind, part.firstRow(), part.view(), part.isComplete());
      if (prefix != null) {
        RowSet selected = take(remaining, part.firstRow(), prefix.rows());
        if (selected.cardinality() > 0) {
          indexed.accept(part, prefix.index(), selected);
        }
      }
    }
    RowSet rest = RowSet.of(remaining, selection.bound());
    for (Part part : parts) {
      if (rest.count(part.firstRow(), part.rows()) > 0) {
        unindexed.accept(part, rest);
      }
    }
  }

  /// Moves `rows` bits from `firstRow` on, a multiple of 64, out of `words` into a new set.
  private static RowSet take(long[] words, int firstRow, int rows) {
    long[] taken = RowSet.all(rows).words();
    for (int w = 0, at = firstRow >> 6; w < taken.length; w++, at++) {
      if (at < words.length) {
        taken[w] &= words[at];
        words[at] &= ~taken[w];
      } else {
        taken[w] = 0;
      }
    }
    return RowSet.of(taken, rows);
  }

  /// Returns an element-level view of the embedding lists in the first `bound` rows.
  ElementSearcher elements(SearchSpec spec, int bound) {
    List<ElementSearcher.Chunk> listChunks = new ArrayList<>();
    for (GrowingChunk chunk : chunks.all()) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      if (count > 0) {
        Column lists = chunk.column(chunk.columnIndexOf(spec.field())).view(count);
        ListOffsets offsets = ListOffsets.of(lists, spec.elementType());
        listChunks.add(new ElementSearcher.Chunk(offsets, chunk.source(count), chunk.firstRow));
      }
    }
    return new ElementSearcher(listChunks);
  }

  private void scanLists(
      SearchSpec spec, int bound, @Nullable RowSet set, int fromQuery, int toQuery, TopK[] outs) {
    SearchParams params = spec.paramsFor(IndexType.FLAT);
    OnDemandIndexes.Read read = indexes.read();
    for (Part part : chunks.parts(spec.field(), bound)) {
      Column lists = part.view();
      MaxSimSearcher.of(
              lists, elementIndex(lists, part.firstRow(), spec, /* hasCodes= */ false, read))
          .search(spec.queries(), fromQuery, toQuery, params, part.firstRow(), set, outs);
    }
  }

  /// The kind of index over the vectors of a full chunk's embedding lists: their norms, if the
  /// metric needs them, and optionally their [ScanCodes].
  private record Elements(FieldId field, DataType type, MetricType metric, boolean hasCodes)
      implements OnDemandIndexes.Kind<VectorIndex> {
    @Override
    public VectorIndex build(Column lists, boolean isComplete, Workspace workspace) {
      VectorIndex exact = VectorIndexBuilder.exact(lists.elements(type), metric);
      return hasCodes && exact.rows() > 0 && exact instanceof DenseIndex dense
          ? ScanIndex.encode(dense.vectorRows(), workspace.arena())
          : exact;
    }
  }

  private VectorIndex elementIndex(
      Column lists, int firstRow, SearchSpec spec, boolean hasCodes, OnDemandIndexes.Read read) {
    MetricType metric = spec.metric().elementMetric();
    boolean isFull = lists.rows() == chunks.chunkOf(firstRow).capacity;
    OnDemandIndexes.Prefix<VectorIndex> built =
        isFull && (hasCodes || metric == MetricType.COSINE)
            ? read.get(
                new Elements(spec.field(), spec.elementType(), metric, hasCodes),
                firstRow,
                lists,
                /* isComplete= */ true)
            : null;
    return built == null
        ? VectorIndexBuilder.exact(lists.elements(spec.elementType()), metric)
        : built.index();
  }

  /// Returns whether a field of embedding lists has an approximate index, and vectors that codes
  /// suit.
  private static boolean allowsCodes(FieldSchema field, List<IndexDefinition> definitions) {
    return ScanCodes.suits(field.arrayElement(), field.dim())
        && definitions.stream()
            .anyMatch(definition ->
                definition.field().equals(field.id())
                    && !IndexParamKeys.indexType(definition.params())
                        .equalsIgnoreCase(IndexType.FLAT.name()));
  }

  private @Nullable FieldSchema field(FieldId id) {
    FieldSchema stored = schema.field(id);
    return stored == null ? backfill.field(id) : stored;
  }
}
