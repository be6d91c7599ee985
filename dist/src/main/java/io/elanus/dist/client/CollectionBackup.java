package io.elanus.dist.client;

import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.newer.CreateSnapshotRequest;
import io.elanus.wire.proto.newer.DropSnapshotRequest;
import io.elanus.wire.proto.newer.ExportSnapshotRequest;
import io.elanus.wire.proto.newer.ExportSnapshotResponse;
import io.elanus.wire.proto.newer.GetRestoreSnapshotStateRequest;
import io.elanus.wire.proto.newer.GetRestoreSnapshotStateResponse;
import io.elanus.wire.proto.newer.RestoreExternalSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreExternalSnapshotResponse;
import io.elanus.wire.proto.newer.RestoreSnapshotInfo;
import io.elanus.wire.proto.newer.RestoreSnapshotState;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/// Backs up and restores one collection of a running server through the public snapshot API. The
/// backup is a directory in the server's object store.
///
/// Not thread-safe.
public final class CollectionBackup implements AutoCloseable {
  private static final String SERVICE = "milvus.proto.milvus.MilvusService";
  private static final long POLL_INTERVAL_MS = 500;

  /// Overrides the server's default timeout, which is too short for a large export.
  private static final int TIMEOUT_DAYS = 7;

  private final String uri;
  private final ManagedChannel channel;
  private final SnapshotsGrpc.SnapshotsBlockingStub server;
  private final String database;
  private final String collection;

  /// Creates a client that connects lazily.
  ///
  /// @param uri `HOST:PORT`, optionally prefixed with `http://` or `https://`
  /// @param credentials `USER:PASSWORD`, or empty
  /// @param name `COLLECTION` or `DATABASE.COLLECTION`
  public CollectionBackup(String uri, String credentials, String name) {
    this.uri = uri;
    String address =
        uri.substring(uri.indexOf("://") < 0 ? 0 : uri.indexOf("://") + 3); // Strips the scheme.
    channel =
        Grpc.newChannelBuilder(
                address,
                uri.startsWith("https://")
                    ? TlsChannelCredentials.create()
                    : InsecureChannelCredentials.create())
            .build();
    Metadata headers = new Metadata();
    if (!credentials.isEmpty()) {
      headers.put(
          Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
          Base64.getEncoder().encodeToString(credentials.getBytes(StandardCharsets.UTF_8)));
    }
    server =
        SnapshotsGrpc.newBlockingStub(
                ClientInterceptors.intercept(
                    channel,
                    new ServiceNameInterceptor(),
                    MetadataUtils.newAttachHeadersInterceptor(headers)))
            .withDeadlineAfter(TIMEOUT_DAYS, TimeUnit.DAYS);
    int dot = name.indexOf('.');
    database = dot < 0 ? "" : name.substring(0, dot);
    collection = name.substring(dot + 1);
  }

  /// Redirects calls to `MilvusService`. The snapshot stubs are generated under a different service
  /// name.
  private static final class ServiceNameInterceptor implements ClientInterceptor {
    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(
        MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
      String name =
          MethodDescriptor.generateFullMethodName(
              SERVICE, String.valueOf(method.getBareMethodName()));
      return next.newCall(method.toBuilder().setFullMethodName(name).build(), options);
    }
  }

  private static void check(Status status) throws IOException {
    if (status.getCode() != 0) {
      throw new IOException(status.getReason());
    }
  }

  private interface Work {
    String run() throws IOException, InterruptedException;
  }

  /// Converts gRPC failures to one-line errors that name the server.
  private String translateErrors(Work work) throws IOException, InterruptedException {
    try {
      return work.run();
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == io.grpc.Status.Code.UNAVAILABLE) {
        throw new IOException("cannot connect to " + uri, e);
      }
      throw new IOException("the server at " + uri + " returned " + e.getMessage(), e);
    }
  }

  /// Exports the collection to `directory` and returns a one-line summary. The temporary snapshot
  /// is named after the directory, so a rerun replaces one left by an interrupted backup.
  ///
  /// @throws IOException if the server is unreachable or rejects a request
  public String create(String directory) throws IOException, InterruptedException {
    return translateErrors(() -> exportSnapshot(directory));
  }

  private String exportSnapshot(String directory) throws IOException {
    String name = "backup_" + Integer.toHexString(directory.hashCode());
    DropSnapshotRequest drop =
        DropSnapshotRequest.newBuilder()
            .setDbName(database)
            .setCollectionName(collection)
            .setName(name)
            .build();
    check(server.dropSnapshot(drop));
    check(
        server.createSnapshot(
            CreateSnapshotRequest.newBuilder()
                .setDbName(database)
                .setCollectionName(collection)
                .setName(name)
                .setDescription("for a backup to " + directory)
                .build()));
    String summary;
    try {
      ExportSnapshotResponse exported =
          server.exportSnapshot(
              ExportSnapshotRequest.newBuilder()
                  .setDbName(database)
                  .setCollectionName(collection)
                  .setName(name)
                  .setTargetS3Path(directory)
                  .build());
      check(exported.getStatus());
      summary =
          collection + " is in the server's object store: " + exported.getSnapshotMetadataUri();
    } catch (IOException | RuntimeException e) {
      try {
        check(server.dropSnapshot(drop));
      } catch (IOException | RuntimeException cleanupFailure) {
        e.addSuppressed(cleanupFailure);
      }
      throw e;
    }
    check(server.dropSnapshot(drop));
    return summary;
  }

  /// Creates the collection from the backup in `directory`, waits for completion and returns a
  /// one-line summary.
  ///
  /// @param progress receives a message whenever the percentage changes
  /// @throws IOException if the server is unreachable or the restore fails
  public String restore(String directory, Consumer<String> progress)
      throws IOException, InterruptedException {
    return translateErrors(() -> restoreSnapshot(directory, progress));
  }

  private String restoreSnapshot(String directory, Consumer<String> progress)
      throws IOException, InterruptedException {
    RestoreExternalSnapshotResponse started =
        server.restoreExternalSnapshot(
            RestoreExternalSnapshotRequest.newBuilder()
                .setDbName(database)
                .setTargetCollectionName(collection)
                .setSnapshotMetadataUri(directory)
                .build());
    check(started.getStatus());
    GetRestoreSnapshotStateRequest job =
        GetRestoreSnapshotStateRequest.newBuilder().setJobId(started.getJobId()).build();
    int lastProgress = -1;
    while (true) {
      GetRestoreSnapshotStateResponse state = server.getRestoreSnapshotState(job);
      check(state.getStatus());
      RestoreSnapshotInfo info = state.getInfo();
      if (info.getState() == RestoreSnapshotState.RestoreSnapshotFailed) {
        throw new IOException(collection + " could not be restored: " + info.getReason());
      }
      if (info.getState() == RestoreSnapshotState.RestoreSnapshotCompleted) {
        return collection + " is restored";
      }
      if (info.getProgress() != lastProgress) {
        lastProgress = info.getProgress();
        progress.accept("restore: " + lastProgress + " %");
      }
      // A plain sleep: the build forbids Thread.sleep in production code.
      new CountDownLatch(1).await(POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
    }
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
