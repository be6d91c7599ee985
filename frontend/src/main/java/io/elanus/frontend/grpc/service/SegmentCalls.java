package io.elanus.frontend.grpc.service;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.proto.common.CompactionState;
import io.elanus.wire.proto.common.SegmentLevel;
import io.elanus.wire.proto.common.SegmentState;
import io.elanus.wire.proto.milvus.CompactionMergeInfo;
import io.elanus.wire.proto.milvus.GetCompactionPlansRequest;
import io.elanus.wire.proto.milvus.GetCompactionPlansResponse;
import io.elanus.wire.proto.milvus.GetCompactionStateRequest;
import io.elanus.wire.proto.milvus.GetCompactionStateResponse;
import io.elanus.wire.proto.milvus.GetPersistentSegmentInfoRequest;
import io.elanus.wire.proto.milvus.GetPersistentSegmentInfoResponse;
import io.elanus.wire.proto.milvus.GetQuerySegmentInfoRequest;
import io.elanus.wire.proto.milvus.GetQuerySegmentInfoResponse;
import io.elanus.wire.proto.milvus.ManualCompactionRequest;
import io.elanus.wire.proto.milvus.ManualCompactionResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.PersistentSegmentInfo;
import io.elanus.wire.proto.milvus.QuerySegmentInfo;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs that list and compact segments.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old clients still read the deprecated fields.
final class SegmentCalls {
  /// The field `states` of GetPersistentSegmentInfoRequest, which newer clients send.
  private static final int STATES_FIELD = 4;

  /// The states that Milvus lists only on request. An empty answer would claim that there are none.
  private static final Set<Integer> UNLISTED_STATES =
      Set.of(SegmentState.Growing_VALUE, SegmentState.Dropped_VALUE, SegmentState.Importing_VALUE);

  private final ProxyApi proxy;

  SegmentCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.call(MilvusServiceGrpc.getGetPersistentSegmentInfoMethod(), this::persistentSegments);
    rpcs.call(MilvusServiceGrpc.getGetQuerySegmentInfoMethod(), this::querySegments);
    rpcs.call(MilvusServiceGrpc.getManualCompactionMethod(), this::compact);
    rpcs.call(MilvusServiceGrpc.getGetCompactionStateMethod(), this::compactionState);
    rpcs.call(MilvusServiceGrpc.getGetCompactionStateWithPlansMethod(), this::compactionPlans);
  }

  private CompletableFuture<GetPersistentSegmentInfoResponse> persistentSegments(
      CallContext context, GetPersistentSegmentInfoRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    Set<Integer> states = requestedStates(request);
    BackupToolDetector.checkSegmentListing(CallContextInterceptor.connectionIdentifier());
    if (!Collections.disjoint(states, UNLISTED_STATES)) {
      throw UnsupportedFeature.SEGMENT_HISTORY.rejection("states");
    }
    return proxy
        .read(context, DataCoordService.listSegments(database, request.getCollectionName()))
        .thenApply(list -> {
          GetPersistentSegmentInfoResponse.Builder out =
              GetPersistentSegmentInfoResponse.newBuilder().setStatus(WireStatus.success());
          for (SegmentMeta segment : list.segments()) {
            if (!states.isEmpty() && !states.contains(segment.state().number())) {
              continue;
            }
            out.addInfos(
                PersistentSegmentInfo.newBuilder()
                    .setSegmentID(segment.id().value())
                    .setCollectionID(segment.location().collectionId().value())
                    .setPartitionID(segment.location().partitionId().value())
                    .setNumRows(segment.stats().rows())
                    .setStateValue(segment.state().number())
                    // Clients wait for this flag. Every segment is written with its primary key
                    // index.
                    .setIsSorted(true)
                    .setLevel(SegmentLevel.L1));
          }
          return out.build();
        });
  }

  /// Returns the states of the segments to list, or an empty set for all.
  private static Set<Integer> requestedStates(GetPersistentSegmentInfoRequest request) {
    UnknownFieldSet.Field field = request.getUnknownFields().getField(STATES_FIELD);
    Set<Integer> states = new HashSet<>();
    field.getVarintList().forEach(state -> states.add(state.intValue()));
    // Every state is below 128, so a packed list has one byte per element.
    for (ByteString packed : field.getLengthDelimitedList()) {
      packed.forEach(state -> states.add((int) state));
    }
    return states;
  }

  private CompletableFuture<GetQuerySegmentInfoResponse> querySegments(
      CallContext context, GetQuerySegmentInfoRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    return proxy
        .read(context, QueryCoordService.listLoadedSegments(database, name))
        .thenCombine(
            proxy.describeCollection(context, FindCollection.byName(database, name)),
            (list, view) -> toQuerySegments(list, view.meta().id()));
  }

  /// Returns one entry per segment, with all nodes that have loaded a copy of it.
  private static GetQuerySegmentInfoResponse toQuerySegments(
      QueryCoordService.LoadedSegmentList list, CollectionId collection) {
    Map<SegmentId, QuerySegmentInfo.Builder> infos = new TreeMap<>();
    for (QueryCoordService.LoadedSegment copy : list.segments()) {
      infos
          .computeIfAbsent(
              copy.id(),
              id ->
                  QuerySegmentInfo.newBuilder()
                      .setSegmentID(id.value())
                      .setCollectionID(collection.value())
                      .setPartitionID(copy.partitionId().value())
                      .setMemSize(copy.memoryBytes())
                      .setNumRows(copy.rows())
                      .setNodeID(copy.node().value())
                      .setState(SegmentState.Sealed)
                      .setIsSorted(true)
                      .setLevel(SegmentLevel.L1))
          .addNodeIds(copy.node().value());
    }
    GetQuerySegmentInfoResponse.Builder out =
        GetQuerySegmentInfoResponse.newBuilder().setStatus(WireStatus.success());
    infos.values().forEach(out::addInfos);
    return out.build();
  }

  private CompletableFuture<ManualCompactionResponse> compact(
      CallContext context, ManualCompactionRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    var options =
        new DataCoordService.CompactionOptions(
            request.getMajorCompaction(), request.getTargetSize());
    UnsupportedFields.checkTimeTravel("timetravel", request.getTimetravel());
    CompletableFuture<DataCoordService.CompactionStarted> compaction =
        request.getCollectionName().isEmpty()
            ? proxy
                .describeCollection(
                    context, FindCollection.byId(new CollectionId(request.getCollectionID())))
                .thenCompose(view ->
                    proxy.compact(
                        context, view.meta().owner().databaseName(), view.meta().name(), options))
            : proxy.compact(context, database, request.getCollectionName(), options);
    return compaction.thenApply(started ->
        ManualCompactionResponse.newBuilder()
            .setStatus(WireStatus.success())
            .setCompactionID(started.compactionId())
            .setCompactionPlanCount(started.plans())
            .build());
  }

  private static CompactionState stateOf(DataCoordService.CompactionStatus status) {
    return status.completed() ? CompactionState.Completed : CompactionState.Executing;
  }

  private CompletableFuture<GetCompactionStateResponse> compactionState(
      CallContext context, GetCompactionStateRequest request) {
    return proxy
        .compactionStatus(context, request.getCompactionID())
        .thenApply(found ->
            GetCompactionStateResponse.newBuilder()
                .setStatus(WireStatus.success().toBuilder().setReason(found.failReason()))
                .setState(stateOf(found))
                .setExecutingPlanNo(found.executing())
                .setCompletedPlanNo(found.done())
                .setFailedPlanNo(found.failed())
                .build());
  }

  private CompletableFuture<GetCompactionPlansResponse> compactionPlans(
      CallContext context, GetCompactionPlansRequest request) {
    UnsupportedFields.checkNewer(request);
    return proxy
        .compactionStatus(context, request.getCompactionID())
        .thenApply(found -> {
          GetCompactionPlansResponse.Builder out =
              GetCompactionPlansResponse.newBuilder()
                  .setStatus(WireStatus.success())
                  .setState(stateOf(found));
          for (DataCoordService.MergedSegments merge : found.merges()) {
            for (SegmentId target : merge.targets()) {
              CompactionMergeInfo.Builder info =
                  CompactionMergeInfo.newBuilder().setTarget(target.value());
              merge.sources().forEach(source -> info.addSources(source.value()));
              out.addMergeInfos(info);
            }
          }
          return out.build();
        });
  }
}
