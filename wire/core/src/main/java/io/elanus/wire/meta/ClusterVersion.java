package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;

/// The versions of the stored and internal RPC formats (rule S-08). A deployment writes only what
/// its stored *cluster version* allows, so that all builds which support that version can share its
/// data.
public final class ClusterVersion {
  /// The version of the builds and the data that predate cluster versions.
  public static final int INITIAL = 1;

  /// Adds retained collections, the restore of backups, and RPC frames with a checksum.
  public static final int RECOVERY = 2;

  /// Adds write policies, idempotent writes, index replacements, backfills and reads of the past.
  public static final int WRITE_SEMANTICS = 3;

  public static final int LATEST = WRITE_SEMANTICS;

  private ClusterVersion() {}

  /// Throws OPERATION_UNSUPPORTED unless `current` is at least the version that `feature` needs.
  public static void require(int needed, int current, String feature) {
    if (current < needed) {
      throw DbException.withExactMessage(
          ErrorCode.OPERATION_UNSUPPORTED,
          "%s requires cluster version %d, but the version is %d; run 'elanus upgrade'"
              .formatted(feature, needed, current));
    }
  }
}
