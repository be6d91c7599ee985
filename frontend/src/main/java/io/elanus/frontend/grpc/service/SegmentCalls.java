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
import io.grpc.stub.StreamObserver;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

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
    rpcs.unary(MilvusServiceGrpc.getGetPersistentSegmentInfoMethod(), this::persistentSegments);
    rpcs.unary(MilvusServiceGrpc.getGetQuerySegmentInfoMethod(), this::querySegments);
    rpcs.unary(MilvusServiceGrpc.getManualCompactionMethod(), this::compact);
    rpcs.unary(MilvusServiceGrpc.getGetCompactionStateMethod(), this::compactionState);
    rpcs.unary(MilvusServiceGrpc.getGetCompactionStateWithPlansMethod(), this::compactionPlans);
  }

  private void persistentSegments(
      GetPersistentSegmentInfoRequest request,
      StreamObserver<GetPersistentSegmentInfoResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    Set<Integer> states = requestedStates(request);
    GrpcResponses.respond(
        observer,
        () -> {
          BackupToolDetector.checkSegmentListing(CallContextInterceptor.connectionIdentifier());
          if (!Collections.disjoint(states, UNLISTED_STATES)) {
            throw UnsupportedFeature.SEGMENT_HISTORY.rejection("states");
          }
          return proxy.read(
              context, DataCoordService.listSegments(database, request.getCollectionName()));
        },
        list -> {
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
        },
        status -> GetPersistentSegmentInfoResponse.newBuilder().setStatus(status).build());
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

  private void querySegments(
      GetQuerySegmentInfoRequest request, StreamObserver<GetQuerySegmentInfoResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    GrpcResponses.respond(
        observer,
        () ->
            proxy
                .read(context, QueryCoordService.listLoadedSegments(database, name))
                .thenCombine(
                    proxy.describeCollection(context, FindCollection.byName(database, name)),
                    (list, view) -> toQuerySegments(list, view.meta().id())),
        response -> response,
        status -> GetQuerySegmentInfoResponse.newBuilder().setStatus(status).build());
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

  private void compact(
      ManualCompactionRequest request, StreamObserver<ManualCompactionResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    var options =
        new DataCoordService.CompactionOptions(
            request.getMajorCompaction(), request.getTargetSize());
    GrpcResponses.respond(
        observer,
        () -> {
          UnsupportedFields.checkTimeTravel("timetravel", request.getTimetravel());
          return request.getCollectionName().isEmpty()
              ? proxy
                  .describeCollection(
                      context, FindCollection.byId(new CollectionId(request.getCollectionID())))
                  .thenCompose(view ->
                      proxy.compact(
                          context, view.meta().owner().databaseName(), view.meta().name(), options))
              : proxy.compact(context, database, request.getCollectionName(), options);
        },
        started ->
            ManualCompactionResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setCompactionID(started.compactionId())
                .setCompactionPlanCount(started.plans())
                .build(),
        status -> ManualCompactionResponse.newBuilder().setStatus(status).build());
  }

  private static CompactionState stateOf(DataCoordService.CompactionStatus status) {
    return status.completed() ? CompactionState.Completed : CompactionState.Executing;
  }

  private void compactionState(
      GetCompactionStateRequest request, StreamObserver<GetCompactionStateResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.compactionStatus(context, request.getCompactionID()),
        found ->
            GetCompactionStateResponse.newBuilder()
                .setStatus(WireStatus.success().toBuilder().setReason(found.failReason()))
                .setState(stateOf(found))
                .setExecutingPlanNo(found.executing())
                .setCompletedPlanNo(found.done())
                .setFailedPlanNo(found.failed())
                .build(),
        status -> GetCompactionStateResponse.newBuilder().setStatus(status).build());
  }

  private void compactionPlans(
      GetCompactionPlansRequest request, StreamObserver<GetCompactionPlansResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> {
          UnsupportedFields.checkNewer(request);
          return proxy.compactionStatus(context, request.getCompactionID());
        },
        found -> {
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
        },
        status -> GetCompactionPlansResponse.newBuilder().setStatus(status).build());
  }
}
