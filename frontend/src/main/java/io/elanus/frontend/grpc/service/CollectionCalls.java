package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.frontend.grpc.CallResources;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.convert.SchemaConverter;
import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.*;
import io.elanus.wire.proto.milvus.AlterCollectionFunctionRequest;
import io.elanus.wire.proto.milvus.BatchDescribeCollectionRequest;
import io.elanus.wire.proto.milvus.BatchDescribeCollectionResponse;
import io.elanus.wire.proto.milvus.BoolResponse;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionResponse;
import io.elanus.wire.proto.milvus.GetCollectionStatisticsRequest;
import io.elanus.wire.proto.milvus.GetCollectionStatisticsResponse;
import io.elanus.wire.proto.milvus.HasCollectionRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RenameCollectionRequest;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import io.elanus.wire.proto.milvus.ShowCollectionsResponse;
import io.elanus.wire.proto.milvus.ShowType;
import io.elanus.wire.proto.milvus.TruncateCollectionRequest;
import io.elanus.wire.proto.milvus.TruncateCollectionResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Handles the RPCs for collections.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old clients still read the deprecated fields.
final class CollectionCalls {
  private final ProxyApi proxy;

  CollectionCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(MilvusServiceGrpc.getCreateCollectionMethod(), CollectionCalls::toCreateCollection);
    rpcs.ddl(
        MilvusServiceGrpc.getDropCollectionMethod(),
        request ->
            new DdlRequest.DropCollection(
                CallContextInterceptor.database(request.getDbName()), request.getCollectionName()));
    rpcs.call(MilvusServiceGrpc.getTruncateCollectionMethod(), this::truncateCollection);
    rpcs.call(MilvusServiceGrpc.getHasCollectionMethod(), this::hasCollection);
    rpcs.unary(MilvusServiceGrpc.getDescribeCollectionMethod(), this::describeCollection);
    rpcs.unary(MilvusServiceGrpc.getBatchDescribeCollectionMethod(), this::batchDescribe);
    rpcs.call(MilvusServiceGrpc.getShowCollectionsMethod(), this::showCollections);
    rpcs.ddl(
        MilvusServiceGrpc.getAlterCollectionMethod(),
        request ->
            new DdlRequest.AlterCollection(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                KeyValuePairs.toMap(request.getPropertiesList()),
                List.copyOf(request.getDeleteKeysList())));
    rpcs.ddl(
        MilvusServiceGrpc.getAlterCollectionFieldMethod(),
        request ->
            new DdlRequest.AlterField(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getFieldName(),
                KeyValuePairs.toMap(request.getPropertiesList()),
                request.getDeleteKeysList()));
    rpcs.ddl(
        MilvusServiceGrpc.getAddCollectionFieldMethod(),
        request ->
            new DdlRequest.AddField(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                SchemaConverter.readField(request.getSchema())));
    rpcs.ddl(
        MilvusServiceGrpc.getAddCollectionFunctionMethod(),
        request ->
            new DdlRequest.AddFunction(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                SchemaConverter.readFunction(request.getFunctionSchema())));
    rpcs.ddl(
        MilvusServiceGrpc.getAlterCollectionFunctionMethod(), CollectionCalls::toAlterFunction);
    rpcs.ddl(
        MilvusServiceGrpc.getDropCollectionFunctionMethod(),
        request ->
            new DdlRequest.DropFunction(
                CallContextInterceptor.database(request.getDbName()),
                request.getCollectionName(),
                request.getFunctionName()));
    rpcs.ddl(MilvusServiceGrpc.getRenameCollectionMethod(), CollectionCalls::toRename);
    rpcs.call(MilvusServiceGrpc.getGetCollectionStatisticsMethod(), this::collectionStatistics);
  }

  private static DdlRequest toRename(RenameCollectionRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    String target = request.getNewDBName().isEmpty() ? database : request.getNewDBName();
    return new DdlRequest.RenameCollection(
        database, request.getOldName(), target, request.getNewName());
  }

  private CompletableFuture<TruncateCollectionResponse> truncateCollection(
      CallContext context, TruncateCollectionRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    return proxy
        .ddl(context, new DdlRequest.TruncateCollection(database, request.getCollectionName()))
        .thenApply(
            _ -> TruncateCollectionResponse.newBuilder().setStatus(WireStatus.success()).build());
  }

  private static DdlRequest toCreateCollection(CreateCollectionRequest request) {
    Map<String, String> properties =
        new TreeMap<>(SchemaConverter.readProperties(request.getSchema()));
    properties.putAll(KeyValuePairs.toMap(request.getPropertiesList()));
    return new DdlRequest.CreateCollection(
        CallContextInterceptor.database(request.getDbName()),
        SchemaConverter.readSchema(request.getSchema(), request.getCollectionName()),
        request.getShardsNum(),
        Math.clamp(request.getNumPartitions(), Integer.MIN_VALUE, Integer.MAX_VALUE),
        new DdlRequest.CreateCollection.Options(
            ConsistencyLevel.ofNumber(request.getConsistencyLevelValue()), properties));
  }

  private static DdlRequest toAlterFunction(AlterCollectionFunctionRequest request) {
    FunctionSchema function = SchemaConverter.readFunction(request.getFunctionSchema());
    if (!function.name().equals(request.getFunctionName())) {
      throw DbException.invalid("invalid function config, name not match");
    }
    return new DdlRequest.AlterFunction(
        CallContextInterceptor.database(request.getDbName()),
        request.getCollectionName(),
        function);
  }

  private CompletableFuture<BoolResponse> hasCollection(
      CallContext context, HasCollectionRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    UnsupportedFields.checkTimeTravel("time_stamp", request.getTimeStamp());
    return proxy
        .hasCollection(context, database, request.getCollectionName())
        .thenApply(GrpcResponses::bool);
  }

  private void describeCollection(
      DescribeCollectionRequest request, StreamObserver<DescribeCollectionResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    String name = request.getCollectionName();
    GrpcResponses.respond(
        observer,
        () -> {
          UnsupportedFields.checkTimeTravel("time_stamp", request.getTimeStamp());
          return name.isEmpty() && request.getCollectionID() != 0
              ? findById(context, request.getCollectionID())
              : proxy.describeCollection(context, FindCollection.byName(database, name));
        },
        CollectionCalls::toDescription,
        status -> describeFailure(status, database, name));
  }

  private CompletableFuture<CollectionView> findById(CallContext context, long id) {
    return proxy.describeCollection(context, FindCollection.byId(new CollectionId(id)));
  }

  /// Older clients recognize a missing collection by this exact message and the legacy code
  /// `UnexpectedError`.
  private static DescribeCollectionResponse describeFailure(
      Status status, String database, String name) {
    Status reported = status;
    if (status.getCode() == ErrorCode.COLLECTION_NOT_FOUND.number()) {
      String text = "can't find collection[database=" + database + "][collection=" + name + "]";
      reported =
          WireStatus.withLegacyCode(status, io.elanus.wire.proto.common.ErrorCode.UnexpectedError)
              .toBuilder()
              .setReason(text)
              .setDetail(text)
              .setRetriable(false)
              .putExtraInfo(WireStatus.IS_INPUT_ERROR, "true")
              .build();
    }
    return DescribeCollectionResponse.newBuilder().setStatus(reported).build();
  }

  static DescribeCollectionResponse toDescription(CollectionView view) {
    CollectionMeta meta = view.meta();
    DescribeCollectionResponse.Builder out =
        DescribeCollectionResponse.newBuilder()
            .setStatus(WireStatus.success())
            .setSchema(SchemaConverter.toProto(meta.schema(), meta.zone()))
            .setCollectionID(meta.id().value())
            .setCreatedTimestamp(meta.createdTs().value())
            .setCreatedUtcTimestamp(meta.createdTs().physicalMs())
            .setShardsNum(meta.shards())
            .addAllAliases(view.aliases())
            .setConsistencyLevelValue(meta.options().consistency().number())
            .setCollectionName(meta.name())
            .setDbName(meta.owner().databaseName())
            .setDbId(meta.owner().databaseId().value())
            .setNumPartitions(meta.partitions().size())
            .setUpdateTimestamp(meta.updateTs().value())
            .setUpdateTimestampStr(meta.updateTs().toString());
    Map<String, String> properties = new TreeMap<>(meta.describedProperties());
    // Clients expect only the properties that they have set. Those of the schema take effect in a
    // copy too.
    if (WritePolicy.DEFAULT_ON_CONFLICT.equals(
        meta.options().properties().get(WritePolicy.ON_CONFLICT))) {
      properties.remove(WritePolicy.ON_CONFLICT);
      out.getSchemaBuilder()
          .addProperties(
              KeyValuePairs.of(WritePolicy.ON_CONFLICT, WritePolicy.DEFAULT_ON_CONFLICT));
    }
    out.addAllProperties(KeyValuePairs.toList(properties));
    for (VChannel channel : meta.vchannels()) {
      out.addVirtualChannelNames(channel.name());
      out.addPhysicalChannelNames(channel.pchannel().name());
    }
    return out.build();
  }

  private void batchDescribe(
      BatchDescribeCollectionRequest request,
      StreamObserver<BatchDescribeCollectionResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    String database = CallContextInterceptor.database(request.getDbName());
    GrpcResponses.respond(
        observer,
        () -> {
          List<CompletableFuture<DescribeCollectionResponse>> results = new ArrayList<>();
          CallResources.current()
              .reserveLookups(
                  request.getCollectionNameCount() + (long) request.getCollectionIDCount());
          // Repeated names and aliases share one message.
          Map<CollectionId, DescribeCollectionResponse> descriptions = new ConcurrentHashMap<>();
          for (String name : request.getCollectionNameList()) {
            FindCollection find = FindCollection.byName(database, name);
            results.add(
                describeOrFailure(
                    context,
                    descriptions,
                    proxy.describeCollection(context, find),
                    database,
                    name));
          }
          for (long id : request.getCollectionIDList()) {
            results.add(describeOrFailure(context, descriptions, findById(context, id), "", ""));
          }
          if (results.isEmpty()) {
            throw DbException.withMessagePrefix(
                ErrorCode.PARAMETER_MISSING, "collection names cannot be empty");
          }
          return Futures.allAsList(results);
        },
        results -> results.stream().mapToLong(DescribeCollectionResponse::getSerializedSize).sum(),
        results ->
            BatchDescribeCollectionResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllResponses(results)
                .build(),
        status -> BatchDescribeCollectionResponse.newBuilder().setStatus(status).build());
  }

  /// Returns one entry of a batch. A failed lookup becomes the entry's status instead of failing
  /// the batch.
  private static CompletableFuture<DescribeCollectionResponse> describeOrFailure(
      CallContext context,
      Map<CollectionId, DescribeCollectionResponse> descriptions,
      CompletableFuture<CollectionView> found,
      String database,
      String name) {
    return found.handle((view, failure) ->
        failure == null
            ? descriptions.computeIfAbsent(view.meta().id(), _ -> toDescription(view))
            : describeFailure(WireStatus.of(failure, context.requestId()), database, name));
  }

  private CompletableFuture<ShowCollectionsResponse> showCollections(
      CallContext context, ShowCollectionsRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    boolean inMemory = request.getType() == ShowType.InMemory;
    Set<String> names = new HashSet<>(request.getCollectionNamesList());
    UnsupportedFields.checkTimeTravel("time_stamp", request.getTimeStamp());
    return proxy
        .listCollections(context, database)
        .thenCompose(list ->
            inMemory
                ? withLoadStatus(context, list.collections(), names)
                : CompletableFuture.completedFuture(
                    list.collections().stream()
                        .map(v -> new ListedCollection(v, /* load= */ null))
                        .toList()))
        .thenApply(CollectionCalls::toCollectionList);
  }

  private record ListedCollection(
      CollectionView view, QueryCoordService.@Nullable LoadStatus load) {}

  /// Returns the loading or loaded collections among `names`, or among all if it is empty.
  private CompletableFuture<List<ListedCollection>> withLoadStatus(
      CallContext context, List<CollectionView> views, Set<String> names) {
    List<CompletableFuture<ListedCollection>> results = new ArrayList<>();
    for (CollectionView view : views) {
      if (names.isEmpty() || names.contains(view.meta().name())) {
        CollectionTarget target = CollectionTarget.of(view.meta());
        results.add(
            proxy.loadStatus(context, target).thenApply(load -> new ListedCollection(view, load)));
      }
    }
    return Futures.allAsList(results)
        .thenApply(all -> all.stream().filter(CollectionCalls::isLoadingOrLoaded).toList());
  }

  private static boolean isLoadingOrLoaded(ListedCollection listed) {
    return listed.load() != null && listed.load().state() != QueryCoordService.LoadState.NOT_LOADED;
  }

  private static ShowCollectionsResponse toCollectionList(List<ListedCollection> collections) {
    ShowCollectionsResponse.Builder out =
        ShowCollectionsResponse.newBuilder().setStatus(WireStatus.success());
    for (ListedCollection listed : collections) {
      CollectionMeta meta = listed.view().meta();
      out.addCollectionNames(meta.name());
      out.addCollectionIds(meta.id().value());
      out.addCreatedTimestamps(meta.createdTs().value());
      out.addCreatedUtcTimestamps(meta.createdTs().physicalMs());
      out.addShardsNum(meta.shards());
      QueryCoordService.LoadStatus load = listed.load();
      if (load != null) {
        out.addInMemoryPercentages(load.progress());
        out.addQueryServiceAvailable(load.state() == QueryCoordService.LoadState.LOADED);
      }
    }
    return out.build();
  }

  private CompletableFuture<GetCollectionStatisticsResponse> collectionStatistics(
      CallContext context, GetCollectionStatisticsRequest request) {
    String database = CallContextInterceptor.database(request.getDbName());
    CollectionTarget target = CollectionTarget.of(database, request.getCollectionName());
    return proxy
        .countRows(context, target)
        .thenApply(count ->
            GetCollectionStatisticsResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addStats(KeyValuePairs.of("row_count", Long.toString(count.rows())))
                .build());
  }
}
