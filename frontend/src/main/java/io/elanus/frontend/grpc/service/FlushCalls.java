package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.time.HybridTs;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.proto.common.ImmutableMessage;
import io.elanus.wire.proto.common.MessageID;
import io.elanus.wire.proto.milvus.ClusterInfo;
import io.elanus.wire.proto.milvus.FlushAllResponse;
import io.elanus.wire.proto.milvus.GetFlushAllStateRequest;
import io.elanus.wire.proto.milvus.GetFlushAllStateResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.DdlReply;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/// Handles Flush, FlushAll and the RPCs that poll their state. FlushAll seals every growing segment
/// with one broadcast, and is complete when all earlier writes are persisted. As in Milvus 2.6, it
/// ignores the database in the request.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Current clients still read the deprecated fields.
final class FlushCalls {
  private final ProxyApi proxy;

  FlushCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void flushAll(StreamObserver<FlushAllResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.ddl(context, new DdlRequest.FlushAll()),
        FlushCalls::toFlushAllResponse,
        status -> FlushAllResponse.newBuilder().setStatus(status).build());
  }

  /// Older clients read a single timestamp, which is set to the minimum time tick. It exceeds all
  /// earlier writes, and each shard's checkpoint passes it once the sealed segments are persisted.
  private static FlushAllResponse toFlushAllResponse(DdlReply flushed) {
    HybridTs minTimeTick = flushed.effectiveTs();
    ClusterInfo.Builder cluster = ClusterInfo.newBuilder();
    FlushAllResponse.Builder out = FlushAllResponse.newBuilder().setStatus(WireStatus.success());
    for (DdlReply.Copy copy : flushed.copies()) {
      String pchannel = copy.vchannel().pchannel().name();
      minTimeTick = HybridTs.min(minTimeTick, copy.tick());
      out.putFlushAllMsgs(pchannel, toMessage(copy));
      cluster.addPchannels(pchannel);
      if (copy.vchannel().isControlChannel()) {
        cluster.setCchannel(copy.vchannel().name());
      }
    }
    return out.setFlushAllTs(minTimeTick.value()).setClusterInfo(cluster).build();
  }

  /// Uses Milvus's property names and its base-36 encoding of numbers.
  private static ImmutableMessage toMessage(DdlReply.Copy copy) {
    return ImmutableMessage.newBuilder()
        .setId(MessageID.newBuilder().setId(copy.position().toString()))
        .putProperties("_vc", copy.vchannel().name())
        .putProperties("_tt", Long.toUnsignedString(copy.tick().value(), 36))
        .build();
  }

  void flushAllState(
      GetFlushAllStateRequest request, StreamObserver<GetFlushAllStateResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    HybridTs flushTs =
        request.getFlushAllTssMap().values().stream()
            .map(HybridTs::new)
            .reduce(HybridTs::min)
            .orElse(new HybridTs(request.getFlushAllTs()));
    GrpcResponses.respond(
        observer,
        () -> {
          if (flushTs.equals(HybridTs.ZERO)) {
            throw DbException.of(
                ErrorCode.PARAMETER_MISSING, "FlushAllTss or FlushAllTs is required");
          }
          return allCollections(context)
              .thenCompose(all -> mapAsync(all, meta -> isFlushed(context, meta.id(), flushTs)));
        },
        states ->
            GetFlushAllStateResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setFlushed(states.stream().allMatch(state -> state))
                .build(),
        status -> GetFlushAllStateResponse.newBuilder().setStatus(status).build());
  }

  private CompletableFuture<Boolean> isFlushed(
      CallContext context, CollectionId id, HybridTs flushTs) {
    return proxy
        .flushState(context, new DataCoordService.FindFlushState(id, List.of(), flushTs))
        .thenApply(DataCoordService.FlushState::flushed);
  }

  private CompletableFuture<List<CollectionMeta>> allCollections(CallContext context) {
    return proxy
        .listDatabases(context)
        .thenCompose(list ->
            mapAsync(list.databases(), database -> proxy.listCollections(context, database.name())))
        .thenApply(lists ->
            lists.stream()
                .flatMap(list -> list.collections().stream())
                .map(CatalogService.CollectionView::meta)
                .toList());
  }

  /// Applies `mapper` to all items concurrently and returns the results in input order.
  private static <A, B> CompletableFuture<List<B>> mapAsync(
      List<A> items, Function<A, CompletableFuture<B>> mapper) {
    List<CompletableFuture<B>> running = new ArrayList<>(items.size());
    for (A item : items) {
      running.add(mapper.apply(item));
    }
    return CompletableFuture.allOf(running.toArray(CompletableFuture[]::new))
        .thenApply(_ -> running.stream().map(CompletableFuture::join).toList());
  }
}
