package io.elanus.role.proxy.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.access.AccessConfig;
import io.elanus.role.proxy.api.BucketRequest;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.CatalogService.DatabaseList;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindAccess;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.CatalogService.ListDatabases;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.MetadataRead;
import io.elanus.wire.service.NodeService.CollectionUsage;
import io.elanus.wire.service.NodeService.RecentUsage;
import io.elanus.wire.service.NodeService.Usage;
import io.elanus.wire.service.NodeService.UserUsage;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import io.elanus.wire.service.ReplicationRequest;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Interleaves catalog changes with the requests of a user who has grants on collection `c` only.
///
/// The user is `ann`. Initially `alias` refers to `c`, and `hidden` is another collection.
final class AuthorizationTest {
  private static final String DB = "default";
  private static final CollectionMeta GRANTED = FakeCluster.collection(/* shards= */ 1);

  /// The requests that every user may make, or whose result is filtered or checked afterwards.
  private static final Set<String> NOT_DENIED_IN_ADVANCE =
      Set.of(
          "authenticator",
          "compactionStatus",
          "describeModel",
          "hasCollection",
          "importStatus",
          "requests",
          "listCollections",
          "listDatabases",
          "listModels",
          "restoreStatus",
          "storedSizes");

  private static final Map<Class<?>, Object> EXAMPLES =
      Map.ofEntries(
          Map.entry(String.class, "hidden"),
          Map.entry(int.class, 1),
          Map.entry(long.class, 1L),
          Map.entry(boolean.class, false),
          Map.entry(List.class, List.of()),
          Map.entry(Map.class, Map.of()),
          Map.entry(FindCollection.class, FindCollection.byName(DB, "hidden")),
          Map.entry(DdlRequest.class, new DdlRequest.DropCollection(DB, "hidden")),
          Map.entry(ReplicationRequest.class, new ReplicationRequest.Describe()),
          Map.entry(MetadataRead.class, CatalogService.describeRbac()));

  private final FakeCluster cluster = new FakeCluster(GRANTED);
  private final Map<String, CollectionMeta> names =
      new TreeMap<>(
          Map.of("c", GRANTED, "alias", GRANTED, "hidden", ungrantedCollection("hidden")));
  private final TreeMap<String, GrantMeta> grants = new TreeMap<>();

  /// The name-to-id bindings of each DDL that the catalog accepted.
  private final List<Map<Caller.Name, Long>> ddls = new ArrayList<>();

  /// Catalog changes, of which each collection lookup runs one before it resolves the name.
  private final Deque<Runnable> beforeLookup = new ArrayDeque<>();

  /// Catalog changes, of which each collection lookup runs one between resolving the name and
  /// responding.
  private final Deque<Runnable> afterLookup = new ArrayDeque<>();

  private final ProxyNode node = node();
  private final ProxyApi proxy = node.clientApi();

  private final class Catalog extends FakeCluster.EmptyCatalog {
    @Override
    public CompletableFuture<RbacMeta> access(CallContext context, FindAccess request) {
      return CompletableFuture.completedFuture(
          new RbacMeta(
              Map.of("ann", new UserMeta("ann", "", "", List.of("r"))),
              Map.of(),
              grants,
              Map.of(),
              Privileges.BUILT_IN));
    }

    @Override
    public CompletableFuture<DatabaseList> databases(CallContext context, ListDatabases request) {
      return CompletableFuture.completedFuture(new DatabaseList(List.of()));
    }

    @Override
    public CompletableFuture<CollectionView> collection(
        CallContext context, FindCollection request) {
      Optional.ofNullable(beforeLookup.poll()).ifPresent(Runnable::run);
      CollectionMeta found =
          request.name() != null
              ? names.get(request.name())
              : names.values().stream()
                  .filter(meta -> meta.id().equals(request.id()))
                  .findAny()
                  .orElse(null);
      Optional.ofNullable(afterLookup.poll()).ifPresent(Runnable::run);
      return found == null
          ? CompletableFuture.failedFuture(DbException.of(ErrorCode.COLLECTION_NOT_FOUND))
          : CompletableFuture.completedFuture(
              new CollectionView(
                  found,
                  List.of(),
                  Map.of(),
                  /* writeDenial= */ null,
                  /* fence= */ null,
                  /* awaitsRestore= */ false,
                  /* castPaths= */ List.of()));
    }

    @Override
    public CompletableFuture<ExportedCollection> exportedCollection(
        CallContext context, SnapshotExported export) {
      return CompletableFuture.completedFuture(new ExportedCollection(GRANTED, List.of()));
    }

    @Override
    public CompletableFuture<DdlResponse> ddl(CallContext context, DdlRequest request) {
      Long bound = context.caller().boundId(DB, "alias");
      if (bound != null && bound != Objects.requireNonNull(names.get("alias")).id().value()) {
        return CompletableFuture.failedFuture(
            DbException.of(ErrorCode.COLLECTION_SCHEMA_MISMATCH)
                .withReason(ErrorReason.NAME_REASSIGNED));
      }
      ddls.add(context.caller().bindings());
      return CompletableFuture.completedFuture(new DdlResponse(HybridTs.ZERO));
    }
  }

  private ProxyNode node() {
    ProxyServices fakes = cluster.services();
    ProxyConfig defaults = ProxyConfig.DEFAULT;
    AccessConfig access =
        ConfigBinder.bind(
            AccessConfig.class,
            Settings.of(Map.of("common.security.authorizationEnabled", "true")));
    return cluster.node(
        new ProxyServices(
            fakes.tso(),
            new Catalog(),
            fakes.data(),
            fakes.query(),
            fakes.streaming(),
            fakes.delegators(),
            fakes.replication()),
        new ProxyConfig(
            defaults.schema(),
            defaults.requests(),
            defaults.timing(),
            defaults.recall(),
            defaults.rest(),
            access,
            defaults.quotas(),
            defaults.models()));
  }

  private static CollectionMeta ungrantedCollection(String name) {
    return new CollectionMeta(
        new CollectionMeta.Owner(new DatabaseId(1), DB, new CollectionId(8)),
        new CollectionSchema(
            name, "", /* dynamicFieldEnabled= */ true, /* version= */ 0, GRANTED.schema().fields()),
        GRANTED.vchannels(),
        GRANTED.partitions(),
        GRANTED.options(),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  @BeforeEach
  void grantOwnCollection() {
    grant("CollectionAdmin", DB, "c");
  }

  private void grant(String privilege, String database, String collection) {
    GrantMeta grant =
        new GrantMeta(
            "r",
            new GrantMeta.Scope(database, Privileges.typeOf(privilege), collection),
            privilege,
            "root");
    grants.put(grant.key(), grant);
    node.invalidate(CallContext.background("test"), InvalidateCache.ACCESS).join();
  }

  private void reassignName(String name, CollectionMeta target) {
    names.put(name, target);
    node.invalidate(
            CallContext.background("test"), new InvalidateCache(DB, List.of(name), GRANTED.id()))
        .join();
  }

  private static CallContext asAnn(String operation) {
    return CallContext.background("test")
        .withCaller(new Caller("ann", Operation.of(operation), DB));
  }

  private CompletableFuture<QueryResponse> query(String name) {
    return proxy.query(
        asAnn("Query"),
        new QueryRequest(
            new ReadTarget(DB, name, List.of(), "id > 0", Map.of(), List.of()),
            Map.of(),
            new Consistency(
                /* useDefault= */ false, ConsistencyLevel.STRONG, /* guaranteeTimestamp= */ 0)));
  }

  private void assertDenied(CompletableFuture<?> result) {
    assertThatThrownBy(() -> cluster.threads.await(result)).matches(PermissionDenied::isCauseOf);
  }

  @Test
  void readAndItsRetryStayOnTheAuthorizedCollection() {
    afterLookup.add(() -> reassignName("alias", ungrantedCollection("hidden")));
    cluster.readFailures.add(
        DbException.of(ErrorCode.INCONSISTENT_REQUERY).withReason(ErrorReason.SNAPSHOT_EXPIRED));
    cluster.threads.await(query("alias"));
    assertThat(cluster.reads)
        .extracting(read -> read.scope().collectionId())
        .containsOnly(GRANTED.id());
    assertDenied(query("alias"));
  }

  @Test
  void writeAndItsRetryStayOnTheAuthorizedCollection() {
    afterLookup.add(() -> reassignName("alias", ungrantedCollection("hidden")));
    cluster.appendFailures.add(DbException.of(ErrorCode.COLLECTION_SCHEMA_MISMATCH));
    ColumnBuilder ids = new ColumnBuilder(DataType.INT64, /* dim= */ 0, 1);
    ids.addInteger(1);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, 1);
    vectors.addFloatVector(new float[2], 0);
    var columns =
        List.of(
            new NamedColumn("id", /* dynamic= */ false, ids.build()),
            new NamedColumn("v", /* dynamic= */ false, vectors.build()));
    cluster.threads.await(
        proxy.insert(
            asAnn("Insert"),
            new WriteRequest.Insert(
                DB, "alias", "", columns, /* rowCount= */ 1, /* schemaTimestamp= */ 0)),
        Duration.ofSeconds(10));
    assertThat(cluster.bodies(Message.Insert.class))
        .extracting(Message.Insert::collectionId)
        .containsExactly(GRANTED.id());
  }

  @Test
  void grantsOfADroppedCollectionDoNotApplyToItsSuccessor() {
    beforeLookup.add(() -> {
      grants.clear();
      grant("Query", DB, "unrelated");
      reassignName("c", ungrantedCollection("c"));
    });
    assertDenied(query("c"));
  }

  @Test
  void grantsThatMoveToANameDoNotApplyToItsPreviousOwner() {
    afterLookup.add(() -> {
      reassignName("hidden", GRANTED);
      grant("Query", DB, "hidden");
    });
    cluster.threads.await(query("hidden"));
    assertThat(cluster.reads)
        .extracting(read -> read.scope().collectionId())
        .containsOnly(GRANTED.id());
  }

  @Test
  void grantOnAnUnusedNameDoesNotApplyToANewAlias() {
    grant("Query", DB, "unused");
    afterLookup.add(() -> reassignName("unused", ungrantedCollection("hidden")));
    assertThatThrownBy(() -> cluster.threads.await(query("unused")))
        .hasMessageContaining("collection not found");
    assertDenied(query("unused"));
    assertThat(cluster.reads).isEmpty();
  }

  @Test
  void ddlIsAuthorizedAgainWhenItsNameMoved() {
    DdlRequest request = new DdlRequest.DropPartition(DB, "alias", "p1");
    afterLookup.add(() -> names.put("alias", ungrantedCollection("hidden")));
    assertDenied(proxy.ddl(asAnn("DropPartition"), request));
    assertThat(ddls).isEmpty();

    grant("DropPartition", DB, "hidden");
    names.put("alias", GRANTED);
    cluster.threads.await(proxy.ddl(asAnn("DropPartition"), request));
    assertThat(ddls.getFirst()).containsEntry(new Caller.Name(DB, "alias"), GRANTED.id().value());
  }

  @Test
  void restoringRequiresCreateCollectionInTheTargetDatabase() {
    grant("RestoreExternalSnapshot", "*", "*");
    grant("CreateCollection", DB, "*");
    DdlRequest restore = new DdlRequest.RestoreSnapshot(DB, "c", "s", "other", "copy");
    DdlRequest external = new DdlRequest.RestoreExternalSnapshot("uri", "other", "copy");
    assertDenied(proxy.ddl(asAnn("RestoreSnapshot"), restore));
    assertDenied(proxy.ddl(asAnn("RestoreExternalSnapshot"), external));
    grant("CreateCollection", "other", "*");
    assertDenied(
        proxy.ddl(
            asAnn("RestoreSnapshot"),
            new DdlRequest.RestoreSnapshot(DB, "hidden", "s", "other", "copy")));
    cluster.threads.await(proxy.ddl(asAnn("RestoreSnapshot"), restore));
    cluster.threads.await(proxy.ddl(asAnn("RestoreExternalSnapshot"), external));
    assertThat(ddls).hasSize(2);
  }

  @Test
  void deniesByDefault() {
    grant("DescribeCollection", "*", "*");
    assertDenied(proxy.precheck(asAnn("NewMethod"), DB));
    assertDenied(proxy.read(asAnn("DescribeCollection"), CatalogService.describeRbac()));
    for (CallContext context :
        List.of(asAnn("NewMethod"), asAnn("GetVersion"), CallContext.background("no caller"))) {
      assertDenied(proxy.read(context, DataCoordService.listSegments(DB, "c")));
      assertDenied(proxy.read(context, CatalogService.describeRbac()));
      assertDenied(proxy.ddl(context, new DdlRequest.DropCollection(DB, "c")));
    }
  }

  /// Fails for a new method that skips authorization.
  @Test
  void everyMethodDeniesAnOperationWithoutPrivileges() throws ReflectiveOperationException {
    for (Method method : ProxyApi.class.getMethods()) {
      if (!NOT_DENIED_IN_ADVANCE.contains(method.getName())) {
        var result =
            (CompletableFuture<?>) method.invoke(proxy, examples(method.getParameterTypes()));
        assertThatThrownBy(() -> cluster.threads.await(result), method.getName())
            .as(method.getName())
            .matches(PermissionDenied::isCauseOf);
      }
    }
    assertThat(cluster.metrics.find("milvus_proxy_req_count").counters())
        .allMatch(counter -> counter.count() == 0);
  }

  private static @Nullable Object[] examples(Class<?>[] types) throws ReflectiveOperationException {
    @Nullable Object[] values = new Object[types.length];
    for (int i = 0; i < types.length; i++) {
      values[i] = example(types[i]);
    }
    return values;
  }

  /// Returns an argument whose names are all `hidden`.
  private static @Nullable Object example(Class<?> type) throws ReflectiveOperationException {
    if (type == CallContext.class) {
      return asAnn("NewMethod");
    }
    if (type == ModelId.class) {
      return ModelId.unpinned("hidden");
    }
    Object known = EXAMPLES.get(type);
    // A BucketRequest is optional, and recursive.
    if (known != null || !type.isRecord() || type == BucketRequest.class) {
      return known;
    }
    Class<?>[] components =
        Arrays.stream(type.getRecordComponents())
            .map(RecordComponent::getType)
            .toArray(Class<?>[]::new);
    return type.getConstructor(components).newInstance(examples(components));
  }

  @Test
  void usageIsChargedOncePerRequestAndOnlyToResolvedCollections() {
    CallContext twoCalls = asAnn("DescribeCollection");
    for (String name : List.of("alias", "c")) {
      cluster.threads.await(proxy.describeCollection(twoCalls, FindCollection.byName(DB, name)));
    }
    for (String name : List.of("hidden", "missing")) {
      CallContext context = asAnn("GetReplicas");
      var denied = proxy.read(context, DataCoordService.listSegments(DB, name));
      assertDenied(denied);
      context.caller().account().failed(denied.exceptionNow());
    }

    RecentUsage usage = cluster.usage.recent();

    assertThat(usage.collections())
        .containsExactly(new CollectionUsage(GRANTED.id(), new Usage(1, 0, 0, 0)));
    assertThat(usage.users()).containsExactly(new UserUsage("ann", new Usage(3, 2, 0, 0)));
  }

  @Test
  void forwardedReadIsAuthorizedOnItsObjectAndCountedAsTheCallersOperation() {
    var id =
        new MetadataRead.OfCollection<CollectionId>(
            DB, "alias", (_, _, found) -> CompletableFuture.completedFuture(found));
    afterLookup.add(() -> reassignName("alias", ungrantedCollection("hidden")));
    assertThat(cluster.threads.await(proxy.read(asAnn("GetReplicas"), id))).isEqualTo(GRANTED.id());
    assertDenied(proxy.read(asAnn("GetReplicas"), id));

    grant("ListPrivilegeGroups", "*", "*");
    cluster.threads.await(proxy.read(asAnn("ListPrivilegeGroups"), CatalogService.describeRbac()));
    assertDenied(proxy.read(asAnn("BackupRBAC"), CatalogService.describeRbac()));

    assertThat(cluster.metrics.find("milvus_proxy_req_count").tag("status", "total").counters())
        .filteredOn(counter -> counter.count() > 0)
        .extracting(counter -> counter.getId().getTag("function_name"))
        .containsExactlyInAnyOrder("GetReplicas", "ListPrivilegeGroups");
  }
}
