package io.elanus.role.coord.index;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.IndexVersions;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Decides which indexes of a segment need a file.
///
/// Small segments and the brute-force index types (FLAT, BIN_FLAT) need none. Such an index counts
/// as finished and has an empty path.
///
/// Thread-safe.
public final class IndexFilePolicy {
  /// The time to analyze or parse a segment depends on its bytes, so one of this size gets its
  /// implicit indexes however few rows it has.
  private static final long MIN_IMPLICIT_INDEX_SEGMENT_BYTES = 1 << 20;

  private IndexFilePolicy() {}

  /// Returns whether the index is of a type that is stored in a file, and its field still exists.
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

  /// Returns whether the segment needs a file for this index and does not have it yet.
  ///
  /// @param minRows the number of rows below which a segment needs no index file
  public static boolean isMissing(
      SegmentMeta segment, IndexMeta index, CollectionMeta collection, int minRows) {
    boolean isLarge =
        segment.stats().rows() >= minRows
            || (index.id().isImplicit()
                && segment.stats().sizeBytes() >= MIN_IMPLICIT_INDEX_SEGMENT_BYTES);
    return isLarge && hasFile(index, collection) && builtIndex(segment, index) == null;
  }

  /// Returns whether a file has a version that should be rebuilt.
  static boolean isRetired(SegmentIndexMeta built, IndexMeta index) {
    return !built.path().isEmpty() && built.version() < IndexVersions.current(index);
  }

  /// Returns the segment with those of `indexes` that are built or need no file. Of the latter, one
  /// stands for all on its field, because a JSON field can have many.
  public static SegmentMeta withFinishedIndexes(
      SegmentMeta segment, List<IndexMeta> indexes, CollectionMeta collection, int minRows) {
    List<SegmentIndexMeta> finished = new ArrayList<>();
    Set<FieldId> withoutFile = new HashSet<>();
    for (IndexMeta index : indexes) {
      SegmentIndexMeta built = builtIndex(segment, index);
      if (built != null) {
        finished.add(built);
      } else if (!isMissing(segment, index, collection, minRows)
          && withoutFile.add(index.fieldId())) {
        finished.add(SegmentIndexMeta.withoutFile(index, segment.stats().rows()));
      }
    }
    return segment.withIndexes(finished);
  }
}
