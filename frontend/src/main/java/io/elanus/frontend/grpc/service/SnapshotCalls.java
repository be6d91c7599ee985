package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.SnapshotRequestValidator;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.newer.CreateSnapshotRequest;
import io.elanus.wire.proto.newer.DescribeSnapshotRequest;
import io.elanus.wire.proto.newer.DescribeSnapshotResponse;
import io.elanus.wire.proto.newer.DropSnapshotRequest;
import io.elanus.wire.proto.newer.ExportSnapshotRequest;
import io.elanus.wire.proto.newer.ExportSnapshotResponse;
import io.elanus.wire.proto.newer.GetRestoreSnapshotStateRequest;
import io.elanus.wire.proto.newer.GetRestoreSnapshotStateResponse;
import io.elanus.wire.proto.newer.ListRestoreSnapshotJobsRequest;
import io.elanus.wire.proto.newer.ListRestoreSnapshotJobsResponse;
import io.elanus.wire.proto.newer.ListSnapshotsRequest;
import io.elanus.wire.proto.newer.ListSnapshotsResponse;
import io.elanus.wire.proto.newer.PinSnapshotDataRequest;
import io.elanus.wire.proto.newer.PinSnapshotDataResponse;
import io.elanus.wire.proto.newer.RestoreExternalSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreExternalSnapshotResponse;
import io.elanus.wire.proto.newer.RestoreSnapshotInfo;
import io.elanus.wire.proto.newer.RestoreSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreSnapshotResponse;
import io.elanus.wire.proto.newer.RestoreSnapshotState;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.elanus.wire.proto.newer.UnpinSnapshotDataRequest;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.CatalogService.SnapshotView;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.List;

/// Handles the snapshot RPCs, which were added after Milvus 2.6.
///
/// Thread-safe.
final class SnapshotCalls extends SnapshotsGrpc.SnapshotsImplBase {
  /// The protection period is validated but unused: files that a snapshot references always survive
  /// compaction.
  private static final long MAX_PROTECTION_SECONDS = Duration.ofDays(7).toSeconds();

  private final ProxyApi proxy;

  SnapshotCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  @Override
  public void createSnapshot(CreateSnapshotRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    DdlRequest.CreateSnapshot ddl =
        new DdlRequest.CreateSnapshot(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            request.getName(),
            request.getDescription());
    GrpcResponses.respondWithStatus(
        observer,
        () -> {
          if (request.getCompactionProtectionSeconds() > MAX_PROTECTION_SECONDS) {
            throw DbException.invalid(
                "compaction_protection_seconds must not exceed " + MAX_PROTECTION_SECONDS);
          }
          return proxy.ddl(context, ddl);
        });
  }

  @Override
  public void dropSnapshot(DropSnapshotRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    DdlRequest.DropSnapshot ddl =
        new DdlRequest.DropSnapshot(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            request.getName());
    GrpcResponses.respondWithStatus(observer, () -> proxy.ddl(context, ddl));
  }

  @Override
  public void listSnapshots(
      ListSnapshotsRequest request, StreamObserver<ListSnapshotsResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () ->
            proxy.read(
                context, CatalogService.listSnapshots(database, request.getCollectionName(), "")),
        found ->
            ListSnapshotsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllSnapshots(found.snapshots().stream().map(SnapshotView::name).toList())
                .build(),
        status -> ListSnapshotsResponse.newBuilder().setStatus(status).build());
  }

  @Override
  public void describeSnapshot(
      DescribeSnapshotRequest request, StreamObserver<DescribeSnapshotResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> {
          NameValidator.checkIdentifier(request.getName(), NameValidator.SNAPSHOT);
          return proxy.read(
              context,
              CatalogService.listSnapshots(
                  database, request.getCollectionName(), request.getName()));
        },
        found -> toDescription(found.snapshots().getFirst()),
        status -> DescribeSnapshotResponse.newBuilder().setStatus(status).build());
  }

  private static DescribeSnapshotResponse toDescription(SnapshotView snapshot) {
    return DescribeSnapshotResponse.newBuilder()
        .setStatus(WireStatus.success())
        .setName(snapshot.name())
        .setDescription(snapshot.description())
        .setCollectionName(snapshot.collection())
        .addAllPartitionNames(snapshot.partitions())
        .setCreateTs(snapshot.ts().value())
        .build();
  }

  @Override
  public void restoreSnapshot(
      RestoreSnapshotRequest request, StreamObserver<RestoreSnapshotResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    DdlRequest.RestoreSnapshot ddl =
        new DdlRequest.RestoreSnapshot(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            request.getName(),
            CallContextInterceptor.database(request.getTargetDbName()),
            request.getTargetCollectionName());
    GrpcResponses.respond(
        observer,
        () -> proxy.ddl(context, ddl),
        response ->
            RestoreSnapshotResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setJobId(response.jobId())
                .build(),
        status -> RestoreSnapshotResponse.newBuilder().setStatus(status).build());
  }

  @Override
  public void pinSnapshotData(
      PinSnapshotDataRequest request, StreamObserver<PinSnapshotDataResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    DdlRequest.PinSnapshotData ddl =
        new DdlRequest.PinSnapshotData(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            request.getName(),
            request.getTtlSeconds());
    GrpcResponses.respond(
        observer,
        () -> proxy.ddl(context, ddl),
        response ->
            PinSnapshotDataResponse.newBuilder()
                .setStatus(WireStatus.success())
                // The response of this DDL carries the pin's ID in place of a job ID.
                .setPinId(response.jobId())
                .build(),
        status -> PinSnapshotDataResponse.newBuilder().setStatus(status).build());
  }

  @Override
  public void unpinSnapshotData(UnpinSnapshotDataRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(
        observer, () -> proxy.ddl(context, new DdlRequest.UnpinSnapshotData(request.getPinId())));
  }

  @Override
  public void exportSnapshot(
      ExportSnapshotRequest request, StreamObserver<ExportSnapshotResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    CollectionTarget target =
        new CollectionTarget(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            /* partitions= */ List.of());
    GrpcResponses.respond(
        observer,
        () -> {
          SnapshotRequestValidator.rejectExternalSpec(request.getExternalSpec());
          return proxy.exportSnapshot(
              context, target, request.getName(), request.getTargetS3Path());
        },
        exported ->
            ExportSnapshotResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setSnapshotMetadataUri(exported.uri())
                .build(),
        status -> ExportSnapshotResponse.newBuilder().setStatus(status).build());
  }

  @Override
  public void restoreExternalSnapshot(
      RestoreExternalSnapshotRequest request,
      StreamObserver<RestoreExternalSnapshotResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    DdlRequest.RestoreExternalSnapshot ddl =
        new DdlRequest.RestoreExternalSnapshot(
            request.getSnapshotMetadataUri(),
            CallContextInterceptor.database(request.getDbName()),
            request.getTargetCollectionName());
    GrpcResponses.respond(
        observer,
        () -> {
          SnapshotRequestValidator.rejectExternalSpec(request.getExternalSpec());
          return proxy.ddl(context, ddl);
        },
        response ->
            RestoreExternalSnapshotResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setJobId(response.jobId())
                .build(),
        status -> RestoreExternalSnapshotResponse.newBuilder().setStatus(status).build());
  }

  @Override
  public void getRestoreSnapshotState(
      GetRestoreSnapshotStateRequest request,
      StreamObserver<GetRestoreSnapshotStateResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.restoreStatus(context, request.getJobId()),
        job ->
            GetRestoreSnapshotStateResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setInfo(toInfo(job))
                .build(),
        status -> GetRestoreSnapshotStateResponse.newBuilder().setStatus(status).build());
  }

  @Override
  public void listRestoreSnapshotJobs(
      ListRestoreSnapshotJobsRequest request,
      StreamObserver<ListRestoreSnapshotJobsResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> proxy.listRestores(context, database, request.getCollectionName()),
        found ->
            ListRestoreSnapshotJobsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllJobs(
                    found.restores().stream()
                        .filter(job ->
                            request.getDbName().isEmpty()
                                || request.getDbName().equals(job.database()))
                        .map(SnapshotCalls::toInfo)
                        .toList())
                .build(),
        status -> ListRestoreSnapshotJobsResponse.newBuilder().setStatus(status).build());
  }

  private static RestoreSnapshotInfo toInfo(RestoreStatus restore) {
    // Restore jobs share the status type of import jobs.
    ImportStatus job = restore.job();
    ImportStatus.Times times = job.times();
    return RestoreSnapshotInfo.newBuilder()
        .setJobId(job.jobId())
        .setSnapshotName(restore.snapshot())
        .setDbName(restore.database())
        .setCollectionName(job.target().name())
        .setState(RestoreSnapshotState.valueOf(restore.state()))
        .setProgress(job.progress())
        .setReason(job.reason())
        .setStartTime(times.createdMs())
        .setTimeCost(times.durationMs())
        .build();
  }
}
