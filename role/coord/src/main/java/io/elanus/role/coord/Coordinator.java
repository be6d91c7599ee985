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
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.PartContext;
import io.elanus.role.coord.context.Waits;
import io.elanus.role.coord.imports.ImportConfig;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.load.LoadConfig;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.schema.RootCoord;
import io.elanus.role.coord.segments.DataCoord;
import io.elanus.role.coord.segments.SegmentsConfig;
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
  private final RootCoord schema;
  private final Broadcaster broadcaster;
  private final CatalogService catalogService;
  private final DataCoord segments;
  private final QueryCoord loads;
  private final ImportCoord imports;
  private final AtomicBoolean closed = new AtomicBoolean();

  /// With default settings for segments and loads.
  public Coordinator(CoordinatorDeps deps) {
    this(deps, Parts.DEFAULT);
  }

  /// Settings of the parts.
  public record Parts(
      SegmentsConfig segments, LoadConfig loads, ImportConfig imports, long maxCatalogBytes) {
    public static final Parts DEFAULT =
        new Parts(SegmentsConfig.DEFAULT, LoadConfig.DEFAULT, ImportConfig.DEFAULT);

    /// Creates settings without a limit on the catalog's size.
    public Parts(SegmentsConfig segments, LoadConfig loads, ImportConfig imports) {
      this(segments, loads, imports, Long.MAX_VALUE);
    }

    /// Returns these settings with the catalog limited to what `budget` leaves room for.
    public Parts within(MemoryBudget budget) {
      return new Parts(segments, loads, imports, budget.pool(MemoryUse.METADATA).limitBytes() / 2);
    }
  }

  public Coordinator(CoordinatorDeps deps, Parts parts) {
    this.deps = deps;
    CoordinatorDeps.Seams runtime = deps.runtime();
    this.store = new FencedStore(deps.stores().meta());
    ChannelTerms terms = new ChannelTerms();
    this.tso = new Tso(runtime.threads(), store, terms, deps.leadership(), runtime.metrics());
    this.channels = new ChannelAssigner(deps, store, terms);
    this.schema = new RootCoord(deps, store, channels.pchannels());
    AckCallbacks callbacks = new AckCallbacks();
    BroadcasterDeps.Outside outside =
        new BroadcasterDeps.Outside(
            deps.wal(),
            tso,
            () -> schema.whenProxiesForgot().thenCompose(_ -> channels.whenReady()));
    this.broadcaster =
        new Broadcaster(
            new BroadcasterDeps(
                runtime.threads(),
                runtime.rng().split("broadcast"),
                store,
                outside,
                schema::role,
                new BroadcasterDeps.Insight(
                    runtime.tracer(), new BroadcasterMetrics(runtime.metrics()))),
            deps.config().broadcasts(),
            callbacks);
    PartContext context = new PartContext(deps, store, schema.catalog(), tso);
    this.segments = new DataCoord(context, parts.segments());
    this.loads =
        new QueryCoord(
            context,
            segments,
            channels::owner,
            schema.replicaNodes(),
            broadcaster::isChanging,
            parts.loads());
    this.imports = new ImportCoord(context, segments, loads, parts.imports());
    imports.register(callbacks);
    schema.register(callbacks, broadcaster.executor(), imports);
    callbacks.checkComplete();
    this.catalogService =
        schema.service(broadcaster, tso, segments, loads, imports, parts.maxCatalogBytes());
    schema.listen(segments);
    schema.listen(loads);
    schema.listen(imports);
    channels.onOwnersChanged(loads::ownersChanged);
  }

  /// Completes when every service answers. DDL waits beyond that until all channels are open and
  /// the proxies' caches are new.
  public CompletableFuture<Void> start() {
    long began = deps.runtime().clock().nanoTime();
    return store
        .takeTerm()
        .thenCompose(_ -> channels.load())
        .thenCompose(_ -> tso.start())
        .thenCompose(_ -> schema.load())
        // StreamingNodes ask for recovery points while they open channels.
        .thenCompose(_ -> imports.open())
        .thenCompose(_ -> segments.start())
        .thenCompose(_ -> channels.start())
        .thenCompose(_ -> broadcaster.recover())
        .thenCompose(_ -> loads.start())
        .thenCompose(_ -> imports.start())
        .thenRun(() -> {
          schema.serve(true);
          broadcaster
              .recoveredApplied()
              .thenRun(() -> segments.collectGarbage(broadcaster::isChanging));
          long micros = (deps.runtime().clock().nanoTime() - began) / 1000;
          log.atInfo()
              .addKeyValue("term", store.term())
              .addKeyValue("collections", schema.catalog().collections().size())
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
    return segments;
  }

  public QueryCoordService queryCoord() {
    return loads;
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
    return schema.catalog();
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
    List<CompletableFuture<Optional<ShardStatus>>> asked = new ArrayList<>();
    for (LoadMeta load : schema.catalog().loads()) {
      CollectionMeta collection = schema.catalog().collection(load.collectionId());
      if (collection != null) {
        collection.vchannels().forEach(vchannel -> asked.add(shard(context, vchannel)));
      }
    }
    return CompletableFuture.allOf(asked.toArray(CompletableFuture[]::new))
        .thenApply(_ ->
            asked.stream()
                .flatMap(answer -> answer.join().stream())
                .sorted(Comparator.comparing(ShardStatus::vchannel))
                .toList());
  }

  /// Shards are served where their channel is.
  private CompletableFuture<Optional<ShardStatus>> shard(CallContext context, VChannel vchannel) {
    NodeId owner = channels.owner(vchannel.pchannel());
    if (owner == null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    try {
      CompletableFuture<ShardStatus> status =
          deps.nodes().delegators().node(owner).status(context, new FindShardStatus(vchannel));
      return Waits.until(context.deadline(), deps.runtime().threads(), Runnable::run, status)
          .handle((known, _) -> Optional.ofNullable(known));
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
    schema.serve(false);
    imports.close();
    loads.close();
    segments.close();
    broadcaster.close();
    channels.close();
    tso.close();
  }
}
