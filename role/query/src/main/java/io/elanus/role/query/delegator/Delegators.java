package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.base.work.MemoryGate;
import io.elanus.engine.index.vector.kernel.SimdSupport;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.WalTail;
import io.micrometer.core.instrument.Meter;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Implements [DelegatorService] by routing each call to the [ShardDelegator] of its VChannel and
/// replica. There is one instance per process. Its delegators of one shard share the memory of the
/// growing rows, and nothing else.
///
/// To *watch* a shard is to start consuming its WAL and serving its reads. The coordinator's query
/// view lists the shard's sealed segments and their nodes.
///
/// Thread-safe.
public final class Delegators implements DelegatorService, AutoCloseable {
  private static final int MIN_DELETE_THREADS = 2;

  /// A shard has at most two tasks queued: one for a WAL batch and one for a view update.
  private static final int MAX_QUEUED_DELETE_TASKS = 65_536;

  /// The number of recent unwatches that are remembered to reject delayed watches.
  private static final int MAX_FENCES = 16_384;

  /// In place of a replica, identifies the fence against delayed parks.
  private static final int PARKED = -2;

  /// The part of the WAL pool that allows one more follower to replay at a time.
  private static final long BYTES_PER_REPLAY = 8 << 20;

  private final DelegatorDeps deps;
  private final MemoryGate replays;
  private final @Nullable ParkedShards parked;
  private final ReleasedShards released;
  private final @Nullable WatermarkPoller poller;
  private final WorkPool deleteWorkers;
  private final GrowingEncoder encoder;
  private final KernelWarmer warmer;
  private final AtomicInteger readsInFlight = new AtomicInteger();
  private final ConcurrentNavigableMap<Key, ShardDelegator> shards = new ConcurrentSkipListMap<>();
  private final Map<PChannel, Served> pchannels = new ConcurrentHashMap<>();

  /// The lowest view version with which each recently unwatched replica may be watched. A delayed
  /// watch would otherwise leave a delegator that the coordinator does not know of.
  @GuardedBy("this")
  private final SequencedMap<Key, Long> fences = new LinkedHashMap<>();

  /// The lowest view version with which any shard may be watched.
  @GuardedBy("this")
  private long epoch;

  private record Key(VChannel vchannel, int replica) implements Comparable<Key> {
    @Override
    public int compareTo(Key other) {
      int order = vchannel.compareTo(other.vchannel);
      return order == 0 ? Integer.compare(replica, other.replica) : order;
    }
  }

  /// The shards of one PChannel, and the gauge of their largest lag.
  private record Served(Set<ShardDelegator> shards, Meter lagGauge) {}

  /// Creates the delegators of a node that ignores [#park] and runs no followers.
  ///
  /// @param local a QueryNode that no coordinator uses, under the id [ParkShard#NODE]
  public Delegators(DelegatorDeps deps, ServiceRegistry<QueryNodeService> local) {
    this(deps, local, /* parked= */ null, /* owners= */ null);
  }

  /// Creates the delegators of a cluster process.
  ///
  /// @param owners routes the calls of followers to the owners of their channels
  public Delegators(
      DelegatorDeps deps,
      ServiceRegistry<QueryNodeService> local,
      @Nullable ParkedShards parked,
      @Nullable TailService owners) {
    this.released = new ReleasedShards(deps.withNodes(local), this::startParked);
    this.poller = owners == null ? null : new WatermarkPoller(owners, deps.threads());
    MemoryPool wal = deps.memory().pool(MemoryUse.WAL);
    this.replays =
        new MemoryGate(
            wal.open("replays of followers"),
            Math.clamp(wal.limitBytes() / BYTES_PER_REPLAY, 4, 256));
    this.parked = parked;
    this.deps = deps;
    int deleteThreads = Math.max(MIN_DELETE_THREADS, deps.threads().cores());
    this.deleteWorkers =
        deps.threads().pool("query/deletes", deleteThreads, MAX_QUEUED_DELETE_TASKS);
    this.encoder = new GrowingEncoder(deps.threads());
    this.warmer = new KernelWarmer(deps.threads());
    deps.metrics()
        .gauge("elanus_querynode_simd_bits", SimdSupport.class, _ -> SimdSupport.vectorBits());
    deps.metrics()
        .gauge("milvus_querynode_read_task_ready_len", deps.pool(), pool -> pool.queued());
    deps.metrics()
        .gauge("milvus_querynode_read_task_concurrency", deps.pool(), pool -> pool.pendingTasks());
  }

  private void addToLagGauge(ShardDelegator shard) {
    pchannels.compute(
        shard.vchannel().pchannel(),
        (pchannel, known) -> {
          Served served = known == null ? registerLagGauge(pchannel) : known;
          served.shards.add(shard);
          return served;
        });
  }

  private Served registerLagGauge(PChannel pchannel) {
    Set<ShardDelegator> members = ConcurrentHashMap.newKeySet();
    return new Served(members, deps.metrics().registerLag(pchannel, () -> lagMs(members)));
  }

  private void removeFromLagGauge(ShardDelegator shard) {
    pchannels.computeIfPresent(
        shard.vchannel().pchannel(),
        (_, served) -> {
          served.shards.remove(shard);
          if (!served.shards.isEmpty()) {
            return served;
          }
          deps.metrics().remove(served.lagGauge);
          return null;
        });
  }

  private long lagMs(Set<ShardDelegator> members) {
    long now = deps.threads().clock().wallMs();
    long lag = 0;
    for (ShardDelegator shard : members) {
      lag = Math.max(lag, now - shard.serviceTime().physicalMs());
    }
    return lag;
  }

  /// Refreshes the membership if the view names an unknown node. Otherwise a node that has just
  /// joined would be mistaken for dead and would miss deletes. Any node still unknown afterwards
  /// has left permanently.
  private CompletableFuture<Void> discoverNodes(QueryView view) {
    return view.segments().stream().allMatch(copy -> deps.nodes().contains(copy.node()))
        ? CompletableFuture.completedFuture(null)
        : deps.nodes().refresh();
  }

  @Override
  public CompletableFuture<Done> watch(CallContext context, WatchShard request) {
    return discoverNodes(request.view())
        .thenCompose(_ -> tailFor(request))
        .thenCompose(tail -> watch(request, tail));
  }

  private CompletableFuture<WalTail> tailFor(WatchShard request) {
    if (!request.follows()) {
      return CompletableFuture.completedFuture(Objects.requireNonNull(deps.tail()));
    }
    WatermarkPoller watermarks = Objects.requireNonNull(poller);
    VChannel vchannel = request.recovery().checkpoint().vchannel();
    Deadline deadline = Deadline.after(deps.threads().clock(), FollowerTail.WATERMARK_TIMEOUT);
    return watermarks
        .owners()
        .watermark(
            new CallContext(deadline, "watch"),
            new TailService.FindWatermark(vchannel, HybridTs.ZERO))
        .handle((first, failure) -> {
          if (failure != null) {
            // A routing error would tell the coordinator that this node has lost the shard.
            throw DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE,
                "cannot reach the WAL: " + Futures.errorOf(failure).getMessage());
          }
          return new FollowerTail(
              watermarks, replays, deps.threads(), vchannel, request.view().version(), first);
        });
  }

  @Override
  public synchronized CompletableFuture<Followers> followers(
      CallContext context, ListFollowers request) {
    epoch = Math.max(epoch, request.epoch());
    CollectionId only = request.collection();
    return CompletableFuture.completedFuture(
        new Followers(
            followers()
                .filter(shard -> only == null || only.equals(shard.vchannel().collection()))
                .map(shard -> new Follower(shard.vchannel(), shard.replica()))
                .toList()));
  }

  private Stream<ShardDelegator> followers() {
    return shards.values().stream().filter(ShardDelegator::isFollower);
  }

  public boolean hasFollowers() {
    return followers().findAny().isPresent();
  }

  /// Stops the followers, which get no more views once the process has lost its session.
  public CompletableFuture<?> stopFollowers() {
    return Futures.allOf(followers().toList(), ShardDelegator::stop);
  }

  private synchronized void fence(Key key, long version) {
    fences.putLast(key, Math.max(version, fences.getOrDefault(key, 0L)));
    if (fences.size() > MAX_FENCES) {
      fences.pollFirstEntry();
    }
  }

  private synchronized boolean isFenced(Key key, long version) {
    return version < epoch
        || version < fences.getOrDefault(key, 0L)
        || version < fences.getOrDefault(new Key(key.vchannel, ALL_REPLICAS), 0L);
  }

  @SuppressWarnings("FutureReturnValueIgnored") // It awaits the switch, but not the old reads.
  private CompletableFuture<Done> watch(WatchShard request, WalTail tail) {
    VChannel vchannel = request.recovery().checkpoint().vchannel();
    // A previous coordinator may have failed before it stopped the replicas that were removed.
    for (ShardDelegator removed : select(vchannel, request.load().replicas(), Integer.MAX_VALUE)) {
      removed.stopIfOlderThan(request.view().version());
    }
    Key key = new Key(vchannel, request.replica());
    if (isFenced(key, request.view().version())) {
      return CompletableFuture.failedFuture(ShardDelegator.unavailable(vchannel));
    }
    unpark(vchannel, request.view().version());
    ShardDelegator existing = shards.get(key);
    if (existing != null && existing.isSupersededBy(request)) {
      remove(existing);
      return existing.stop().thenCompose(_ -> watch(request, tail));
    }
    if (existing == null) {
      ShardDelegator created =
          new ShardDelegator(request, deps, tail, encoder, deleteWorkers, this::remove);
      existing = shards.putIfAbsent(key, created);
      if (existing == null) {
        deps.metrics().addShards(1);
        addToLagGauge(created);
        warmer.onWatched(created.initialSchema());
        created.start(request);
        if (isFenced(key, request.view().version())) {
          created.stop(); // The call that has set the fence meanwhile may have missed it.
        }
        return created.caughtUp().copy();
      }
    }
    // The shard is already watched, for example after a coordinator restart. Only the view and the
    // reset can be newer.
    ShardDelegator shard = existing;
    shard.setClockReset(request.clockReset());
    UpdateView update =
        new UpdateView(vchannel, request.load(), request.indexes(), request.view(), key.replica);
    return shard.update(update).thenCompose(switched -> shard.caughtUp());
  }

  private List<ShardDelegator> select(VChannel vchannel, int replica) {
    return replica == ALL_REPLICAS
        ? select(vchannel, 0, Integer.MAX_VALUE)
        : select(vchannel, replica, replica);
  }

  /// Returns the delegators of the replicas `first` to `last`, inclusive.
  private List<ShardDelegator> select(VChannel vchannel, int first, int last) {
    return List.copyOf(
        shards.subMap(new Key(vchannel, first), true, new Key(vchannel, last), true).values());
  }

  private void remove(ShardDelegator closed) {
    if (shards.remove(new Key(closed.vchannel(), closed.replica()), closed)) {
      deps.metrics().addShards(-1);
      removeFromLagGauge(closed);
    }
  }

  @Override
  public CompletableFuture<Done> unwatch(CallContext context, UnwatchShard request) {
    fence(new Key(request.vchannel(), request.replica()), request.version());
    unpark(request.vchannel(), request.version());
    // A delayed request must not stop the delegator of a later watch.
    List<ShardDelegator> older =
        select(request.vchannel(), request.replica()).stream()
            .filter(shard -> request.version() == 0 || shard.firstVersion <= request.version())
            .toList();
    return Futures.allOf(older, ShardDelegator::stop).thenApply(_ -> Done.INSTANCE);
  }

  @Override
  public CompletableFuture<Done> park(CallContext context, ParkShard request) {
    VChannel vchannel = request.watch().recovery().checkpoint().vchannel();
    return Futures.call(() -> {
      // A delayed request may arrive after the shard has been reopened.
      if (parked != null
          && select(vchannel, ALL_REPLICAS).isEmpty()
          && !isFenced(new Key(vchannel, PARKED), request.version())) {
        parked.park(vchannel, request);
      }
      return CompletableFuture.completedFuture(Done.INSTANCE);
    });
  }

  private void unpark(VChannel vchannel, long version) {
    if (parked != null) {
      fence(new Key(vchannel, PARKED), version);
      parked.discard(vchannel, version);
    }
  }

  private ShardDelegator startParked(WatchShard request, DelegatorDeps local) {
    ShardDelegator shard =
        new ShardDelegator(
            request, local, Objects.requireNonNull(local.tail()), encoder, deleteWorkers, _ -> {});
    shard.start(request);
    return shard;
  }

  @Override
  public CompletableFuture<Done> updateView(CallContext context, UpdateView request) {
    return discoverNodes(request.view()).thenCompose(_ -> updateView(request));
  }

  @SuppressWarnings("FutureReturnValueIgnored") // The nested future is flattened.
  private CompletableFuture<Done> updateView(UpdateView request) {
    ShardDelegator shard = shards.get(new Key(request.vchannel(), request.replica()));
    if (shard == null) {
      return CompletableFuture.failedFuture(ShardDelegator.unavailable(request.vchannel()));
    }
    // The outer future is the switch; the inner one completes when reads on older views end.
    return shard
        .update(request)
        .thenCompose(drained -> drained)
        .thenApply(nothing -> Done.INSTANCE);
  }

  @Override
  public CompletableFuture<ReadResponse> read(CallContext context, ReadRequest request) {
    ShardDelegator shard =
        shards.get(new Key(request.scope().vchannel(), request.scope().replica()));
    if (shard != null) {
      return read(shard, context, request);
    }
    DbException unavailable = ShardDelegator.unavailable(request.scope().vchannel());
    return Futures.call(() ->
            parked == null
                ? CompletableFuture.<ShardDelegator>failedFuture(unavailable)
                : parked.open(request, this::startParked))
        .thenCompose(opened -> read(opened, context, request));
  }

  @Override
  public CompletableFuture<ReadResponse> readReleased(CallContext context, ReadReleased request) {
    return released
        .open(request.read().scope().vchannel(), request.files())
        .thenCompose(shard -> read(shard, context, request.read()));
  }

  private CompletableFuture<ReadResponse> read(
      ShardDelegator shard, CallContext context, ReadRequest request) {
    Span span =
        context
            .span()
            .child(
                switch (request) {
                  case ReadRequest.Search _ -> "Delegator-Search";
                  case ReadRequest.Query _, ReadRequest.Count _ -> "Delegator-Query";
                  case ReadRequest.ExpandTerms _ -> "Delegator-ExpandTerms";
                  case ReadRequest.CountTerms _ -> "Delegator-CountTerms";
                })
            .with("message.vchannel", request.scope().vchannel().name())
            .with("guarantee.timetick", request.guarantee().guaranteeTs().value())
            .with("filter", request.filter());
    CompletableFuture<ReadResponse> response = shard.read(context.withSpan(span), request);
    readsInFlight.incrementAndGet();
    Futures.onComplete(response, (_, _) -> readsInFlight.decrementAndGet());
    return span.endAfter(response);
  }

  /// Returns whether no read is in flight.
  public boolean isIdle() {
    return readsInFlight.get() == 0;
  }

  @Override
  public CompletableFuture<ShardStatus> status(CallContext context, FindShardStatus request) {
    ShardDelegator shard =
        select(request.vchannel(), request.replica()).stream()
            .max(Comparator.comparing(ShardDelegator::serviceTime))
            .orElse(null);
    if (shard == null) {
      return CompletableFuture.failedFuture(ShardDelegator.unavailable(request.vchannel()));
    }
    return Futures.call(() -> CompletableFuture.completedFuture(shard.status()));
  }

  /// Stops every shard. Idempotent.
  @Override
  public void close() {
    for (ShardDelegator shard : List.copyOf(shards.values())) {
      shard.stop();
    }
    released.close();
    warmer.close();
    encoder.close();
    deleteWorkers.close();
  }
}
