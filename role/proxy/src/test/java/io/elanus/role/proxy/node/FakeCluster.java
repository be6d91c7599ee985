package io.elanus.role.proxy.node;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Fakes the other roles for proxy tests. It serves one collection with scripted responses and
/// records every request.
///
/// The collection is `c` in the database `default`. Its partition `_default` is loaded and `p1` is
/// not. Timestamps count up from [#FIRST_TS] and ids from [#FIRST_ID].
public final class FakeCluster {
  public static final CollectionId COLLECTION = new CollectionId(7);
  public static final PartitionId DEFAULT_PARTITION = new PartitionId(70);
  public static final PartitionId OTHER_PARTITION = new PartitionId(71);
  public static final long FIRST_TS = HybridTs.of(1_000_000, 0).value();

  public static final long FIRST_ID = 5000;
  public static final FieldId PRIMARY_KEY_ID = new FieldId(100);
  public static final FieldId VECTOR_ID = new FieldId(101);
  public static final FieldId NUMBER_ID = new FieldId(102);
  public static final FieldId DYNAMIC_ID = new FieldId(103);

  public final TestThreads threads = new TestThreads();
  final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  final UsageLedger usage = new UsageLedger(threads.clock());

  /// The messages of all applied appends.
  public final List<WalMessage> appended = new ArrayList<>();

  /// The applied append requests, without rejected ones and duplicates.
  public final List<StreamingService.AppendRequest> appends = new ArrayList<>();

  public final List<ReadRequest> reads = new ArrayList<>();
  public final List<VChannel> unlocked = new ArrayList<>();

  /// The read timestamps that iterators have pinned.
  public final List<HybridTs> pinned = new ArrayList<>();

  public final List<DdlRequest> ddls = new ArrayList<>();
  public final Map<FileResourceMeta, byte[]> files = new HashMap<>();

  /// Errors with which the next appends fail without being applied.
  public final Deque<DbException> appendFailures = new ArrayDeque<>();

  /// Errors to return after applying an append, which simulates a lost response.
  public final Deque<DbException> lostAppendResponses = new ArrayDeque<>();

  /// The responses by VChannel and write header, which deduplicate retries as a real channel does.
  private final Map<List<Object>, StreamingService.AppendResponse> written = new HashMap<>();

  /// Errors with which the next reads fail.
  public final Deque<DbException> readFailures = new ArrayDeque<>();

  public final Set<NodeId> offlineNodes = new TreeSet<>();
  public NodeId leader = new NodeId(1);
  public CollectionMeta meta;
  public int collectionLookups;
  public @Nullable String writeDenial;

  /// The indexes of every exported snapshot.
  public List<IndexMeta> exportedIndexes = List.of();

  public int routeLookups;
  public int replicas = 1;

  /// Whether route lookups get no response.
  public boolean isCoordinatorAway;

  public long nextTs = FIRST_TS;
  public long nextId = FIRST_ID;
  public int tsoCalls;

  /// A channel whose time ticks are 1,000 ahead of the others, or null.
  public @Nullable VChannel leadingChannel;

  /// Id allocations complete only once this future has completed.
  public CompletableFuture<Void> idAllocationGate = CompletableFuture.completedFuture(null);

  public int fileReads;
  public Map<String, String> databaseProperties = Map.of();
  public String metric = "L2";
  public String indexType = "HNSW";
  public boolean loaded = true;
  public List<PartitionId> loadedPartitions = List.of(DEFAULT_PARTITION);
  public List<PartitionId> loadingPartitions = List.of();

  /// The clock time until which the collection is reported as loading.
  public long loadingUntilNanos;

  public int clusterVersion = ClusterVersion.LATEST;

  /// Computes the response of a shard to a read.
  public Function<ReadRequest, ReadResponse> reader = FakeCluster::emptyResponse;

  public FakeCluster(CollectionMeta meta) {
    this.meta = meta;
  }

  public static FieldSchema primaryKeyField(DataType type, boolean autoId) {
    return FieldSchema.of(PRIMARY_KEY_ID.value(), "id", type)
        .withFlags(autoId ? FieldSchema.Flags.AUTO_ID_PRIMARY_KEY : FieldSchema.Flags.PRIMARY_KEY)
        .withTypeParams(type == DataType.VARCHAR ? Map.of("max_length", "64") : Map.of());
  }

  public static FieldSchema vectorField() {
    return FieldSchema.of(VECTOR_ID.value(), "v", DataType.FLOAT_VECTOR)
        .withTypeParams(Map.of("dim", "2"));
  }

  public static FieldSchema numberField() {
    return FieldSchema.of(NUMBER_ID.value(), "n", DataType.INT64)
        .withFlags(FieldSchema.Flags.NULLABLE);
  }

  public static FieldSchema dynamicField() {
    return FieldSchema.of(DYNAMIC_ID.value(), "$meta", DataType.JSON)
        .withFlags(FieldSchema.Flags.DYNAMIC);
  }

  /// Returns the default collection at schema version 0.
  public static CollectionMeta collection(int shards) {
    return collection(/* schemaVersion= */ 0, shards);
  }

  /// Returns a collection `c` with `fields` at schema version 0.
  public static CollectionMeta collection(int shards, List<FieldSchema> fields) {
    return collection(/* schemaVersion= */ 0, shards, fields);
  }

  /// Returns a collection `c` with an INT64 primary key, a vector, a nullable number and a dynamic
  /// field.
  public static CollectionMeta collection(int schemaVersion, int shards) {
    return collection(
        schemaVersion,
        shards,
        List.of(
            primaryKeyField(DataType.INT64, /* autoId= */ false),
            vectorField(),
            numberField(),
            dynamicField()));
  }

  public static CollectionMeta collection(int schemaVersion, int shards, List<FieldSchema> fields) {
    List<VChannel> channels = new ArrayList<>();
    for (int i = 0; i < shards; i++) {
      channels.add(VChannel.of(PChannel.of("by-dev-rootcoord-dml", i), COLLECTION, i));
    }
    return new CollectionMeta(
        new CollectionMeta.Owner(new DatabaseId(1), "default", COLLECTION),
        new CollectionSchema("c", "", /* dynamicFieldEnabled= */ true, schemaVersion, fields),
        channels,
        List.of(
            new PartitionMeta(DEFAULT_PARTITION, "_default", HybridTs.ZERO),
            new PartitionMeta(OTHER_PARTITION, "p1", HybridTs.ZERO)),
        new CollectionMeta.Options(ConsistencyLevel.BOUNDED, Map.of()),
        HybridTs.ZERO,
        // The time of the last schema change: arbitrary, but different for each version.
        new HybridTs(11 + schemaVersion));
  }

  /// Returns the API of a new proxy with the default settings.
  public ProxyApi proxy() {
    return node().clientApi();
  }

  public ProxyNode node() {
    return node(services(), ProxyConfig.DEFAULT);
  }

  public ProxyNode node(ProxyServices services, ProxyConfig config) {
    return new ProxyNode(
        services,
        new ProxyNode.Environment(
            threads,
            new Rng(1),
            metrics,
            InferenceRuntime.create(
                ProxyConfig.DEFAULT.models(),
                /* cluster= */ null,
                MemoryBudget.unlimited(),
                threads,
                UnaryOperator.identity()),
            MemoryBudget.unlimited(),
            usage),
        config);
  }

  public ProxyServices services() {
    return new ProxyServices(
        tso(),
        new Catalog(),
        data(),
        query(),
        streaming(),
        new Delegators(),
        (_, _) -> {
          throw new UnsupportedOperationException();
        });
  }

  public static ReadResponse.Cost cost(ReadRequest request) {
    HybridTs readTs = request.guarantee().readTs();
    HybridTs guarantee = request.guarantee().guaranteeTs();
    return new ReadResponse.Cost(
        readTs == null ? guarantee : readTs,
        /* serviceUs= */ 0,
        new ReadResponse.Wait(request.scope().vchannel(), guarantee, /* us= */ 0),
        /* queued= */ 0,
        WorkCounts.NONE);
  }

  public static ReadResponse emptyResponse(ReadRequest request) {
    return switch (request) {
      case ReadRequest.Search search ->
          new ReadResponse.Hits(
              new int[search.target().queries().rows()],
              PrimaryKeys.of(new long[0]),
              new float[0],
              ColumnBatch.EMPTY,
              /* searchedRows= */ 0,
              cost(request));
      case ReadRequest.Query query ->
          new ReadResponse.Rows(PrimaryKeys.of(new long[0]), ColumnBatch.EMPTY, cost(request));
      case ReadRequest.Count count -> new ReadResponse.Counted(0, cost(request));
      case ReadRequest.ExpandTerms _ -> throw new UnsupportedOperationException();
      case ReadRequest.CountTerms count ->
          new ReadResponse.TermCounts(0, 0, new long[count.terms().length], cost(request));
    };
  }

  /// Returns a service that passes the request of every call to `handler`.
  @SuppressWarnings("unchecked")
  private static <S> S stub(Class<S> type, Function<Object, CompletableFuture<?>> handler) {
    return (S)
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, args) -> handler.apply(args[args.length - 1]));
  }

  private TsoService tso() {
    return stub(
        TsoService.class,
        request ->
            switch (request) {
              case TsoService.AllocTimestamp ts -> {
                HybridTs first = new HybridTs(nextTs);
                nextTs += ts.count();
                tsoCalls++;
                yield CompletableFuture.completedFuture(
                    new TsoService.TimestampRange(first, ts.count()));
              }
              case TsoService.AllocId ids -> {
                long first = nextId;
                nextId += ids.count();
                tsoCalls++;
                yield idAllocationGate.thenApply(_ -> new TsoService.IdRange(first, ids.count()));
              }
              default -> throw new AssertionError(request);
            });
  }

  private DataCoordService data() {
    return stub(
        DataCoordService.class,
        request ->
            switch (request) {
              case DataCoordService.PinReads pin -> {
                pinned.add(pin.readTs());
                yield CompletableFuture.completedFuture(Done.INSTANCE);
              }
              case DataCoordService.ListIndexes list ->
                  CompletableFuture.completedFuture(
                      new DataCoordService.IndexList(
                          List.of(
                              new DataCoordService.IndexStatus(
                                  index(),
                                  // Milvus's IndexState.Finished.
                                  /* state= */ 3,
                                  "",
                                  /* totalRows= */ 0,
                                  /* indexedRows= */ 0,
                                  /* pendingRows= */ 0))));
              default -> throw new AssertionError(request);
            });
  }

  private IndexMeta index() {
    return new IndexMeta(
        new IndexId(1),
        COLLECTION,
        VECTOR_ID,
        "v",
        Map.of(),
        Map.of("metric_type", metric, "index_type", indexType),
        HybridTs.ZERO);
  }

  private QueryCoordService query() {
    return stub(
        QueryCoordService.class,
        request ->
            switch (request) {
              case QueryCoordService.FindLoad _ ->
                  CompletableFuture.completedFuture(
                      new QueryCoordService.LoadStatus(
                          QueryCoordService.LoadState.LOADED,
                          /* progress= */ 100,
                          loadedPartitions));
              case QueryCoordService.FindShards find -> {
                routeLookups++;
                if (isCoordinatorAway) {
                  yield new CompletableFuture<>();
                }
                if (!loaded) {
                  yield CompletableFuture.failedFuture(
                      DbException.withFields(
                          ErrorCode.COLLECTION_NOT_LOADED, "collection", COLLECTION));
                }
                if (threads.clock().nanoTime() < loadingUntilNanos) {
                  yield CompletableFuture.failedFuture(
                      DbException.withFields(
                          ErrorCode.COLLECTION_NOT_FULLY_LOADED, "collection", COLLECTION));
                }
                List<QueryCoordService.Shard> shards = new ArrayList<>();
                for (VChannel channel : meta.vchannels()) {
                  shards.add(new QueryCoordService.Shard(channel, leader));
                }
                yield CompletableFuture.completedFuture(
                    new QueryCoordService.ShardList(
                        shards,
                        loadedPartitions,
                        Collections.nCopies(
                            replicas,
                            new QueryCoordService.Replica(
                                ResourceGroupMeta.DEFAULT.name(), List.of(leader))),
                        loadingPartitions));
              }
              default -> throw new AssertionError(request);
            });
  }

  private StreamingService streaming() {
    return stub(
        StreamingService.class,
        request ->
            switch (request) {
              case StreamingService.UnlockKeys unlock -> {
                unlocked.add(unlock.vchannel());
                yield CompletableFuture.completedFuture(Done.INSTANCE);
              }
              case StreamingService.AppendRequest append -> append(append);
              default -> throw new AssertionError(request);
            });
  }

  private CompletableFuture<StreamingService.AppendResponse> append(
      StreamingService.AppendRequest request) {
    DbException failure = appendFailures.poll();
    if (failure != null) {
      return CompletableFuture.failedFuture(failure);
    }
    WriteHeader write =
        Objects.requireNonNull(
            request.messages().getFirst().header().write(), "missing write header");
    StreamingService.AppendResponse response =
        written.computeIfAbsent(List.of(request.vchannel(), write), _ -> apply(request));
    DbException lost = lostAppendResponses.poll();
    return lost == null
        ? CompletableFuture.completedFuture(response)
        : CompletableFuture.failedFuture(lost);
  }

  private StreamingService.AppendResponse apply(StreamingService.AppendRequest request) {
    appends.add(request);
    appended.addAll(request.messages());
    HybridTs timeTick =
        new HybridTs(nextTs++).plus(request.vchannel().equals(leadingChannel) ? 1000 : 0);
    List<StreamingService.AppendResult> results = new ArrayList<>();
    for (WalMessage message : request.messages()) {
      results.add(
          new StreamingService.AppendResult(
              message.vchannel(), new MessageId(appended.size()), timeTick, List.of()));
    }
    return new StreamingService.AppendResponse(results);
  }

  public <M extends Message> List<M> bodies(Class<M> type) {
    return appended.stream()
        .map(WalMessage::body)
        .filter(type::isInstance)
        .map(type::cast)
        .toList();
  }

  private final class Delegators implements ServiceRegistry<DelegatorService> {
    @Override
    public List<NodeId> nodes() {
      return List.of(new NodeId(1));
    }

    @Override
    public DelegatorService node(NodeId id) {
      if (offlineNodes.contains(id)) {
        throw DbException.withFields(ErrorCode.NODE_NOT_FOUND, "node", id);
      }
      return stub(
          DelegatorService.class,
          request -> {
            DbException failure = readFailures.poll();
            if (failure != null) {
              return CompletableFuture.failedFuture(failure);
            }
            reads.add((ReadRequest) request);
            return CompletableFuture.completedFuture(reader.apply((ReadRequest) request));
          });
    }
  }

  private final class Catalog extends EmptyCatalog {
    @Override
    public CompletableFuture<VersionStatus> version(CallContext context, FindVersion request) {
      return CompletableFuture.completedFuture(
          new VersionStatus(clusterVersion, ClusterVersion.LATEST, List.of()));
    }

    @Override
    public CompletableFuture<CollectionView> collection(
        CallContext context, FindCollection request) {
      collectionLookups++;
      if (request.name() != null && !request.name().equals("c")) {
        return CompletableFuture.failedFuture(
            DbException.withFields(
                ErrorCode.COLLECTION_NOT_FOUND,
                "database",
                request.database(),
                "collection",
                request.name()));
      }
      return CompletableFuture.completedFuture(
          new CollectionView(
              meta,
              List.of(),
              PropertyKeys.databaseQuotas(databaseProperties),
              writeDenial,
              /* fence= */ null,
              /* awaitsRestore= */ false,
              /* castPaths= */ List.of()));
    }

    @Override
    public CompletableFuture<ExportedCollection> exportedCollection(
        CallContext context, SnapshotExported export) {
      return CompletableFuture.completedFuture(new ExportedCollection(meta, exportedIndexes));
    }

    @Override
    public CompletableFuture<DatabaseList> databases(CallContext context, ListDatabases request) {
      return CompletableFuture.completedFuture(new DatabaseList(List.of()));
    }

    @Override
    public CompletableFuture<FileResourceList> fileResources(
        CallContext context, ListFileResources request) {
      return CompletableFuture.completedFuture(new FileResourceList(List.copyOf(files.keySet())));
    }

    /// Returns one byte per call, to exercise chunked reads.
    @Override
    public CompletableFuture<FilePart> readFile(CallContext context, ReadFile request) {
      fileReads++;
      for (Map.Entry<FileResourceMeta, byte[]> file : files.entrySet()) {
        if (file.getKey().contentPath().equals(request.contentPath())) {
          byte[] all = file.getValue();
          int from = (int) request.offset();
          int to = Math.min(all.length, from + 1);
          return CompletableFuture.completedFuture(
              new FilePart(Arrays.copyOfRange(all, from, to), to == all.length));
        }
      }
      return CompletableFuture.failedFuture(
          DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "key", request.contentPath()));
    }

    @Override
    public CompletableFuture<DdlResponse> ddl(CallContext context, DdlRequest request) {
      ddls.add(request);
      return CompletableFuture.completedFuture(new DdlResponse(new HybridTs(nextTs++)));
    }
  }

  /// A catalog whose methods all fail. Tests override the ones they expect to be called.
  public static class EmptyCatalog implements CatalogService {
    @Override
    public CompletableFuture<CollectionIds> collectionIds(
        CallContext context, ListCollectionIds request) {
      return CompletableFuture.completedFuture(new CollectionIds(List.of()));
    }

    @Override
    public CompletableFuture<PrincipalTags> principalTags(
        CallContext context, FindPrincipalTags request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<PrincipalList> principals(
        CallContext context, ListPrincipals request) {
      return unexpectedCall();
    }

    private static <T> CompletableFuture<T> unexpectedCall() {
      return CompletableFuture.failedFuture(new AssertionError("not expected"));
    }

    @Override
    public CompletableFuture<DroppedList> dropped(CallContext context, ListDropped request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<VersionStatus> version(CallContext context, FindVersion request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<DdlResponse> ddl(CallContext context, DdlRequest request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<CollectionView> collection(
        CallContext context, FindCollection request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<CollectionList> collections(
        CallContext context, ListCollections request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<DatabaseList> databases(CallContext context, ListDatabases request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<AliasView> alias(CallContext context, FindAlias request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<AliasList> aliases(CallContext context, ListAliases request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<RbacMeta> access(CallContext context, FindAccess request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<ResourceGroupList> resourceGroups(
        CallContext context, FindResourceGroups request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<ReplicateConfig> replication(
        CallContext context, FindReplication request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<FileResourceList> fileResources(
        CallContext context, ListFileResources request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<FilePart> readFile(CallContext context, ReadFile request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<ImportList> imports(CallContext context, FindImports request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<SnapshotExported> exportSnapshot(
        CallContext context, ExportSnapshot request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<ExportedCollection> exportedCollection(
        CallContext context, SnapshotExported export) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<RestoreList> restores(CallContext context, FindImports request) {
      return unexpectedCall();
    }

    @Override
    public CompletableFuture<SnapshotList> snapshots(CallContext context, FindSnapshots request) {
      return unexpectedCall();
    }
  }
}
