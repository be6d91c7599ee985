package io.elanus.role.coord;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.role.coord.balance.ChannelAssigner;
import io.elanus.role.coord.balance.ChannelView;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.BroadcastRouter;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.broadcast.BroadcasterDeps;
import io.elanus.role.coord.broadcast.BroadcasterMetrics;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.ddl.RootCoord;
import io.elanus.role.coord.imports.ImportConfig;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.imports.ImportLog;
import io.elanus.role.coord.load.LoadConfig;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.quota.QuotaCenter;
import io.elanus.role.coord.replication.ReplicationConfig;
import io.elanus.role.coord.replication.ReplicationDeps;
import io.elanus.role.coord.replication.Replicator;
import io.elanus.role.coord.scrub.WalDamage;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.tso.ChannelTerms;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryCoordService.FindUnservedShards;
import io.elanus.wire.service.QueryCoordService.UnservedShard;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.WalRetention;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The active coordinator, Milvus's MixCoord.
///
/// [#start] checks the stores and acquires a new term, which deposes all earlier coordinators. It
/// then starts, in order: the PChannel terms, the TSO, the catalog, [DataCoord], channel assignment
/// (which continues in the background), the [Broadcaster], [QueryCoord], [ImportCoord] and the
/// [Replicator]. A service fails with SERVICE_NOT_READY until it has started.
///
/// Thread-safe.
public final class Coordinator implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Coordinator.class);
  private static final int MAX_REPORTED_SHARDS = 10;

  private final CoordinatorDeps deps;
  private final FencedStore store;
  private final Tso tso;
  private final QuotaCenter quotas;
  private final ChannelAssigner channels;
  private final RootCoord rootCoord;
  private final Broadcaster broadcaster;
  private final CatalogService catalogService;
  private final DataCoord dataCoord;
  private final QueryCoord queryCoord;
  private final ImportCoord importCoord;
  private final Replicator replicator;
  private final WalDamage walDamage;
  private final AtomicBoolean closed = new AtomicBoolean();

  /// Settings of the sub-coordinators.
  ///
  /// @param maxMetadataBytes limit on the estimated heap usage of the stored metadata
  public record Options(
      DataCoordConfig segments,
      LoadConfig loads,
      ImportConfig imports,
      ReplicationConfig replication,
      long maxMetadataBytes) {
    public static final Options DEFAULT =
        new Options(DataCoordConfig.DEFAULT, LoadConfig.DEFAULT, ImportConfig.DEFAULT);

    /// Creates settings without a limit on the size of the metadata.
    public Options(DataCoordConfig segments, LoadConfig loads, ImportConfig imports) {
      this(segments, loads, imports, ReplicationConfig.DEFAULT, Long.MAX_VALUE);
    }

    /// Returns these settings with the metadata limited to the size of the budget's metadata pool.
    public Options withMemoryBudget(MemoryBudget budget) {
      return new Options(
          segments, loads, imports, replication, budget.pool(MemoryUse.METADATA).limitBytes());
    }
  }

  /// Wires all components. Nothing is read or served until [#start].
  public Coordinator(CoordinatorDeps deps, Options options) {
    this.deps = deps;
    CoordinatorDeps.Environment runtime = deps.runtime();
    this.store =
        new FencedStore(
            deps.stores().meta(),
            deps.stores().guard(),
            options.maxMetadataBytes(),
            runtime.clock());
    store.budget().registerGauges(runtime.metrics());
    this.quotas = new QuotaCenter(runtime.clock());
    ChannelTerms terms = new ChannelTerms();
    this.tso = new Tso(runtime.threads(), store, terms, deps.leadership(), runtime.metrics());
    this.channels = new ChannelAssigner(deps, store, terms);
    this.rootCoord =
        new RootCoord(deps, store, channels.pchannels(), channels.damaged()::containsKey);
    AckCallbacks callbacks = new AckCallbacks();
    BroadcasterDeps.Services services =
        new BroadcasterDeps.Services(
            deps.wal(),
            tso,
            () ->
                rootCoord
                    .whenProxyCachesInvalidated()
                    .thenCompose(_ -> channels.whenReadyOrStuck())
                    .thenAccept(_ -> {}));
    this.broadcaster =
        new Broadcaster(
            new BroadcasterDeps(
                runtime.threads(),
                runtime.rng().split("broadcast"),
                store,
                services,
                rootCoord::role,
                new BroadcasterDeps.Telemetry(
                    runtime.tracer(), new BroadcasterMetrics(runtime.metrics()))),
            deps.config().broadcasts(),
            callbacks);
    CoordinatorContext context =
        new CoordinatorContext(deps, store, rootCoord.catalog(), tso, tso::timeline);
    this.dataCoord = new DataCoord(context, options.segments());
    this.queryCoord =
        new QueryCoord(
            context,
            dataCoord,
            channels::owner,
            rootCoord.replicaNodes(),
            broadcaster::isChanging,
            options.loads());
    this.importCoord = new ImportCoord(context, dataCoord, queryCoord, options.imports());
    BroadcastRouter router = new BroadcastRouter(channels.pchannels());
    this.replicator = newReplicator(context, router, options);
    importCoord.attach(
        new ImportLog(broadcaster, router, rootCoord.catalog(), replicator::retainedFrom));
    registerCallbacks(callbacks);
    this.walDamage = new WalDamage(store, channels, rootCoord.catalog(), runtime.threads());
    this.catalogService =
        rootCoord.createService(broadcaster, tso, dataCoord, queryCoord, importCoord, replicator);
    connectListeners();
  }

  private Replicator newReplicator(
      CoordinatorContext context, BroadcastRouter router, Options options) {
    return new Replicator(
        new ReplicationDeps(
            context,
            rootCoord.catalog(),
            tso,
            broadcaster,
            router,
            dataCoord.transfer(),
            importCoord,
            dataCoord.scrubber(),
            Replicator.newLoop(context)),
        options.replication(),
        rootCoord::invalidateProxyCaches);
  }

  private void registerCallbacks(AckCallbacks callbacks) {
    replicator.register(callbacks);
    importCoord.register(callbacks);
    rootCoord.register(callbacks, broadcaster.executor(), importCoord);
    callbacks.checkComplete();
  }

  private void connectListeners() {
    rootCoord.addListener(dataCoord);
    rootCoord.addListener(queryCoord);
    rootCoord.addListener(importCoord);
    rootCoord.addListener(replicator);
    dataCoord.segmentCatalog().onFull(rootCoord::announceWriteDenial);
    channels.onOwnersChanged(queryCoord::ownersChanged);
    dataCoord.attach(walDamage);
    broadcaster.admitBy(walDamage::admit);
  }

  /// Recovers all state and starts serving.
  ///
  /// @return completes when every service accepts requests. DDL additionally waits until all
  ///   channels are open and the proxies' caches are invalidated.
  public CompletableFuture<Void> start() {
    return start(/* repairer= */ null);
  }

  /// Like [#start()], and first runs the requested repairs of the WAL if there is a `repairer`.
  public CompletableFuture<Void> start(WalDamage.@Nullable Repairer repairer) {
    long startNanos = deps.runtime().clock().nanoTime();
    return deps.stores()
        .guard()
        .start()
        // The term precedes all reads of the state. From then on no predecessor can write, so what
        // is read stays current, and memory needs no further comparison with the store.
        .thenCompose(_ -> store.acquireTerm())
        .thenCompose(_ -> repairer == null ? Futures.done() : walDamage.runRequests(repairer))
        // A stale membership would make live nodes look as if they had lost their work.
        .thenCompose(_ -> deps.nodes().streaming().refresh())
        .thenCompose(_ -> channels.load())
        .thenCompose(_ -> tso.start(deps.config().time().resetOn()))
        .thenCompose(_ -> rootCoord.load())
        .thenRun(this::checkChannelCount)
        // DataCoord starts before channel assignment because StreamingNodes fetch checkpoints from
        // it while opening channels.
        .thenCompose(_ -> importCoord.open())
        .thenCompose(_ -> dataCoord.start())
        .thenCompose(_ -> channels.start())
        // Recovered broadcasts run their callbacks at once, which need both catalogs. QueryCoord
        // follows, because it must know which collections they are still altering.
        .thenCompose(_ -> broadcaster.recover())
        .thenCompose(_ -> queryCoord.start())
        .thenRun(() -> walDamage.reloadRepaired(queryCoord::reload))
        .thenCompose(_ -> importCoord.start())
        .thenCompose(_ -> replicator.start())
        .thenRun(() -> startServing(startNanos));
  }

  /// Flushes of all collections, backups and replication would miss the shards of other PChannels.
  private void checkChannelCount() {
    String prefix = deps.config().channels().prefix() + "_";
    int needed =
        rootCoord.catalog().storedCollections().stream()
            .flatMap(collection -> collection.vchannels().stream())
            .map(vchannel -> vchannel.pchannel().name())
            .filter(name -> name.substring(0, name.lastIndexOf('_') + 1).equals(prefix))
            .mapToInt(name -> Integer.parseInt(name.substring(prefix.length())) + 1)
            .max()
            .orElse(0);
    int count = deps.config().channels().count();
    if (count < needed) {
      throw Settings.invalid(
          "rootCoord.dmlChannelNum",
          "at least " + needed + ", which the stored collections use",
          Integer.toString(count));
    }
  }

  private void startServing(long startNanos) {
    rootCoord.setServing(true);
    // A recovered broadcast may create a snapshot. The predecessor protected its files only in
    // memory, so they look like garbage until the callback has added it to the catalog.
    Futures.onSuccess(
        broadcaster.whenRecoveredTasksApplied(),
        _ -> dataCoord.startGarbageCollection(broadcaster::isChanging));
    if (deps.stores().version().current() < deps.stores().version().latest()) {
      log.warn(
          "new features are disabled until the cluster version is raised; run 'elanus upgrade' once no rollback is needed");
    }
    long micros = (deps.runtime().clock().nanoTime() - startNanos) / 1000;
    log.atInfo()
        .addKeyValue("term", store.term())
        .addKeyValue("collections", rootCoord.catalog().collections().size())
        .addKeyValue("micros", micros)
        .log("coordinator started");
  }

  public TsoService tso() {
    return tso;
  }

  public QuotaService quotas() {
    return quotas;
  }

  public CatalogService catalog() {
    return catalogService;
  }

  public DataCoordService dataCoord() {
    return dataCoord;
  }

  public QueryCoordService queryCoord() {
    return queryCoord;
  }

  /// Returns the service of operators and other clusters. It does not serve the requests that a
  /// proxy sends to the StreamingNodes.
  public ReplicationService replication() {
    return replicator;
  }

  /// Returns the service that permits the truncation of a log, which is a deletion like any other.
  public WalRetention retention() {
    return (context, request) ->
        replicator
            .retained(context, request)
            .thenCompose(retained -> deps.stores().guard().beforeDelete().thenApply(_ -> retained));
  }

  /// Returns the service through which WAL consumers acknowledge broadcasts.
  public BroadcastService acks() {
    return (context, request) -> broadcaster.ack(context, request.copy(), request.position());
  }

  /// Returns the broadcaster, for inspecting its tasks and locks.
  public Broadcaster broadcaster() {
    return broadcaster;
  }

  public CatalogView catalogView() {
    return rootCoord.catalog();
  }

  /// Returns all PChannels in index order.
  public List<PChannel> pchannels() {
    return channels.pchannels();
  }

  /// Returns the status of all PChannels in name order.
  public CompletableFuture<List<ChannelView>> channels() {
    return channels.views();
  }

  /// Returns the WAL consumption progress of each loaded shard, in VChannel order. Shards whose
  /// node does not respond before the deadline are omitted.
  public CompletableFuture<List<ShardStatus>> shards(CallContext context) {
    return Scheduler.on(deps.runtime().threads(), Runnable::run)
        .withDeadline(context.deadline(), queryCoord.leaders())
        .thenCompose(leaders ->
            Futures.allAsList(
                leaders.entrySet().stream()
                    .map(each -> shardStatus(context, each.getKey(), each.getValue()))
                    .toList()))
        .handle((statuses, _) ->
            statuses == null ? List.of() : statuses.stream().flatMap(Optional::stream).toList());
  }

  private CompletableFuture<Optional<ShardStatus>> shardStatus(
      CallContext context, VChannel vchannel, NodeId leader) {
    try {
      CompletableFuture<ShardStatus> status =
          deps.nodes().delegators().node(leader).status(context, new FindShardStatus(vchannel));
      return Scheduler.on(deps.runtime().threads(), Runnable::run)
          .withDeadline(context.deadline(), status)
          .handle((response, _) -> Optional.ofNullable(response));
    } catch (DbException e) {
      return CompletableFuture.completedFuture(Optional.empty()); // The node left the cluster.
    }
  }

  /// Describes what the cluster cannot serve, as far as this coordinator knows; empty if nothing.
  public CompletableFuture<List<String>> problems(CallContext context) {
    return queryCoord
        .unservedShards(context, new FindUnservedShards(MAX_REPORTED_SHARDS))
        .thenApply(unserved -> {
          List<String> problems = new ArrayList<>();
          long closed = pchannels().stream().filter(each -> channels.owner(each) == null).count();
          if (closed > 0) {
            problems.add(closed + " of " + pchannels().size() + " channels are not open");
          }
          for (UnservedShard shard : unserved.shards()) {
            problems.add("shard " + shard.vchannel() + " cannot be read: " + shard.reason());
          }
          int omitted = unserved.total() - unserved.shards().size();
          if (omitted > 0) {
            problems.add(omitted + " more shards cannot be read");
          }
          problems.addAll(damage());
          return problems;
        });
  }

  /// Describes some of the background work that is running or due in the cluster. The list is empty
  /// only if all work that follows from earlier requests has finished. Work that only the passing
  /// of time starts, such as garbage collection, does not count. The check for compactions runs
  /// early if nothing else is pending.
  public CompletableFuture<List<String>> pendingWork() {
    return new PendingWork(channels, broadcaster, dataCoord, queryCoord, importCoord, replicator)
        .find();
  }

  /// Describes the damaged data that has been found, and timestamps that are ahead of the clock;
  /// empty if there is neither. Does not block.
  public List<String> damage() {
    return Stream.concat(dataCoord.scrubber().problems().stream(), tso.problem().stream()).toList();
  }

  /// Returns the recurring work of this coordinator. Does not block.
  public List<Duty> duties() {
    List<Duty> duties = new ArrayList<>(dataCoord.duties());
    duties.add(store.writes());
    duties.addAll(deps.stores().guard().duties());
    return duties;
  }

  /// Returns [Replicator#lastBackupMs]. Does not block.
  public long lastBackupMs() {
    return replicator.lastBackupMs();
  }

  /// Returns the time by which the timestamps are ahead of the clock. Does not block.
  public long timestampLeadMs() {
    return tso.leadMs();
  }

  /// Returns the StreamingNode that serves `pchannel`, or null while it is unassigned.
  public @Nullable NodeId channelOwner(PChannel pchannel) {
    return channels.owner(pchannel);
  }

  /// Returns a future that completes when every PChannel is assigned and open.
  public CompletableFuture<Void> whenChannelsReady() {
    return channels.whenReady();
  }

  /// Returns this coordinator's fencing term, or 0 before [#start].
  public long term() {
    return store.term();
  }

  /// Returns a future that fails when a write reveals that a successor is active, when a successor
  /// must repair the WAL, or with an [io.elanus.base.error.InvariantViolation]. The owner must then
  /// close this coordinator. The future never completes normally.
  public CompletableFuture<Void> lost() {
    return store.lost().acceptEither(walDamage.resignation(), _ -> {});
  }

  /// Stops without draining; the next coordinator resumes unfinished work. Idempotent.
  @Override
  public void close() {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    rootCoord.setServing(false);
    replicator.close();
    importCoord.close();
    queryCoord.close();
    dataCoord.close();
    broadcaster.close();
    channels.close();
    tso.close();
    deps.stores().guard().close();
  }
}
