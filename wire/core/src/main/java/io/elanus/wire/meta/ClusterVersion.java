package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;

/// The versions of the stored and internal RPC formats (rule S-08). A deployment writes only what
/// its stored *cluster version* allows, so that all builds which support that version can share its
/// data.
public final class ClusterVersion {
  /// The first supported version. Lower numbers belong to builds that were never released.
  public static final int INITIAL = 3;

  /// Adds eras to timestamps, and a checksum to the store identity.
  public static final int ERAS = 4;

  /// Adds the phase of a restore to the replication state, and snapshots in parts.
  public static final int RESTORES = 4;

  /// Adds delegators on QueryNodes.
  public static final int FOLLOWERS = 4;

  /// Adds the successor of a dropped collection.
  public static final int SUCCESSORS = 4;

  public static final int LATEST = ERAS;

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
