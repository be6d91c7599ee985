package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.frontend.grpc.CallResources;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.proto.common.ImmutableMessage;
import io.elanus.wire.proto.common.MessageID;
import io.elanus.wire.proto.milvus.ClusterInfo;
import io.elanus.wire.proto.milvus.FlushAllResponse;
import io.elanus.wire.proto.milvus.FlushRequest;
import io.elanus.wire.proto.milvus.FlushResponse;
import io.elanus.wire.proto.milvus.GetFlushAllStateRequest;
import io.elanus.wire.proto.milvus.GetFlushAllStateResponse;
import io.elanus.wire.proto.milvus.GetFlushStateRequest;
import io.elanus.wire.proto.milvus.GetFlushStateResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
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

  void register(RpcRegistry rpcs) {
    rpcs.call(MilvusServiceGrpc.getFlushMethod(), this::flush);
    rpcs.call(MilvusServiceGrpc.getFlushAllMethod(), (context, _) -> flushAll(context));
    rpcs.call(MilvusServiceGrpc.getGetFlushAllStateMethod(), this::flushAllState);
    rpcs.call(MilvusServiceGrpc.getGetFlushStateMethod(), this::flushState);
  }

  private CompletableFuture<FlushAllResponse> flushAll(CallContext context) {
    return proxy.ddl(context, new DdlRequest.FlushAll()).thenApply(FlushCalls::toFlushAllResponse);
  }

  /// Older clients read a single timestamp, which is set to the minimum time tick. It exceeds all
  /// earlier writes, and each shard's checkpoint passes it once the sealed segments are persisted.
  private static FlushAllResponse toFlushAllResponse(DdlResponse flushed) {
    HybridTs minTimeTick = flushed.effectiveTs();
    ClusterInfo.Builder cluster = ClusterInfo.newBuilder();
    FlushAllResponse.Builder out = FlushAllResponse.newBuilder().setStatus(WireStatus.success());
    // The broadcast appended a copy of its message to each channel, with that channel's time tick.
    for (DdlResponse.Copy copy : flushed.copies()) {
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

  /// Uses Milvus's message properties: `_vc` is the VChannel, and `_tt` is the time tick in base
  /// 36.
  private static ImmutableMessage toMessage(DdlResponse.Copy copy) {
    return ImmutableMessage.newBuilder()
        .setId(MessageID.newBuilder().setId(copy.position().toString()))
        .putProperties("_vc", copy.vchannel().name())
        .putProperties("_tt", Long.toUnsignedString(copy.tick().value(), 36))
        .build();
  }

  private CompletableFuture<GetFlushAllStateResponse> flushAllState(
      CallContext context, GetFlushAllStateRequest request) {
    HybridTs flushTs =
        request.getFlushAllTssMap().values().stream()
            .map(HybridTs::new)
            .reduce(HybridTs::min)
            .orElse(new HybridTs(request.getFlushAllTs()));
    if (flushTs.equals(HybridTs.ZERO)) {
      throw DbException.withMessagePrefix(
          ErrorCode.PARAMETER_MISSING, "FlushAllTss or FlushAllTs is required");
    }
    return allCollections(context)
        .thenCompose(all -> mapAsync(all, meta -> isFlushed(context, meta.id(), flushTs)))
        .thenApply(states ->
            GetFlushAllStateResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setFlushed(states.stream().allMatch(state -> state))
                .build());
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
    return Futures.allAsList(items.stream().map(mapper).toList());
  }

  private record FlushedCollection(String collection, DataCoordService.FlushResponse response) {}

  private CompletableFuture<FlushResponse> flush(CallContext context, FlushRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    List<String> names = request.getCollectionNamesList().stream().distinct().toList();
    CallResources.current().reserveLookups(names.size());
    return resolveAll(context, database, names)
        .thenCompose(_ -> flushEach(context, database, names))
        .thenApply(flushed -> toFlushResponse(database, flushed));
  }

  /// Resolves all collections first, so that nothing is flushed if one is missing or not
  /// authorized.
  private CompletableFuture<Void> resolveAll(
      CallContext context, String database, List<String> names) {
    return names.size() == 1
        ? CompletableFuture.completedFuture(null)
        : Futures.allOf(
            names,
            name -> proxy.describeCollection(context, FindCollection.byName(database, name)));
  }

  private CompletableFuture<List<FlushedCollection>> flushEach(
      CallContext context, String database, List<String> names) {
    return mapAsync(
        names,
        name ->
            proxy
                .flush(context, database, name)
                .thenApply(response -> new FlushedCollection(name, response)));
  }

  private static FlushResponse toFlushResponse(String database, List<FlushedCollection> flushed) {
    FlushResponse.Builder out =
        FlushResponse.newBuilder().setStatus(WireStatus.success()).setDbName(database);
    for (FlushedCollection result : flushed) {
      DataCoordService.FlushResponse response = result.response();
      out.putCollSegIDs(result.collection(), ids(response.sealed()));
      out.putFlushCollSegIDs(result.collection(), ids(response.flushed()));
      // In epoch seconds.
      out.putCollSealTimes(result.collection(), response.flushTs().physicalMs() / 1000);
      out.putCollFlushTs(result.collection(), response.flushTs().value());
    }
    return out.build();
  }

  private static LongArray ids(List<SegmentId> segments) {
    LongArray.Builder out = LongArray.newBuilder();
    segments.forEach(segment -> out.addData(segment.value()));
    return out.build();
  }

  private CompletableFuture<GetFlushStateResponse> flushState(
      CallContext context, GetFlushStateRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    List<SegmentId> segments = request.getSegmentIDsList().stream().map(SegmentId::new).toList();
    HybridTs flushTs = new HybridTs(request.getFlushTs());
    return collectionId(context, database, name)
        .thenCompose(id ->
            proxy.flushState(context, new DataCoordService.FindFlushState(id, segments, flushTs)))
        .thenApply(state ->
            GetFlushStateResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setFlushed(state.flushed())
                .build());
  }

  /// Resolves a collection name. Old clients send only segment IDs; an empty name yields ID 0.
  private CompletableFuture<CollectionId> collectionId(
      CallContext context, String database, String name) {
    return name.isEmpty()
        ? CompletableFuture.completedFuture(new CollectionId(0))
        : proxy
            .describeCollection(context, FindCollection.byName(database, name))
            .thenApply(view -> view.meta().id());
  }
}
