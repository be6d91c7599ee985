package io.elanus.role.coord.index;

import io.elanus.base.schema.IndexParamKeys;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Which index of which segment is a file of its own.
///
/// All are, from the least number of rows on, but FLAT and BIN_FLAT, which are the exact search
/// that needs no file. What needs none counts as finished with an empty path.
///
/// Thread-safe: stateless.
public final class IndexFilePolicy {
  private IndexFilePolicy() {}

  static boolean hasFile(IndexMeta index, CollectionMeta collection) {
    if (collection.schema().field(index.fieldId()) == null) {
      return false;
    }
    String type = IndexParamKeys.indexType(index.buildParams()).toUpperCase(Locale.ROOT);
    return !type.equals("FLAT") && !type.equals("BIN_FLAT");
  }

  static @Nullable SegmentIndexMeta builtIndex(SegmentMeta segment, IndexMeta index) {
    for (SegmentIndexMeta built : segment.indexes()) {
      if (built.indexId().equals(index.id())) {
        return built;
      }
    }
    return null;
  }

  /// True when the index has to be built for this segment and is not.
  public static boolean isMissing(
      SegmentMeta segment, IndexMeta index, CollectionMeta collection, int minRows) {
    return segment.stats().rows() >= minRows
        && hasFile(index, collection)
        && builtIndex(segment, index) == null;
  }

  /// The segment with its finished indexes: those built, and with an empty path those that need no
  /// file. Indexes that are not defined any more are left out.
  public static SegmentMeta withFinishedIndexes(
      SegmentMeta segment, List<IndexMeta> indexes, CollectionMeta collection, int minRows) {
    List<SegmentIndexMeta> finished = new ArrayList<>();
    for (IndexMeta index : indexes) {
      SegmentIndexMeta built = builtIndex(segment, index);
      if (built != null) {
        finished.add(built);
      } else if (!isMissing(segment, index, collection, minRows)) {
        finished.add(
            new SegmentIndexMeta(index.id(), index.fieldId(), "", 0, segment.stats().rows()));
      }
    }
    return segment.withIndexes(finished);
  }
}
