package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;
import io.elanus.engine.storage.object.ObjectVerifier;

/// The layout of collection data in the object store.
///
/// - `segments/<collection>/<partition>/<segment>/…`
/// - `indexes/<collection>/<segment>/<index>-<build>`
/// - `deltas/<collection>/<vchannel>/<id>`, or `<task>-<segment>-<n>` for those of one segment
///
/// Thread-safe.
public final class ObjectPaths {
  public static final String SEGMENTS = "segments/";
  public static final String INDEXES = "indexes/";
  public static final String DELTAS = "deltas/";

  private ObjectPaths() {}

  /// Returns the key of an index file. Each attempt has its own `build` id.
  public static String index(
      CollectionId collection, SegmentId segment, IndexId index, long build) {
    return indexes(collection, segment) + index + "-" + build;
  }

  /// Returns the directory of a segment's index files, with a trailing slash.
  public static String indexes(CollectionId collection, SegmentId segment) {
    return INDEXES + collection + "/" + segment + "/";
  }

  /// Returns `path` with a trailing slash, for use as a key prefix.
  public static String asDirectory(String path) {
    return path.endsWith("/") ? path : path + "/";
  }

  /// Returns the format of the segment, delta log or file resource at `path`.
  public static ObjectVerifier.Format formatOf(String path) {
    if (path.startsWith(SEGMENTS)) {
      return ObjectVerifier.Format.SEGMENT;
    }
    return path.startsWith(DELTAS)
        ? ObjectVerifier.Format.DELTA_LOG
        : ObjectVerifier.Format.FILE_RESOURCE;
  }
}
