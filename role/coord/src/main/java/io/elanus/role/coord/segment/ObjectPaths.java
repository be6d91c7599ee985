package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;

/// Where objects lie: `segments/<collection>/<partition>/<segment>/…`,
/// `indexes/<collection>/<segment>/<index>-<build>`, `deltas/<collection>/<vchannel>/<id>`.
///
/// Thread-safe: stateless.
public final class ObjectPaths {
  public static final String SEGMENTS = "segments/";
  public static final String INDEXES = "indexes/";
  public static final String DELTAS = "deltas/";

  private ObjectPaths() {}

  public static String index(
      CollectionId collection, SegmentId segment, IndexId index, long build) {
    return indexes(collection, segment) + index + "-" + build;
  }

  /// The folder of all indexes of a segment, with the slash.
  public static String indexes(CollectionId collection, SegmentId segment) {
    return INDEXES + collection + "/" + segment + "/";
  }

  /// `path` as the prefix of everything in that folder.
  public static String asDirectory(String path) {
    return path.endsWith("/") ? path : path + "/";
  }
}
