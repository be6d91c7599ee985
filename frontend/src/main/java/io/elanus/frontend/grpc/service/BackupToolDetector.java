package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import java.util.Set;

/// Stops milvus-backup, which lists the segments, finds no binlog files for them, and reports a
/// successful backup without rows. Its calls are those of any client, so only the name under which
/// it connects identifies it.
///
/// Before version 0.5, that is the name of the former Go SDK, which applications use as well. Those
/// connections are denied only the list of segments.
final class BackupToolDetector {
  private static final Set<String> OWN_SDK_TYPES =
      Set.of("BackupToolCustomSDK", "Backup Tool Custom SDK");
  private static final String FORMER_GO_SDK_TYPE = "Golang";

  private static final String REASON =
      "milvus-backup cannot back up or restore this server, which is Elanus and stores no Milvus"
          + " binlogs; use `elanus backup` and `elanus restore`, or `elanus migrate` to copy a"
          + " running Milvus";

  private BackupToolDetector() {}

  /// Throws PARAMETER_INVALID if milvus-backup connects under its own name.
  static void checkConnect(String sdkType) {
    if (OWN_SDK_TYPES.contains(sdkType)) {
      throw DbException.invalid(REASON);
    }
  }

  /// Returns the identifier of a connection, which the client repeats in every call. Its sign marks
  /// the former Go SDK, so that any proxy recognizes it without keeping state.
  static long identifier(String sdkType, long positiveId) {
    return sdkType.equals(FORMER_GO_SDK_TYPE) ? -positiveId : positiveId;
  }

  /// Throws PARAMETER_INVALID if the connection with this [#identifier] may be milvus-backup.
  static void checkSegmentListing(String identifier) {
    if (identifier.startsWith("-")) {
      throw DbException.invalid(
          "segments are not listed for milvus-sdk-go, which milvus-backup 0.4 uses: " + REASON);
    }
  }
}
