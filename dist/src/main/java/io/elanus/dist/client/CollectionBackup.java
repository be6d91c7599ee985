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

/// One collection of a server that runs, to a folder of its object store and back, over the calls
/// that clients have for snapshots.
///
/// Confined to the caller.
public final class CollectionBackup implements AutoCloseable {
  private static final String SERVICE = "milvus.proto.milvus.MilvusService";
  private static final long POLL_INTERVAL_MS = 500;

  /// Without a deadline of the client's own, the server would end the copying of much data.
  private static final int TIMEOUT_DAYS = 7;

  private final String uri;
  private final ManagedChannel channel;
  private final SnapshotsGrpc.SnapshotsBlockingStub server;
  private final String database;
  private final String collection;

  /// `uri` is `HOST:PORT`, perhaps after `http://` or `https://`; `credentials` is `USER:PASSWORD`
  /// or empty; `name` is `COLLECTION` or `DATABASE.COLLECTION`.
  public CollectionBackup(String uri, String credentials, String name) {
    this.uri = uri;
    String address = uri.substring(uri.indexOf("://") < 0 ? 0 : uri.indexOf("://") + 3);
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

  /// The calls stand in the contract's own service.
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

  /// What the network or the server's door says becomes one line that names the server.
  private String translateErrors(Work work) throws IOException, InterruptedException {
    try {
      return work.run();
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == io.grpc.Status.Code.UNAVAILABLE) {
        throw new IOException("no server answers at " + uri, e);
      }
      throw new IOException("the server at " + uri + " answers " + e.getMessage(), e);
    }
  }

  /// Answers what was done in one line. The same folder gets the same snapshot's name, so that what
  /// an interrupted run left is found.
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

  /// Makes the collection from what lies in `directory` and waits until it is complete; `progress`
  /// hears how far it is.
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
        throw new IOException(collection + " is not restored: " + info.getReason());
      }
      if (info.getState() == RestoreSnapshotState.RestoreSnapshotCompleted) {
        return collection + " is restored";
      }
      if (info.getProgress() != lastProgress) {
        lastProgress = info.getProgress();
        progress.accept("restore: " + lastProgress + " %");
      }
      new CountDownLatch(1).await(POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
    }
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
