package io.elanus.role.coord;

import io.elanus.base.error.DbException;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.role.coord.balance.ChannelAssigner;
import io.elanus.role.coord.balance.ChannelView;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.broadcast.BroadcasterDeps;
import io.elanus.role.coord.broadcast.BroadcasterMetrics;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Waits;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.ddl.RootCoord;
import io.elanus.role.coord.imports.ImportConfig;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.load.LoadConfig;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.tso.ChannelTerms;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DelegatorService.FindShardStatus;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.TsoService;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The active coordinator. Starting takes a new term, which deposes every earlier one, then brings
/// up in this order: the channels' terms, timestamp oracle, catalog, segments, channel assignment
/// (which goes on in the background), broadcaster, loads, imports. Services answer error 1 before.
///
/// Thread-safe.
public final class Coordinator implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Coordinator.class);

  private final CoordinatorDeps deps;
  private final FencedStore store;
  private final Tso tso;
  private final ChannelAssigner channels;
  private final RootCoord rootCoord;
  private final Broadcaster broadcaster;
  private final CatalogService catalogService;
  private final DataCoord dataCoord;
  private final QueryCoord queryCoord;
  private final ImportCoord importCoord;
  private final AtomicBoolean closed = new AtomicBoolean();

  /// With default settings for segments and loads.
  public Coordinator(CoordinatorDeps deps) {
    this(deps, Options.DEFAULT);
  }

  /// Settings of the parts.
  public record Options(
      DataCoordConfig segments, LoadConfig loads, ImportConfig imports, long maxCatalogBytes) {
    public static final Options DEFAULT =
        new Options(DataCoordConfig.DEFAULT, LoadConfig.DEFAULT, ImportConfig.DEFAULT);

    /// Creates settings without a limit on the catalog's size.
    public Options(DataCoordConfig segments, LoadConfig loads, ImportConfig imports) {
      this(segments, loads, imports, Long.MAX_VALUE);
    }

    /// Returns these settings with the catalog limited to what `budget` leaves room for.
    public Options withMemoryBudget(MemoryBudget budget) {
      return new Options(
          segments, loads, imports, budget.pool(MemoryUse.METADATA).limitBytes() / 2);
    }
  }

  public Coordinator(CoordinatorDeps deps, Options options) {
    this.deps = deps;
    CoordinatorDeps.Environment runtime = deps.runtime();
    this.store = new FencedStore(deps.stores().meta());
    ChannelTerms terms = new ChannelTerms();
    this.tso = new Tso(runtime.threads(), store, terms, deps.leadership(), runtime.metrics());
    this.channels = new ChannelAssigner(deps, store, terms);
    this.rootCoord = new RootCoord(deps, store, channels.pchannels());
    AckCallbacks callbacks = new AckCallbacks();
    BroadcasterDeps.Services services =
        new BroadcasterDeps.Services(
            deps.wal(),
            tso,
            () -> rootCoord.whenProxyCachesInvalidated().thenCompose(_ -> channels.whenReady()));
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
    CoordinatorContext context = new CoordinatorContext(deps, store, rootCoord.catalog(), tso);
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
    importCoord.register(callbacks);
    rootCoord.register(callbacks, broadcaster.executor(), importCoord);
    callbacks.checkComplete();
    this.catalogService =
        rootCoord.createService(
            broadcaster, tso, dataCoord, queryCoord, importCoord, options.maxCatalogBytes());
    rootCoord.addListener(dataCoord);
    rootCoord.addListener(queryCoord);
    rootCoord.addListener(importCoord);
    channels.onOwnersChanged(queryCoord::ownersChanged);
  }

  /// Completes when every service answers. DDL waits beyond that until all channels are open and
  /// the proxies' caches are new.
  public CompletableFuture<Void> start() {
    long startNanos = deps.runtime().clock().nanoTime();
    return store
        .acquireTerm()
        .thenCompose(_ -> channels.load())
        .thenCompose(_ -> tso.start())
        .thenCompose(_ -> rootCoord.load())
        // StreamingNodes ask for recovery points while they open channels.
        .thenCompose(_ -> importCoord.open())
        .thenCompose(_ -> dataCoord.start())
        .thenCompose(_ -> channels.start())
        .thenCompose(_ -> broadcaster.recover())
        .thenCompose(_ -> queryCoord.start())
        .thenCompose(_ -> importCoord.start())
        .thenRun(() -> {
          rootCoord.setServing(true);
          broadcaster
              .whenRecoveredTasksApplied()
              .thenRun(() -> dataCoord.startGarbageCollection(broadcaster::isChanging));
          long micros = (deps.runtime().clock().nanoTime() - startNanos) / 1000;
          log.atInfo()
              .addKeyValue("term", store.term())
              .addKeyValue("collections", rootCoord.catalog().collections().size())
              .addKeyValue("micros", micros)
              .log("coordinator serves");
        });
  }

  public TsoService tso() {
    return tso;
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

  /// What consumers of channels acknowledge.
  public BroadcastService acks() {
    return (context, request) -> broadcaster.ack(context, request.copy(), request.position());
  }

  /// Broadcasts under way and who waits for what, for operators and tests.
  public Broadcaster broadcaster() {
    return broadcaster;
  }

  public CatalogView catalogView() {
    return rootCoord.catalog();
  }

  /// All physical channels, in index order.
  public List<PChannel> pchannels() {
    return channels.pchannels();
  }

  /// All physical channels with their owners, by name, for operators.
  public CompletableFuture<List<ChannelView>> channels() {
    return channels.views();
  }

  /// How far each loaded shard has consumed its log, by name; those are left out whose node does
  /// not tell before the deadline.
  public CompletableFuture<List<ShardStatus>> shards(CallContext context) {
    List<CompletableFuture<Optional<ShardStatus>>> statuses = new ArrayList<>();
    for (LoadMeta load : rootCoord.catalog().loads()) {
      CollectionMeta collection = rootCoord.catalog().collection(load.collectionId());
      if (collection != null) {
        collection.vchannels().forEach(vchannel -> statuses.add(shardStatus(context, vchannel)));
      }
    }
    return CompletableFuture.allOf(statuses.toArray(CompletableFuture[]::new))
        .thenApply(_ ->
            statuses.stream()
                .flatMap(status -> status.join().stream())
                .sorted(Comparator.comparing(ShardStatus::vchannel))
                .toList());
  }

  /// Shards are served where their channel is.
  private CompletableFuture<Optional<ShardStatus>> shardStatus(
      CallContext context, VChannel vchannel) {
    NodeId owner = channels.owner(vchannel.pchannel());
    if (owner == null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    try {
      CompletableFuture<ShardStatus> status =
          deps.nodes().delegators().node(owner).status(context, new FindShardStatus(vchannel));
      return Waits.until(context.deadline(), deps.runtime().threads(), Runnable::run, status)
          .handle((response, _) -> Optional.ofNullable(response));
    } catch (DbException e) {
      return CompletableFuture.completedFuture(Optional.empty()); // The node is gone.
    }
  }

  /// The StreamingNode that serves `pchannel` now; null while there is none.
  public @Nullable NodeId channelOwner(PChannel pchannel) {
    return channels.owner(pchannel);
  }

  /// Completes once every PChannel is assigned and open; a new future while one is not.
  public CompletableFuture<Void> whenChannelsReady() {
    return channels.whenReady();
  }

  public long term() {
    return store.term();
  }

  /// Fails once a later coordinator is active, which goes on with the work of this one: it has to
  /// be closed then. Never completes otherwise.
  public CompletableFuture<Void> lost() {
    return store.lost();
  }

  /// Stops serving at once; unfinished work is taken up by the next start. Idempotent.
  @Override
  public void close() {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    rootCoord.setServing(false);
    importCoord.close();
    queryCoord.close();
    dataCoord.close();
    broadcaster.close();
    channels.close();
    tso.close();
  }
}
