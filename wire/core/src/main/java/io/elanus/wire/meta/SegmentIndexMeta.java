package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import org.jspecify.annotations.Nullable;

/// The completed index of one segment.
///
/// @param indexId the definition from which it was built
/// @param fieldId the indexed field
/// @param path the object store key; empty if no file is needed, as for a small segment that is
///   searched by brute force
/// @param sizeBytes the size of the index file
/// @param rows the number of rows that the index covers
/// @param version see [IndexVersions]
/// @param codesOnly whether the file has nothing but the codes of AUTOINDEX, whatever the type of
///   the index; always false before [ClusterVersion#SHARED_LISTS]
/// @param lists null unless the build was offered the lists of its shard
public record SegmentIndexMeta(
    IndexId indexId,
    FieldId fieldId,
    String path,
    long sizeBytes,
    int rows,
    int version,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) boolean codesOnly,
    @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable ListsMeta lists) {
  /// Describes an index with all structures of its type, and without shared lists.
  public SegmentIndexMeta(
      IndexId indexId, FieldId fieldId, String path, long sizeBytes, int rows, int version) {
    this(
        indexId,
        fieldId,
        path,
        sizeBytes,
        rows,
        version,
        /* codesOnly= */ false,
        /* lists= */ null);
  }

  /// Describes an index of the first version.
  public SegmentIndexMeta(IndexId indexId, FieldId fieldId, String path, long sizeBytes, int rows) {
    this(indexId, fieldId, path, sizeBytes, rows, IndexVersions.FIRST);
  }

  /// Describes an index that needs no file in a segment of `rows` rows.
  public static SegmentIndexMeta withoutFile(IndexMeta index, int rows) {
    return new SegmentIndexMeta(
        index.id(), index.fieldId(), /* path= */ "", /* sizeBytes= */ 0, rows);
  }
}
