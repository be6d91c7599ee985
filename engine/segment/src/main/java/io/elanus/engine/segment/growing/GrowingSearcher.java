package io.elanus.engine.segment.growing;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.index.ChunkScanner;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.ListOffsets;
import io.elanus.engine.index.vector.dense.MaxSimSearcher;
import io.elanus.engine.segment.ElementSearcher;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.engine.segment.memory.GrowingColumn;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Runs vector searches on the chunks of a growing segment, with their [GrowingCodes] if they have
/// any.
///
/// Thread-safe.
final class GrowingSearcher {
  private final CollectionSchema schema;
  private final GrowingChunks chunks;
  private final FunctionBackfill backfill;
  private final Map<FieldId, GrowingCodes> codes;

  GrowingSearcher(
      CollectionSchema schema,
      GrowingChunks chunks,
      FunctionBackfill backfill,
      Map<FieldId, GrowingCodes> codes) {
    this.codes = codes;
    this.schema = schema;
    this.chunks = chunks;
    this.backfill = backfill;
  }

  /// Offers the hits of each query `q` in `[fromQuery, toQuery)` to `outs[q]`. The caller resets
  /// and finishes the collectors.
  void search(SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs) {
    FieldSchema field = field(spec.field());
    if (field == null) {
      return; // The field was added after this segment was created.
    }
    RowSet set = selection.asSet();
    if (spec.isElementLevel(field.type())) {
      spec.checkQueries(spec.elementType(), field.dim());
      elements(spec, selection.bound())
          .search(
              spec, set, fromQuery, toQuery, chunk -> exact(chunk.offsets().lists(), spec), outs);
      return;
    }
    spec.checkQueries(field.type(), field.dim());
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      scanLists(spec, selection.bound(), set, fromQuery, toQuery, outs);
      return;
    }
    ChunkScanner scan =
        new ChunkScanner(spec.queries(), spec.metric(), spec.paramsFor(IndexType.FLAT), outs);
    // The output of a function that was added later is one column for the whole segment.
    GrowingColumn computed = backfill.column(field.id());
    if (computed != null) {
      scan.scan(computed.forScan(selection.bound(), 0), fromQuery, toQuery, set);
      return;
    }
    GrowingCodes encoded = spec.isExhaustive() ? null : codes.get(field.id());
    for (GrowingChunk chunk : chunks.all()) {
      int count = Math.min(chunk.capacity, selection.bound() - chunk.firstRow);
      if (count <= 0) {
        break;
      }
      ChunkScanner.Chunk vectors =
          chunk.column(chunk.columnIndexOf(field.id())).forScan(count, chunk.firstRow);
      scan.scan(
          encoded == null ? vectors : encoded.attachTo(vectors, spec.metric()),
          fromQuery,
          toQuery,
          set);
    }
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
    for (GrowingChunk chunk : chunks.all()) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      if (count <= 0) {
        break;
      }
      Column column = chunk.column(chunk.columnIndexOf(spec.field())).view(count);
      MaxSimSearcher.of(column, exact(column, spec))
          .search(spec.queries(), fromQuery, toQuery, params, chunk.firstRow, set, outs);
    }
  }

  private static VectorIndex exact(Column lists, SearchSpec spec) {
    return VectorIndexBuilder.exact(
        lists.elements(spec.elementType()), spec.metric().elementMetric());
  }

  private @Nullable FieldSchema field(FieldId id) {
    FieldSchema stored = schema.field(id);
    return stored == null ? backfill.field(id) : stored;
  }
}
