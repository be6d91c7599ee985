package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.AddFileResourceRequest;
import io.elanus.wire.proto.milvus.FileResourceInfo;
import io.elanus.wire.proto.milvus.ListFileResourcesResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RemoveFileResourceRequest;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;

/// Handles the RPCs for file resources, such as the dictionaries of analyzers.
///
/// Thread-safe.
final class FileResourceCalls {
  private final ProxyApi proxy;

  FileResourceCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.unary(MilvusServiceGrpc.getAddFileResourceMethod(), this::add);
    rpcs.unary(MilvusServiceGrpc.getRemoveFileResourceMethod(), this::remove);
    rpcs.unary(MilvusServiceGrpc.getListFileResourcesMethod(), (_, observer) -> list(observer));
  }

  private void add(AddFileResourceRequest request, StreamObserver<Status> observer) {
    ddl(new DdlRequest.AddFileResource(request.getName(), request.getPath()), observer);
  }

  private void remove(RemoveFileResourceRequest request, StreamObserver<Status> observer) {
    ddl(new DdlRequest.RemoveFileResource(request.getName()), observer);
  }

  private void ddl(DdlRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(observer, () -> proxy.ddl(context, request));
  }

  private void list(StreamObserver<ListFileResourcesResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.read(context, CatalogService.listFileResources()),
        found -> {
          ListFileResourcesResponse.Builder out =
              ListFileResourcesResponse.newBuilder().setStatus(WireStatus.success());
          found
              .resources()
              .forEach(resource ->
                  out.addResources(
                      FileResourceInfo.newBuilder()
                          .setId(resource.id())
                          .setName(resource.name())
                          .setPath(resource.path())));
          return out.build();
        },
        status -> ListFileResourcesResponse.newBuilder().setStatus(status).build());
  }
}
