package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.proto.common.ImportState;
import io.elanus.wire.proto.milvus.GetImportStateRequest;
import io.elanus.wire.proto.milvus.GetImportStateResponse;
import io.elanus.wire.proto.milvus.ImportRequest;
import io.elanus.wire.proto.milvus.ImportResponse;
import io.elanus.wire.proto.milvus.ListImportTasksRequest;
import io.elanus.wire.proto.milvus.ListImportTasksResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;

/// Handles the bulk import RPCs.
///
/// Thread-safe.
final class ImportCalls {
  private final ProxyApi proxy;

  ImportCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.call(MilvusServiceGrpc.getImportMethod(), this::start);
    rpcs.call(MilvusServiceGrpc.getGetImportStateMethod(), this::state);
    rpcs.call(MilvusServiceGrpc.getListImportTasksMethod(), this::list);
  }

  private CompletableFuture<ImportResponse> start(CallContext context, ImportRequest request) {
    DdlRequest.Import ddl =
        new DdlRequest.Import(
            CallContextInterceptor.database(request.getDbName()),
            request.getCollectionName(),
            request.getPartitionName(),
            groupFiles(request.getFilesList()),
            KeyValuePairs.toMap(request.getOptionsList()));
    return proxy
        .ddl(context, ddl)
        .thenApply(response ->
            ImportResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addTasks(response.jobId())
                .build());
  }

  /// Groups the files that describe the same rows. NumPy files hold one column each and form a
  /// single group; otherwise each file is its own group.
  private static List<List<String>> groupFiles(List<String> files) {
    boolean columnar =
        !files.isEmpty()
            && files.stream().allMatch(file -> file.toLowerCase(Locale.ROOT).endsWith(".npy"));
    return columnar ? List.of(files) : files.stream().map(List::of).toList();
  }

  private CompletableFuture<GetImportStateResponse> state(
      CallContext context, GetImportStateRequest request) {
    return proxy.importStatus(context, request.getTask()).thenApply(ImportCalls::toState);
  }

  private CompletableFuture<ListImportTasksResponse> list(
      CallContext context, ListImportTasksRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    long limit = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
    return proxy
        .listImports(context, database, request.getCollectionName())
        .thenApply(found ->
            ListImportTasksResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllTasks(
                    found.imports().stream().limit(limit).map(ImportCalls::toState).toList())
                .build());
  }

  private static GetImportStateResponse toState(ImportStatus job) {
    return GetImportStateResponse.newBuilder()
        .setStatus(WireStatus.success())
        .setState(stateOf(job.phase()))
        .setRowCount(job.importedRows())
        .setId(job.jobId())
        .setCollectionId(job.target().collectionId().value())
        .setCreateTs(job.times().createdMs() / 1000)
        .addInfos(KeyValuePairs.of("failed_reason", job.reason()))
        .addInfos(KeyValuePairs.of("progress_percent", Integer.toString(job.progress())))
        .build();
  }

  private static ImportState stateOf(ImportPhase phase) {
    return switch (phase) {
      case PENDING -> ImportState.ImportPending;
      case PRE_IMPORTING, IMPORTING, UNCOMMITTED, COMMITTING, INDEX_BUILDING ->
          ImportState.ImportStarted;
      case COMPLETED -> ImportState.ImportCompleted;
      case FAILED -> ImportState.ImportFailed;
    };
  }
}
