package io.elanus.cli.client;

import com.google.protobuf.Message;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.newer.CreateSnapshotRequest;
import io.elanus.wire.proto.newer.DropSnapshotRequest;
import io.elanus.wire.proto.newer.ExportSnapshotRequest;
import io.elanus.wire.proto.newer.ExportSnapshotResponse;
import io.elanus.wire.proto.newer.GetRestoreSnapshotStateRequest;
import io.elanus.wire.proto.newer.RestoreExternalSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreExternalSnapshotResponse;
import io.elanus.wire.proto.newer.RestoreSnapshotInfo;
import io.elanus.wire.proto.newer.RestoreSnapshotState;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.function.Consumer;

/// Backs up and restores one collection of a running server through the public snapshot API. The
/// backup is a directory in the server's object store.
///
/// Methods block, and throw [CommandException] if the server is unreachable or rejects a request.
public record CollectionBackup(ApiClient client, String database, String collection) {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /// Overrides the server's default timeout, which is too short for a large export.
  private static final Duration TIMEOUT = Duration.ofDays(7);

  /// Exports the collection to `directory` and returns a one-line summary. The temporary snapshot
  /// is named after the directory, so a rerun replaces one left by an interrupted backup.
  public String create(String directory) {
    String name = "backup_" + Integer.toHexString(directory.hashCode());
    dropSnapshot(name);
    call(
        SnapshotsGrpc.getCreateSnapshotMethod(),
        CreateSnapshotRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(collection)
            .setName(name)
            .setDescription("for a backup to " + directory)
            .build());
    ExportSnapshotResponse exported;
    try {
      exported =
          call(
              SnapshotsGrpc.getExportSnapshotMethod(),
              ExportSnapshotRequest.newBuilder()
                  .setDbName(database)
                  .setCollectionName(collection)
                  .setName(name)
                  .setTargetS3Path(directory)
                  .build());
    } catch (CommandException e) {
      try {
        dropSnapshot(name);
      } catch (CommandException cleanupFailure) {
        e.addSuppressed(cleanupFailure);
      }
      throw e;
    }
    dropSnapshot(name);
    return collection + " is in the server's object store: " + exported.getSnapshotMetadataUri();
  }

  private void dropSnapshot(String name) {
    call(
        SnapshotsGrpc.getDropSnapshotMethod(),
        DropSnapshotRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(collection)
            .setName(name)
            .build());
  }

  /// Creates the collection from the backup in `directory`, waits for completion and returns a
  /// one-line summary.
  ///
  /// @param progress receives a message whenever the percentage changes
  public String restore(String directory, Consumer<String> progress) {
    RestoreExternalSnapshotResponse started =
        call(
            SnapshotsGrpc.getRestoreExternalSnapshotMethod(),
            RestoreExternalSnapshotRequest.newBuilder()
                .setDbName(database)
                .setTargetCollectionName(collection)
                .setSnapshotMetadataUri(directory)
                .build());
    GetRestoreSnapshotStateRequest job =
        GetRestoreSnapshotStateRequest.newBuilder().setJobId(started.getJobId()).build();
    int lastProgress = -1;
    while (true) {
      RestoreSnapshotInfo info =
          call(SnapshotsGrpc.getGetRestoreSnapshotStateMethod(), job).getInfo();
      if (info.getState() == RestoreSnapshotState.RestoreSnapshotFailed) {
        throw new CommandException(
            collection
                + " could not be restored: "
                + info.getReason()
                + "; drop the empty collection before you try again");
      }
      if (info.getState() == RestoreSnapshotState.RestoreSnapshotCompleted) {
        return collection + " is restored";
      }
      if (info.getProgress() != lastProgress) {
        lastProgress = info.getProgress();
        progress.accept("restore: " + lastProgress + " %");
      }
      ApiClient.pause(POLL_INTERVAL);
    }
  }

  /// The snapshot methods belong to `MilvusService`, but are generated under another service name.
  private <Q, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
    String name = MilvusServiceGrpc.SERVICE_NAME + "/" + method.getBareMethodName();
    return client.call(method.toBuilder().setFullMethodName(name).build(), request, TIMEOUT);
  }
}
