package io.elanus.common.upgrade;

import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import java.util.HashSet;
import java.util.Set;

/// Converts the exported snapshots of cluster versions 1 to 6. Their own objects are not changed,
/// so the build that exported one can still restore it.
///
/// Thread-safe.
public final class OldSnapshots {
  /// The subdirectory of an export with the converted copies of its segments.
  private static final String CONVERTED = "converted/";

  private OldSnapshots() {}

  /// Returns the content of `snapshot.json` with the records of the current format.
  public static byte[] manifest(byte[] json) {
    return OldJson.convert(json, _ -> {});
  }

  /// Returns `snapshot` with the paths of copies in the current format for those of its segments
  /// that need one. Blocks while it writes the missing copies, so a repeated call resumes.
  ///
  /// @param root the directory of the export, to which the paths are relative
  /// @throws io.elanus.base.error.DbException as the store does, or DATA_INTEGRITY
  public static SnapshotMeta withCurrentSegments(
      SnapshotMeta snapshot, ObjectStore store, ObjectVerifier verifier, String root) {
    Set<String> converted = new HashSet<>();
    for (SegmentMeta meta : snapshot.contents().segments()) {
      String copy = root + "/" + CONVERTED + meta.path();
      if (!verifier.isIntact(ObjectVerifier.Format.SEGMENT, copy, meta.stats().summary())) {
        OldSegment segment = OldSegment.read(store, root + "/" + meta.path());
        if (segment == null) {
          continue;
        }
        segment.copyTo(copy);
      }
      converted.add(meta.path());
    }
    return snapshot.relocate(path -> converted.contains(path) ? CONVERTED + path : path);
  }
}
