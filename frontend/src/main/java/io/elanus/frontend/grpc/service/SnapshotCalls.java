package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.SnapshotRequestValidator;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.proto.newer.CreateSnapshotRequest;
import io.elanus.wire.proto.newer.DescribeSnapshotRequest;
import io.elanus.wire.proto.newer.DescribeSnapshotResponse;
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
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.CatalogService.SnapshotView;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/// Handles the snapshot RPCs, which were added after Milvus 2.6.
///
/// Thread-safe.
final class SnapshotCalls {
  /// The protection period is validated but unused: files that a snapshot references always survive
  /// compaction.
  private static final long MAX_PROTECTION_SECONDS = Duration.ofDays(7).toSeconds();

  private final ProxyApi proxy;

  SnapshotCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(SnapshotsGrpc.getCreateSnapshotMethod(), SnapshotCalls::toCreateSnapshot);
    rpcs.ddl(
        SnapshotsGrpc.getDropSnapshotMethod(),
        request ->
            new DdlRequest.DropSnapshot(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getName()));
    rpcs.call(SnapshotsGrpc.getListSnapshotsMethod(), this::listSnapshots);
    rpcs.call(SnapshotsGrpc.getDescribeSnapshotMethod(), this::describeSnapshot);
    rpcs.call(SnapshotsGrpc.getRestoreSnapshotMethod(), this::restoreSnapshot);
    rpcs.call(SnapshotsGrpc.getPinSnapshotDataMethod(), this::pinSnapshotData);
    rpcs.ddl(
        SnapshotsGrpc.getUnpinSnapshotDataMethod(),
        request -> new DdlRequest.UnpinSnapshotData(request.getPinId()));
    rpcs.call(SnapshotsGrpc.getExportSnapshotMethod(), this::exportSnapshot);
    rpcs.call(SnapshotsGrpc.getRestoreExternalSnapshotMethod(), this::restoreExternalSnapshot);
    rpcs.call(SnapshotsGrpc.getGetRestoreSnapshotStateMethod(), this::getRestoreSnapshotState);
    rpcs.call(SnapshotsGrpc.getListRestoreSnapshotJobsMethod(), this::listRestoreSnapshotJobs);
  }

  private static DdlRequest toCreateSnapshot(CreateSnapshotRequest request) {
    if (request.getCompactionProtectionSeconds() > MAX_PROTECTION_SECONDS) {
      throw DbException.invalid(
          "compaction_protection_seconds must not exceed " + MAX_PROTECTION_SECONDS);
    }
    return new DdlRequest.CreateSnapshot(
        CallContextInterceptor.database(request.getDbName()),
        request.getCollectionName(),
        request.getName(),
        request.getDescription());
  }

  private CompletableFuture<ListSnapshotsResponse> listSnapshots(
      CallContext context, ListSnapshotsRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return proxy
        .read(context, CatalogService.listSnapshots(database, request.getCollectionName(), ""))
        .thenApply(found ->
            ListSnapshotsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllSnapshots(found.snapshots().stream().map(SnapshotView::name).toList())
                .build());
  }

  private CompletableFuture<DescribeSnapshotResponse> describeSnapshot(
      CallContext context, DescribeSnapshotRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    NameValidator.checkIdentifier(request.getName(), NameValidator.SNAPSHOT);
    return proxy
        .read(
            context,
            CatalogService.listSnapshots(database, request.getCollectionName(), request.getName()))
        .thenApply(found -> toDescription(found.snapshots().getFirst()));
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

  private CompletableFuture<RestoreSnapshotResponse> restoreSnapshot(
      CallContext context, RestoreSnapshotRequest request) {
    DdlRequest.RestoreSnapshot ddl =
        new DdlRequest.RestoreSnapshot(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            request.getName(),
            CallContextInterceptor.database(request.getTargetDbName()),
            request.getTargetCollectionName());
    return proxy
        .ddl(context, ddl)
        .thenApply(response ->
            RestoreSnapshotResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setJobId(response.jobId())
                .build());
  }

  private CompletableFuture<PinSnapshotDataResponse> pinSnapshotData(
      CallContext context, PinSnapshotDataRequest request) {
    DdlRequest.PinSnapshotData ddl =
        new DdlRequest.PinSnapshotData(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            request.getName(),
            request.getTtlSeconds());
    return proxy
        .ddl(context, ddl)
        .thenApply(response ->
            PinSnapshotDataResponse.newBuilder()
                .setStatus(WireStatus.success())
                // The response of this DDL carries the pin's ID in place of a job ID.
                .setPinId(response.jobId())
                .build());
  }

  private CompletableFuture<ExportSnapshotResponse> exportSnapshot(
      CallContext context, ExportSnapshotRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    CollectionTarget target = CollectionTarget.of(database, request.getCollectionName());
    SnapshotRequestValidator.rejectExternalSpec(request.getExternalSpec());
    return proxy
        .exportSnapshot(context, target, request.getName(), request.getTargetS3Path())
        .thenApply(exported ->
            ExportSnapshotResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setSnapshotMetadataUri(exported.uri())
                .build());
  }

  private CompletableFuture<RestoreExternalSnapshotResponse> restoreExternalSnapshot(
      CallContext context, RestoreExternalSnapshotRequest request) {
    DdlRequest.RestoreExternalSnapshot ddl =
        new DdlRequest.RestoreExternalSnapshot(
            request.getSnapshotMetadataUri(),
            CallContextInterceptor.database(request.getDbName()),
            request.getTargetCollectionName());
    SnapshotRequestValidator.rejectExternalSpec(request.getExternalSpec());
    return proxy
        .ddl(context, ddl)
        .thenApply(response ->
            RestoreExternalSnapshotResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setJobId(response.jobId())
                .build());
  }

  private CompletableFuture<GetRestoreSnapshotStateResponse> getRestoreSnapshotState(
      CallContext context, GetRestoreSnapshotStateRequest request) {
    return proxy
        .restoreStatus(context, request.getJobId())
        .thenApply(job ->
            GetRestoreSnapshotStateResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setInfo(toInfo(job))
                .build());
  }

  private CompletableFuture<ListRestoreSnapshotJobsResponse> listRestoreSnapshotJobs(
      CallContext context, ListRestoreSnapshotJobsRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return proxy
        .listRestores(context, database, request.getCollectionName())
        .thenApply(found ->
            ListRestoreSnapshotJobsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllJobs(
                    found.restores().stream()
                        .filter(job ->
                            request.getDbName().isEmpty()
                                || request.getDbName().equals(job.database()))
                        .map(SnapshotCalls::toInfo)
                        .toList())
                .build());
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
