package io.elanus.frontend.grpc.service;

import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.milvus.FileResourceInfo;
import io.elanus.wire.proto.milvus.ListFileResourcesResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs for file resources, such as the dictionaries of analyzers.
///
/// Thread-safe.
final class FileResourceCalls {
  private final ProxyApi proxy;

  FileResourceCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getAddFileResourceMethod(),
        request -> new DdlRequest.AddFileResource(request.getName(), request.getPath()));
    rpcs.ddl(
        MilvusServiceGrpc.getRemoveFileResourceMethod(),
        request -> new DdlRequest.RemoveFileResource(request.getName()));
    rpcs.call(MilvusServiceGrpc.getListFileResourcesMethod(), (context, _) -> list(context));
  }

  private CompletableFuture<ListFileResourcesResponse> list(CallContext context) {
    return proxy
        .read(context, CatalogService.listFileResources())
        .thenApply(found -> {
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
        });
  }
}
