package io.elanus.role.query.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.cluster.ClusteredIndex;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// One of `count` disjoint parts of all rows, so that an exact search can proceed in short steps.
/// The blocks of a segment are dealt out to the slices in turn, so a row stays in its slice while
/// the segment grows.
public record RowSlice(int index, int count) {
  static final RowSlice ALL = new RowSlice(0, 1);

  /// Large enough to be read sequentially, and a multiple of 64.
  private static final int BLOCK_ROWS = 1024;

  /// Restricts `targets` to the slice that a search asks for, if any.
  public static List<SegmentTarget> restrict(
      ReadRequest.Search search, List<SegmentTarget> targets) {
    ReadRequest.Search.Slice requested = search.target().options().slice();
    if (requested == null) {
      return targets;
    }
    RowSlice slice = new RowSlice(requested.index(), requested.count());
    FieldId field = search.target().field();
    boolean scansCodes = !search.target().options().exhaustive();
    for (SegmentTarget target : targets) {
      if (scansCodes ? lacksCodes(target, field) : slice.count > 1) {
        checkCached(target, field);
      }
    }
    return targets.stream()
        .map(t -> new SegmentTarget(t.id(), t.segment(), t.readPoint(), slice))
        .toList();
  }

  /// Indexes of few dimensions have no codes, so all of their vectors would be read instead.
  private static boolean lacksCodes(SegmentTarget target, FieldId field) {
    return target.segment() instanceof SealedSegment sealed
        && sealed.isIndexed(field)
        && !(sealed.indexIfOpen(field) instanceof ClusteredIndex);
  }

  /// Slices serve only to sample the recall, which is not worth downloading a whole column.
  private static void checkCached(SegmentTarget target, FieldId field) {
    Column column = target.segment() instanceof SealedSegment sealed ? sealed.column(field) : null;
    PagedMemory pages = column == null ? null : column.pages();
    if (pages != null && pages.needsFetch(0, pages.unverified().byteSize())) {
      throw DbException.withMessageSuffix(
          ErrorCode.OPERATION_UNSUPPORTED, "segment " + target.id() + " is not cached");
    }
  }

  Selection select(SegmentTarget target, @Nullable SegmentFilter filter) {
    // Starts each segment at another slice, because small ones would all fall into the first.
    long first = (long) BLOCK_ROWS * Math.floorMod(index - target.id().value(), count);
    if (count > 1 && first >= target.segment().rows()) {
      return Selection.ofList(target.segment().rows(), new int[0]);
    }
    Selection all = target.segment().select(target.readPoint(), filter);
    if (count == 1) {
      return all;
    }
    RowSet set = all.asSet();
    long[] selected = (set == null ? RowSet.all(all.bound()) : set).words();
    long[] words = new long[selected.length];
    int blockWords = BLOCK_ROWS / Long.SIZE;
    for (long w = first / Long.SIZE; w < words.length; w += (long) count * blockWords) {
      int length = (int) Math.min(blockWords, words.length - w);
      System.arraycopy(selected, (int) w, words, (int) w, length);
    }
    return Selection.of(RowSet.of(words, all.bound()));
  }
}
