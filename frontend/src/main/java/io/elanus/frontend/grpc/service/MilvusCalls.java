package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.convert.SchemaConverter;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.feder.Feder;
import io.elanus.wire.proto.milvus.*;
import io.elanus.wire.proto.milvus.AlterCollectionFunctionRequest;
import io.elanus.wire.proto.milvus.AlterCollectionRequest;
import io.elanus.wire.proto.milvus.BatchDescribeCollectionRequest;
import io.elanus.wire.proto.milvus.BatchDescribeCollectionResponse;
import io.elanus.wire.proto.milvus.BoolResponse;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeAliasRequest;
import io.elanus.wire.proto.milvus.DescribeAliasResponse;
import io.elanus.wire.proto.milvus.DescribeCollectionRequest;
import io.elanus.wire.proto.milvus.DescribeCollectionResponse;
import io.elanus.wire.proto.milvus.DescribeDatabaseRequest;
import io.elanus.wire.proto.milvus.DescribeDatabaseResponse;
import io.elanus.wire.proto.milvus.HasCollectionRequest;
import io.elanus.wire.proto.milvus.HasPartitionRequest;
import io.elanus.wire.proto.milvus.ListAliasesRequest;
import io.elanus.wire.proto.milvus.ListAliasesResponse;
import io.elanus.wire.proto.milvus.ListDatabasesResponse;
import io.elanus.wire.proto.milvus.ShowCollectionsRequest;
import io.elanus.wire.proto.milvus.ShowCollectionsResponse;
import io.elanus.wire.proto.milvus.ShowPartitionsRequest;
import io.elanus.wire.proto.milvus.ShowPartitionsResponse;
import io.elanus.wire.proto.milvus.TruncateCollectionRequest;
import io.elanus.wire.proto.milvus.TruncateCollectionResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.util.List;

/// Implements the generated Milvus 2.6 service by dispatching each RPC to the class for its
/// resource. A method that is not overridden fails with the gRPC status UNIMPLEMENTED.
///
/// Thread-safe. Runs on event loops and never blocks.
@SuppressWarnings("deprecation") // Old clients still call the deprecated methods.
final class MilvusCalls extends MilvusServiceGrpc.MilvusServiceImplBase {
  private final CollectionCalls collections;
  private final DatabaseCalls databases;
  private final PartitionCalls partitions;
  private final AliasCalls aliases;
  private final IndexCalls indexes;
  private final LoadCalls loads;
  private final SegmentCalls segments;
  private final DataCalls data;
  private final SystemCalls system;
  private final FlushCalls flushes;
  private final ReplicationCalls replication;
  private final FileResourceCalls files;
  private final ImportCalls imports;
  private final AnalyzerCalls analyzers;
  private final UserCalls users;
  private final ResourceGroupCalls resourceGroups;
  private final DummyCalls dummy;
  private final RoleCalls roles;
  private final GrantCalls grants;
  private final PrivilegeGroupCalls privilegeGroups;
  private final RbacBackupCalls rbacBackups;
  private final ProxyApi proxy;

  MilvusCalls(ProxyApi proxy, DataCalls data, ProxyInfo localNode) {
    this.proxy = proxy;
    this.collections = new CollectionCalls(proxy);
    this.databases = new DatabaseCalls(proxy);
    this.partitions = new PartitionCalls(proxy);
    this.aliases = new AliasCalls(proxy);
    this.indexes = new IndexCalls(proxy);
    this.loads = new LoadCalls(proxy, localNode);
    this.segments = new SegmentCalls(proxy);
    this.data = data;
    this.system = new SystemCalls(proxy, localNode);
    this.flushes = new FlushCalls(proxy);
    this.replication = new ReplicationCalls(proxy);
    this.files = new FileResourceCalls(proxy);
    this.imports = new ImportCalls(proxy);
    this.analyzers = new AnalyzerCalls(proxy);
    this.users = new UserCalls(proxy);
    this.resourceGroups = new ResourceGroupCalls(proxy, localNode);
    this.dummy = new DummyCalls(data);
    this.roles = new RoleCalls(proxy);
    this.grants = new GrantCalls(proxy);
    this.privilegeGroups = new PrivilegeGroupCalls(proxy);
    this.rbacBackups = new RbacBackupCalls(proxy);
  }

  /// Returns `name` or, if it is empty, the database in the call's metadata or the default one.
  private static String db(String name) {
    return CallContextInterceptor.database(name);
  }

  private void ddl(DdlRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(observer, () -> proxy.ddl(context, request));
  }

  // Databases.

  @Override
  public void createDatabase(CreateDatabaseRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.CreateDatabase(
            request.getDbName(), KeyValuePairs.toMap(request.getPropertiesList())),
        out);
  }

  @Override
  public void dropDatabase(DropDatabaseRequest request, StreamObserver<Status> out) {
    ddl(new DdlRequest.DropDatabase(request.getDbName()), out);
  }

  @Override
  public void alterDatabase(AlterDatabaseRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.AlterDatabase(
            db(request.getDbName()),
            KeyValuePairs.toMap(request.getPropertiesList()),
            request.getDeleteKeysList()),
        out);
  }

  @Override
  public void listDatabases(
      ListDatabasesRequest request, StreamObserver<ListDatabasesResponse> out) {
    databases.listDatabases(out);
  }

  @Override
  public void describeDatabase(
      DescribeDatabaseRequest request, StreamObserver<DescribeDatabaseResponse> out) {
    databases.describeDatabase(request, out);
  }

  // Users.

  @Override
  public void createCredential(CreateCredentialRequest request, StreamObserver<Status> out) {
    users.create(request, out);
  }

  @Override
  public void updateCredential(UpdateCredentialRequest request, StreamObserver<Status> out) {
    users.update(request, out);
  }

  @Override
  public void deleteCredential(DeleteCredentialRequest request, StreamObserver<Status> out) {
    users.delete(request, out);
  }

  @Override
  public void listCredUsers(
      ListCredUsersRequest request, StreamObserver<ListCredUsersResponse> out) {
    users.list(out);
  }

  @Override
  public void selectUser(SelectUserRequest request, StreamObserver<SelectUserResponse> out) {
    roles.selectUser(request, out);
  }

  // Roles and privileges.

  @Override
  public void createRole(CreateRoleRequest request, StreamObserver<Status> out) {
    roles.create(request, out);
  }

  @Override
  public void alterRole(AlterRoleRequest request, StreamObserver<Status> out) {
    roles.alter(request, out);
  }

  @Override
  public void dropRole(DropRoleRequest request, StreamObserver<Status> out) {
    roles.drop(request, out);
  }

  @Override
  public void operateUserRole(OperateUserRoleRequest request, StreamObserver<Status> out) {
    roles.operateUserRole(request, out);
  }

  @Override
  public void selectRole(SelectRoleRequest request, StreamObserver<SelectRoleResponse> out) {
    roles.select(request, out);
  }

  @Override
  public void operatePrivilege(OperatePrivilegeRequest request, StreamObserver<Status> out) {
    grants.operate(request, out);
  }

  @Override
  public void operatePrivilegeV2(OperatePrivilegeV2Request request, StreamObserver<Status> out) {
    grants.operate(request, out);
  }

  @Override
  public void selectGrant(SelectGrantRequest request, StreamObserver<SelectGrantResponse> out) {
    grants.select(request, out);
  }

  @Override
  public void createPrivilegeGroup(
      CreatePrivilegeGroupRequest request, StreamObserver<Status> out) {
    privilegeGroups.create(request, out);
  }

  @Override
  public void dropPrivilegeGroup(DropPrivilegeGroupRequest request, StreamObserver<Status> out) {
    privilegeGroups.drop(request, out);
  }

  @Override
  public void operatePrivilegeGroup(
      OperatePrivilegeGroupRequest request, StreamObserver<Status> out) {
    privilegeGroups.operate(request, out);
  }

  @Override
  public void listPrivilegeGroups(
      ListPrivilegeGroupsRequest request, StreamObserver<ListPrivilegeGroupsResponse> out) {
    privilegeGroups.list(out);
  }

  @Override
  public void backupRBAC(
      BackupRBACMetaRequest request, StreamObserver<BackupRBACMetaResponse> out) {
    rbacBackups.backup(out);
  }

  @Override
  public void restoreRBAC(RestoreRBACMetaRequest request, StreamObserver<Status> out) {
    rbacBackups.restore(request, out);
  }

  // Collections.

  @Override
  public void createCollection(CreateCollectionRequest request, StreamObserver<Status> out) {
    collections.createCollection(request, out);
  }

  @Override
  public void dropCollection(DropCollectionRequest request, StreamObserver<Status> out) {
    ddl(new DdlRequest.DropCollection(db(request.getDbName()), request.getCollectionName()), out);
  }

  @Override
  public void truncateCollection(
      TruncateCollectionRequest request, StreamObserver<TruncateCollectionResponse> out) {
    collections.truncateCollection(request, out);
  }

  @Override
  public void hasCollection(HasCollectionRequest request, StreamObserver<BoolResponse> out) {
    collections.hasCollection(request, out);
  }

  @Override
  public void describeCollection(
      DescribeCollectionRequest request, StreamObserver<DescribeCollectionResponse> out) {
    collections.describeCollection(request, out);
  }

  @Override
  public void batchDescribeCollection(
      BatchDescribeCollectionRequest request, StreamObserver<BatchDescribeCollectionResponse> out) {
    collections.batchDescribe(request, out);
  }

  @Override
  public void showCollections(
      ShowCollectionsRequest request, StreamObserver<ShowCollectionsResponse> out) {
    collections.showCollections(request, out);
  }

  @Override
  public void alterCollection(AlterCollectionRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.AlterCollection(
            db(request.getDbName()),
            request.getCollectionName(),
            KeyValuePairs.toMap(request.getPropertiesList()),
            List.copyOf(request.getDeleteKeysList())),
        out);
  }

  @Override
  public void alterCollectionField(
      AlterCollectionFieldRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.AlterField(
            db(request.getDbName()),
            request.getCollectionName(),
            request.getFieldName(),
            KeyValuePairs.toMap(request.getPropertiesList()),
            request.getDeleteKeysList()),
        out);
  }

  @Override
  public void addCollectionField(AddCollectionFieldRequest request, StreamObserver<Status> out) {
    collections.addCollectionField(request, out);
  }

  @Override
  public void addCollectionFunction(
      AddCollectionFunctionRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.AddFunction(
            db(request.getDbName()),
            request.getCollectionName(),
            SchemaConverter.readFunction(request.getFunctionSchema())),
        out);
  }

  @Override
  public void alterCollectionFunction(
      AlterCollectionFunctionRequest request, StreamObserver<Status> out) {
    collections.alterFunction(request, out);
  }

  @Override
  public void dropCollectionFunction(
      DropCollectionFunctionRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.DropFunction(
            db(request.getDbName()), request.getCollectionName(), request.getFunctionName()),
        out);
  }

  @Override
  public void renameCollection(RenameCollectionRequest request, StreamObserver<Status> out) {
    String database = db(request.getDbName());
    String target = request.getNewDBName().isEmpty() ? database : request.getNewDBName();
    ddl(
        new DdlRequest.RenameCollection(
            database, request.getOldName(), target, request.getNewName()),
        out);
  }

  @Override
  public void getCollectionStatistics(
      GetCollectionStatisticsRequest request, StreamObserver<GetCollectionStatisticsResponse> out) {
    collections.collectionStatistics(request, out);
  }

  // Partitions.

  @Override
  public void createPartition(CreatePartitionRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.CreatePartition(
            db(request.getDbName()), request.getCollectionName(), request.getPartitionName()),
        out);
  }

  @Override
  public void dropPartition(DropPartitionRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.DropPartition(
            db(request.getDbName()), request.getCollectionName(), request.getPartitionName()),
        out);
  }

  @Override
  public void hasPartition(HasPartitionRequest request, StreamObserver<BoolResponse> out) {
    partitions.hasPartition(request, out);
  }

  @Override
  public void showPartitions(
      ShowPartitionsRequest request, StreamObserver<ShowPartitionsResponse> out) {
    partitions.showPartitions(request, out);
  }

  @Override
  public void getPartitionStatistics(
      GetPartitionStatisticsRequest request, StreamObserver<GetPartitionStatisticsResponse> out) {
    partitions.partitionStatistics(request, out);
  }

  // Aliases.

  @Override
  public void createAlias(CreateAliasRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.CreateAlias(
            db(request.getDbName()), request.getCollectionName(), request.getAlias()),
        out);
  }

  @Override
  public void alterAlias(AlterAliasRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.AlterAlias(
            db(request.getDbName()), request.getCollectionName(), request.getAlias()),
        out);
  }

  @Override
  public void dropAlias(DropAliasRequest request, StreamObserver<Status> out) {
    ddl(new DdlRequest.DropAlias(db(request.getDbName()), request.getAlias()), out);
  }

  @Override
  public void describeAlias(
      DescribeAliasRequest request, StreamObserver<DescribeAliasResponse> out) {
    aliases.describeAlias(request, out);
  }

  @Override
  public void listAliases(ListAliasesRequest request, StreamObserver<ListAliasesResponse> out) {
    aliases.listAliases(request, out);
  }

  // Indexes and loading.

  @Override
  public void createIndex(CreateIndexRequest request, StreamObserver<Status> out) {
    indexes.createIndex(request, out);
  }

  @Override
  public void alterIndex(AlterIndexRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.AlterIndex(
            db(request.getDbName()),
            request.getCollectionName(),
            request.getIndexName(),
            KeyValuePairs.toMap(request.getExtraParamsList()),
            request.getDeleteKeysList()),
        out);
  }

  @Override
  public void dropIndex(DropIndexRequest request, StreamObserver<Status> out) {
    indexes.dropIndex(request, out);
  }

  @Override
  public void describeIndex(
      DescribeIndexRequest request, StreamObserver<DescribeIndexResponse> out) {
    indexes.describeIndex(request, out);
  }

  @Override
  public void getIndexStatistics(
      GetIndexStatisticsRequest request, StreamObserver<GetIndexStatisticsResponse> out) {
    indexes.indexStatistics(request, out);
  }

  @Override
  public void getIndexState(
      GetIndexStateRequest request, StreamObserver<GetIndexStateResponse> out) {
    indexes.indexState(request, out);
  }

  @Override
  public void getIndexBuildProgress(
      GetIndexBuildProgressRequest request, StreamObserver<GetIndexBuildProgressResponse> out) {
    indexes.indexBuildProgress(request, out);
  }

  @Override
  public void loadCollection(LoadCollectionRequest request, StreamObserver<Status> out) {
    loads.loadCollection(request, out);
  }

  @Override
  public void loadPartitions(LoadPartitionsRequest request, StreamObserver<Status> out) {
    loads.loadPartitions(request, out);
  }

  @Override
  public void releaseCollection(ReleaseCollectionRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.Release(
            db(request.getDbName()), request.getCollectionName(), /* partitions= */ List.of()),
        out);
  }

  @Override
  public void releasePartitions(ReleasePartitionsRequest request, StreamObserver<Status> out) {
    loads.releasePartitions(request, out);
  }

  @Override
  public void getLoadingProgress(
      GetLoadingProgressRequest request, StreamObserver<GetLoadingProgressResponse> out) {
    loads.loadingProgress(request, out);
  }

  @Override
  public void getLoadState(GetLoadStateRequest request, StreamObserver<GetLoadStateResponse> out) {
    loads.loadState(request, out);
  }

  // Data. MilvusServiceHandler replaces insert and upsert with variants that do not copy vectors.

  @Override
  public void insert(InsertRequest request, StreamObserver<MutationResult> out) {
    data.insert(new BulkRequest<>(request, List.of(), request.getSerializedSize()), out);
  }

  @Override
  public void upsert(UpsertRequest request, StreamObserver<MutationResult> out) {
    data.upsert(new BulkRequest<>(request, List.of(), request.getSerializedSize()), out);
  }

  @Override
  public void delete(DeleteRequest request, StreamObserver<MutationResult> out) {
    data.delete(request, out);
  }

  @Override
  public void search(SearchRequest request, StreamObserver<SearchResults> out) {
    data.search(request, out);
  }

  @Override
  public void hybridSearch(HybridSearchRequest request, StreamObserver<SearchResults> out) {
    data.hybridSearch(request, out);
  }

  @Override
  public void query(QueryRequest request, StreamObserver<QueryResults> out) {
    data.query(request, out);
  }

  @Override
  public void import_(ImportRequest request, StreamObserver<ImportResponse> out) {
    imports.start(request, out);
  }

  @Override
  public void getImportState(
      GetImportStateRequest request, StreamObserver<GetImportStateResponse> out) {
    imports.state(request, out);
  }

  @Override
  public void listImportTasks(
      ListImportTasksRequest request, StreamObserver<ListImportTasksResponse> out) {
    imports.list(request, out);
  }

  @Override
  public void runAnalyzer(RunAnalyzerRequest request, StreamObserver<RunAnalyzerResponse> out) {
    analyzers.run(request, out);
  }

  // Administration.

  @Override
  public void connect(ConnectRequest request, StreamObserver<ConnectResponse> out) {
    system.connect(request, out);
  }

  @Override
  public void getVersion(GetVersionRequest request, StreamObserver<GetVersionResponse> out) {
    system.version(out);
  }

  @Override
  public void createResourceGroup(CreateResourceGroupRequest request, StreamObserver<Status> out) {
    resourceGroups.create(request, out);
  }

  @Override
  public void updateResourceGroups(
      UpdateResourceGroupsRequest request, StreamObserver<Status> out) {
    resourceGroups.update(request, out);
  }

  @Override
  public void dropResourceGroup(DropResourceGroupRequest request, StreamObserver<Status> out) {
    ddl(new DdlRequest.DropResourceGroup(request.getResourceGroup()), out);
  }

  @Override
  public void listResourceGroups(
      ListResourceGroupsRequest request, StreamObserver<ListResourceGroupsResponse> out) {
    resourceGroups.list(out);
  }

  @Override
  public void describeResourceGroup(
      DescribeResourceGroupRequest request, StreamObserver<DescribeResourceGroupResponse> out) {
    resourceGroups.describe(request, out);
  }

  @Override
  public void transferNode(TransferNodeRequest request, StreamObserver<Status> out) {
    ddl(
        new DdlRequest.TransferNode(
            request.getSourceResourceGroup(),
            request.getTargetResourceGroup(),
            request.getNumNode()),
        out);
  }

  @Override
  public void transferReplica(TransferReplicaRequest request, StreamObserver<Status> out) {
    resourceGroups.transferReplica(request, out);
  }

  @Override
  public void loadBalance(LoadBalanceRequest request, StreamObserver<Status> out) {
    resourceGroups.balance(request, out);
  }

  @Override
  public void dummy(DummyRequest request, StreamObserver<DummyResponse> out) {
    dummy.run(request, out);
  }

  @Override
  public void checkHealth(CheckHealthRequest request, StreamObserver<CheckHealthResponse> out) {
    system.checkHealth(out);
  }

  @Override
  public void getComponentStates(
      GetComponentStatesRequest request, StreamObserver<ComponentStates> out) {
    system.componentStates(out);
  }

  @Override
  public void getMetrics(GetMetricsRequest request, StreamObserver<GetMetricsResponse> out) {
    system.metrics(request, out);
  }

  @Override
  public void flush(FlushRequest request, StreamObserver<FlushResponse> out) {
    flushes.flush(request, out);
  }

  @Override
  public void flushAll(FlushAllRequest request, StreamObserver<FlushAllResponse> out) {
    flushes.flushAll(out);
  }

  @Override
  public void getFlushAllState(
      GetFlushAllStateRequest request, StreamObserver<GetFlushAllStateResponse> out) {
    flushes.flushAllState(request, out);
  }

  @Override
  public void getFlushState(
      GetFlushStateRequest request, StreamObserver<GetFlushStateResponse> out) {
    flushes.flushState(request, out);
  }

  @Override
  public void getPersistentSegmentInfo(
      GetPersistentSegmentInfoRequest request,
      StreamObserver<GetPersistentSegmentInfoResponse> out) {
    segments.persistentSegments(request, out);
  }

  @Override
  public void getQuerySegmentInfo(
      GetQuerySegmentInfoRequest request, StreamObserver<GetQuerySegmentInfoResponse> out) {
    segments.querySegments(request, out);
  }

  @Override
  public void getReplicas(GetReplicasRequest request, StreamObserver<GetReplicasResponse> out) {
    loads.replicas(request, out);
  }

  @Override
  public void manualCompaction(
      ManualCompactionRequest request, StreamObserver<ManualCompactionResponse> out) {
    segments.compact(request, out);
  }

  @Override
  public void getCompactionState(
      GetCompactionStateRequest request, StreamObserver<GetCompactionStateResponse> out) {
    segments.compactionState(request, out);
  }

  @Override
  public void getCompactionStateWithPlans(
      GetCompactionPlansRequest request, StreamObserver<GetCompactionPlansResponse> out) {
    segments.compactionPlans(request, out);
  }

  @Override
  public void allocTimestamp(
      AllocTimestampRequest request, StreamObserver<AllocTimestampResponse> out) {
    system.allocTimestamp(out);
  }

  @Override
  public void updateReplicateConfiguration(
      UpdateReplicateConfigurationRequest request, StreamObserver<Status> out) {
    replication.update(request, out);
  }

  @Override
  public void getReplicateConfiguration(
      GetReplicateConfigurationRequest request,
      StreamObserver<GetReplicateConfigurationResponse> out) {
    replication.get(out);
  }

  // File resources.

  @Override
  public void addFileResource(AddFileResourceRequest request, StreamObserver<Status> out) {
    files.add(request, out);
  }

  @Override
  public void removeFileResource(RemoveFileResourceRequest request, StreamObserver<Status> out) {
    files.remove(request, out);
  }

  @Override
  public void listFileResources(
      ListFileResourcesRequest request, StreamObserver<ListFileResourcesResponse> out) {
    files.list(out);
  }

  // Methods that are stubs in Milvus too, with the same responses.

  private static Status unavailable(String reason) {
    return WireStatus.of(
        DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, reason),
        CallContextInterceptor.current().requestId());
  }

  @Override
  public void calcDistance(CalcDistanceRequest request, StreamObserver<CalcDistanceResults> out) {
    GrpcResponses.send(
        out,
        CalcDistanceResults.newBuilder().setStatus(unavailable("CalcDistance deprecated")).build());
  }

  @Override
  public void listIndexedSegment(
      Feder.ListIndexedSegmentRequest request,
      StreamObserver<Feder.ListIndexedSegmentResponse> out) {
    GrpcResponses.send(
        out, Feder.ListIndexedSegmentResponse.newBuilder().setStatus(unavailable("unimp")).build());
  }

  @Override
  public void describeSegmentIndexData(
      Feder.DescribeSegmentIndexDataRequest request,
      StreamObserver<Feder.DescribeSegmentIndexDataResponse> out) {
    GrpcResponses.send(
        out,
        Feder.DescribeSegmentIndexDataResponse.newBuilder()
            .setStatus(unavailable("unimp"))
            .build());
  }

  @Override
  public void replicateMessage(
      ReplicateMessageRequest request, StreamObserver<ReplicateMessageResponse> out) {
    GrpcResponses.send(
        out,
        ReplicateMessageResponse.newBuilder()
            .setStatus(unavailable("not supported in streaming mode"))
            .build());
  }

  @Override
  public void registerLink(RegisterLinkRequest request, StreamObserver<RegisterLinkResponse> out) {
    GrpcResponses.send(
        out,
        RegisterLinkResponse.newBuilder()
            .setStatus(WireStatus.success().toBuilder().setReason("STANDALONE"))
            .build());
  }
}
