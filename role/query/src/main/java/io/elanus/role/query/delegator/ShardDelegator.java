package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Tasks;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.role.query.load.LoadedSegment;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.GrowingStatus;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.Serving;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.WalTail;
import io.elanus.wire.service.WalTail.TailBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Serves one replica of a shard: applies its WAL to growing and sealed segments, tracks
/// ServiceTime, and switches query views.
///
/// ServiceTime (Milvus's tSafe) is the time tick up to which the shard has applied its WAL. A
/// [QueryView] is the coordinator's assignment of sealed segments to nodes; its delta tick is the
/// time tick up to which their deletes are in delta logs.
///
/// Segments that join a view first receive the buffered deletes, off the loop. A single step of the
/// loop then publishes a [ShardReadView] that contains them instead of their growing copies. Every
/// change to the segment set or schema publishes a new view, so a read that has pinned one is
/// unaffected by concurrent changes.
///
/// Mutable state is confined to the delegator's event loop. [#read] and [#status] may be called
/// from any thread.
final class ShardDelegator implements WalTail.Listener {
  private static final Logger log = LoggerFactory.getLogger(ShardDelegator.class);
  private static final long MAX_TASK_BYTES = 1 << 20;
  private static final int MAILBOX_CAPACITY = 65_536;

  private final VChannel vchannel;
  private final int replica;
  private final DelegatorDeps deps;
  private final WalTail tail;
  final long firstVersion;
  private final GrowingEncoder encoder;
  private final Loop loop;
  private final GuaranteeWaitQueue waiters;
  private final ActiveReads activeReads = new ActiveReads();
  private final ServiceTime serviceTime = new ServiceTime();
  private final DeleteForwarder forwarder;
  private final DeleteApplier applier;
  private final ReadAdmission admission;
  private final Consumer<ShardDelegator> onClose;
  private final CompletableFuture<Done> caughtUp = new CompletableFuture<>();
  private final GrowingSegmentSet growing;
  private final DeleteBuffer deletes;

  /// The deletes of the current WAL batch that the local sealed segments have yet to receive.
  private final List<DeleteBuffer.Entry> batchDeletes = new ArrayList<>();

  /// The delete at which a batch was interrupted, which the growing segments have yet to receive.
  private DeleteBuffer.@Nullable Entry bulkDelete;

  /// The query view updates in arrival order. Only the first can be in progress.
  private final List<PendingUpdate> updates = new ArrayList<>();

  /// The first time tick after the watch request. No read runs until ServiceTime reaches it. It is
  /// derived from the log, because this node's clock can be ahead of the timestamp oracle.
  private final HybridTs catchUpTo;

  private SealedSegmentSet sealed = SealedSegmentSet.EMPTY;

  /// The segments of the next view while they catch up on deletes, otherwise null.
  private @Nullable SealedSegmentSet incoming;

  /// Completes when no read uses a version older than that of `queryView`.
  private CompletableFuture<Void> olderViewsDrained = CompletableFuture.completedFuture(null);

  private QueryView queryView;
  private ShardSchema schema;
  private WalTail.@Nullable Subscription subscription;
  private boolean closed;
  private volatile @Nullable ShardReadView view;

  /// The time of the last read or write.
  private volatile long activeNanos;

  /// Snapshots before this tick may have included a partition that is no longer served. Written
  /// before the view without it is published.
  private volatile HybridTs partitionRemovedAt = HybridTs.ZERO;

  private volatile @Nullable HybridTs clockReset;

  private record PendingUpdate(
      UpdateView request, CompletableFuture<CompletableFuture<Void>> result) {}

  ShardDelegator(
      WatchShard request,
      DelegatorDeps deps,
      WalTail tail,
      GrowingEncoder encoder,
      Executor deleteWorkers,
      Consumer<ShardDelegator> onClose) {
    this.encoder = encoder;
    this.vchannel = request.recovery().checkpoint().vchannel();
    this.replica = request.replica();
    this.deps = deps;
    this.tail = tail;
    this.firstVersion = request.view().version();
    this.growing = new GrowingSegmentSet(deps.rows());
    this.deletes = new DeleteBuffer(deps.memory());
    this.onClose = onClose;
    this.loop =
        deps.threads().loop("query/delegator/" + vchannel + "/" + replica, MAILBOX_CAPACITY);
    this.waiters =
        new GuaranteeWaitQueue(
            vchannel,
            deps.config().waitingReads(),
            deps.threads().clock(),
            deps.threads().timers(),
            loop,
            deps.metrics());
    this.forwarder =
        new DeleteForwarder(loop, deps, this::isNeeded, this::advanceServiceTime, waiters::failAll);
    this.applier = new DeleteApplier(loop, deps, deleteWorkers, forwarder);
    this.schema =
        ShardSchema.of(
                request.recovery().collection(), request.load(), request.indexes(), List.of())
            .withTruncation(request.recovery().checkpoint().truncationTick());
    this.clockReset = request.clockReset();
    this.queryView = request.view();
    if (!request.load().wholeCollection()) {
      // An earlier load may have included more partitions.
      this.partitionRemovedAt = request.load().createdTs();
    }
    this.partitionRemovedAt = request.load().orLastRelease(partitionRemovedAt);
    // A parked shard opens without a TSO, so no further tick will come.
    boolean isParked = queryView.version() == DelegatorService.ParkShard.VIEW_VERSION;
    this.catchUpTo = tail.lastTick(vchannel).plus(isParked ? 0 : 1);
    this.admission = new ReadAdmission(vchannel, tail, catchUpTo, waiters, forwarder);
    this.activeNanos = deps.threads().clock().nanoTime();
  }

  VChannel vchannel() {
    return vchannel;
  }

  int replica() {
    return replica;
  }

  boolean isFollower() {
    return tail instanceof FollowerTail;
  }

  /// Returns whether a later watch needs a new delegator instead of this one.
  boolean isSupersededBy(WatchShard request) {
    return firstVersion
        < (request.follows() == isFollower() ? request.notBefore() : request.view().version());
  }

  void setClockReset(@Nullable HybridTs reset) {
    clockReset = reset;
  }

  /// Returns the tick up to which `current` hides all rows at `readTs`. Rows that a wrong clock
  /// dated in the future expire as if they were written at the reset.
  HybridTs hiddenUpTo(ShardSchema current, HybridTs readTs) {
    HybridTs truncated = current.truncationTick(readTs);
    HybridTs reset = clockReset;
    long cutoffMs = readTs.physicalMs() - current.ttlMs();
    return current.ttlMs() > 0
            && reset != null
            && readTs.isAtLeast(reset)
            && cutoffMs >= reset.physicalMs()
        ? HybridTs.max(truncated, reset.atMs(cutoffMs))
        : truncated;
  }

  HybridTs serviceTime() {
    return serviceTime.get();
  }

  HybridTs partitionRemovedAt() {
    return partitionRemovedAt;
  }

  DelegatorDeps deps() {
    return deps;
  }

  /// Returns the client for reading a node's segments. A node that has missed deletes may have
  /// resumed its session since (rule R-25); the shard must then be watched again.
  QueryNodeService nodeToRead(NodeId id) {
    QueryNodeService node = deps.nodes().node(id);
    if (forwarder.skipped.contains(id)) {
      stop();
      throw unavailable();
    }
    return node;
  }

  ActiveReads activeReads() {
    return activeReads;
  }

  /// Returns a future that completes when WAL replay has caught up.
  CompletableFuture<Done> caughtUp() {
    return caughtUp;
  }

  void start(WatchShard request) {
    loop.execute(() -> {
      try {
        initialize(request);
      } catch (RuntimeException e) {
        close(e);
      }
    });
  }

  /// Returns the schema. Must be called before [#start], which confines it to the loop.
  ShardSchema initialSchema() {
    return schema;
  }

  private void initialize(WatchShard request) {
    sealed = SealedSegmentSet.acquire(request.view(), deps.nodes());
    retireGrowing(request.view());
    publishView();
    subscription = tail.subscribe(vchannel, request.recovery().checkpoint().position(), loop, this);
    serviceTime.follow(subscription);
    tail.demandTick(vchannel, catchUpTo);
  }

  /// Drops the growing segments that `newView` covers in sealed or compacted form, and truncated
  /// ones that are no longer readable.
  private void retireGrowing(QueryView newView) {
    List<SegmentId> ids = new ArrayList<>(newView.replaced());
    newView.segments().forEach(segment -> ids.add(segment.segment()));
    growing.retire(ids);
    growing.freeTruncated(newView.readableFrom());
  }

  /// Publishes the current segments and schema as the view for new reads.
  private void publishView() {
    List<ShardSegment> local = new ArrayList<>();
    for (LoadedSegment segment : sealed.local().values()) {
      if (!growing.isDropped(segment.partition())) {
        local.add(ShardSegment.of(segment));
      }
    }
    local.addAll(growing.segments());
    ShardReadView previousView = view;
    CompletableFuture<Void> drained =
        previousView == null ? CompletableFuture.completedFuture(null) : previousView.allDrained();
    view =
        new ShardReadView(
            queryView.version(), queryView.readableFrom(), schema, local, sealed.remote(), drained);
    if (previousView != null) {
      previousView.unpin();
    }
  }

  // WAL consumption

  @Override
  public void onBatch(TailBatch batch) {
    consume(batch, /* from= */ 0);
  }

  /// Applies the messages of a batch from index `from`. Large deletes interrupt it: while a worker
  /// applies them, the loop serves reads at the previous ServiceTime, and the WAL waits. A large
  /// batch takes several tasks.
  private void consume(TailBatch batch, int from) {
    if (closed) {
      return;
    }
    try {
      List<WalMessage> messages = batch.messages();
      boolean changed = false;
      int next = from;
      for (long bytes = 0;
          next < messages.size() && !closed && bulkDelete == null && bytes < MAX_TASK_BYTES;
          next++) {
        changed |= apply(messages.get(next));
        bytes += messages.get(next).heapBytes();
      }
      if (closed) {
        return;
      }
      if (changed) {
        publishView();
      }
      int resumeAt = next;
      Runnable rest = () -> consume(batch, resumeAt);
      boolean awaitsDeletes = startBackgroundDeletes(rest);
      if (awaitsDeletes || next < messages.size()) {
        Objects.requireNonNull(subscription).pause();
        if (!awaitsDeletes) {
          loop.post(rest, deps.threads().timers());
        }
        return;
      }
      deps.metrics().recordConsumed(messages.size());
      forwarder.advanceWhenAcked(batch.tick());
      if (from > 0) {
        Objects.requireNonNull(subscription).resume();
      }
    } catch (RuntimeException | InternalError e) {
      onBatchFailed(e);
    }
  }

  private void onBatchFailed(Throwable cause) {
    log.atError()
        .addKeyValue("vchannel", vchannel)
        .setCause(cause)
        .log("failed to apply WAL batch");
    close(cause);
  }

  /// Applies a message and returns whether a new view must be published.
  private boolean apply(WalMessage message) {
    return switch (message.body()) {
      case Message.Insert insert -> {
        markActive();
        boolean isNew =
            growing.insert(
                insert, schema.schema(), message.header().rowTs(), message.sourceTimeMs());
        GrowingSegment segment = growing.get(insert.segmentId());
        if (segment != null) {
          encoder.onAppended(segment, schema);
        }
        yield isNew;
      }
      case Message.Delete delete when delete.keys().size() == 0 -> false; // Only a receipt.
      case Message.Delete delete -> {
        markActive();
        delete(new DeleteBuffer.Entry(delete.partitionId(), delete.keys(), message.timeTick()));
        yield false;
      }
      case Message.DropPartition drop -> {
        if (schema.isLoaded(drop.partitionId())) {
          partitionRemovedAt = HybridTs.max(partitionRemovedAt, message.timeTick());
        }
        growing.dropPartition(drop.partitionId());
        activeReads.cancelForPartitions(drop.partitionId()::equals);
        yield true;
      }
      case Message.TruncateCollection _ -> {
        schema = schema.withTruncation(message.timeTick());
        growing.truncate(message.timeTick());
        yield true;
      }
      case Message.AlterCollection alter -> {
        schema = schema.withCollection(alter.after());
        yield true;
      }
      // The collection has been undropped since, or this delegator would not have been started.
      case Message.DropCollection drop
          when drop.retains() && catchUpTo.isAfter(message.timeTick()) ->
          false;
      case Message.DropCollection drop -> {
        close(DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", drop.name()));
        yield false;
      }
      case Message.TimeTick _,
          Message.BeginTxn _,
          Message.CommitTxn _,
          Message.RollbackTxn _,
          Message.CreateSegment _,
          Message.Flush _,
          Message.ManualFlush _,
          Message.Broadcast _ ->
          false;
    };
  }

  private void delete(DeleteBuffer.Entry delete) {
    if (!applier.tryApplyNow(List.of(delete), growing.segments())) {
      bulkDelete = delete;
    }
    if (queryView.deltaTick().isAtLeast(delete.tick())) {
      return; // Replayed delete: every sealed segment already has it from the delta logs.
    }
    deletes.add(delete);
    batchDeletes.add(delete);
    forward(sealed, delete);
    if (incoming != null) {
      forward(incoming, delete);
    }
  }

  private void forward(SealedSegmentSet set, DeleteBuffer.Entry delete) {
    set.remote()
        .copies()
        .forEach((node, segments) -> forwarder.send(node, delete.toRequest(segments)));
  }

  /// Applies `bulkDelete` to the growing segments, or else `batchDeletes` to the local copies of
  /// the current and the next view.
  ///
  /// @return whether that takes place in the background, after which `continuation` runs
  private boolean startBackgroundDeletes(Runnable continuation) {
    if (bulkDelete != null) {
      List<DeleteBuffer.Entry> bulk = List.of(bulkDelete);
      bulkDelete = null;
      applier.applyInBackground(bulk, growing.segments(), continuation, this::onBatchFailed);
      return true;
    }
    if (batchDeletes.isEmpty()) {
      return false;
    }
    List<DeleteBuffer.Entry> batch = List.copyOf(batchDeletes);
    batchDeletes.clear();
    List<LoadedSegment> copies = new ArrayList<>(sealed.local().values());
    if (incoming != null) {
      copies.addAll(incoming.without(sealed).local());
    }
    List<ShardSegment> segments = copies.stream().map(ShardSegment::of).toList();
    if (applier.tryApplyNow(batch, segments)) {
      return false;
    }
    applier.applyInBackground(batch, segments, continuation, this::onBatchFailed);
    return true;
  }

  private boolean isNeeded(NodeId node, SegmentId segment) {
    return sealed.remote().contains(node, segment)
        || (incoming != null && incoming.remote().contains(node, segment));
  }

  private void advanceServiceTime(HybridTs tick) {
    if (closed) {
      return;
    }
    serviceTime.advance(tick);
    waiters.advance(tick);
    if (!caughtUp.isDone() && tick.isAtLeast(catchUpTo)) {
      log.atInfo()
          .addKeyValue("vchannel", vchannel)
          .addKeyValue("replica", replica)
          .addKeyValue("serviceTime", tick)
          .log("delegator caught up and is serving reads");
      caughtUp.complete(Done.INSTANCE);
    }
  }

  @Override
  public void onClosed(Throwable reason) {
    close(reason);
  }

  // View updates

  /// Queues a view update. The outer future completes when the view is switched, the inner one when
  /// no read uses an older view. A version that is not newer changes nothing, but still waits for
  /// those reads.
  @SuppressWarnings("FutureReturnValueIgnored") // The caller receives both futures.
  CompletableFuture<CompletableFuture<Void>> update(UpdateView request) {
    return loop.submit(() -> enqueue(request), this::unavailable);
  }

  private CompletableFuture<CompletableFuture<Void>> enqueue(UpdateView request) {
    CompletableFuture<CompletableFuture<Void>> result = new CompletableFuture<>();
    updates.add(new PendingUpdate(request, result));
    if (updates.size() == 1) {
      processUpdates();
    }
    return result;
  }

  /// Runs queued updates in order until one has to wait for buffered deletes.
  private void processUpdates() {
    while (!updates.isEmpty()) {
      PendingUpdate next = updates.get(0);
      if (closed) {
        updates.remove(0);
        next.result.completeExceptionally(unavailable());
        continue;
      }
      try {
        if (!startUpdate(next)) {
          return;
        }
      } catch (RuntimeException e) {
        updates.remove(0);
        next.result.completeExceptionally(e);
      }
    }
  }

  /// Starts a view update. Returns true if it is complete, or false if it continues after the
  /// joining copies have received the buffered deletes.
  private boolean startUpdate(PendingUpdate update) {
    QueryView next = update.request.view();
    if (next.version() <= queryView.version()) {
      updates.remove(0);
      update.result.complete(olderViewsDrained);
      return true;
    }
    if (deletes.trimmedTo().isAfter(next.deltaTick())) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_INTERNAL,
          "the view's delta logs end at "
              + next.deltaTick()
              + ", but the delete buffer starts after "
              + deletes.trimmedTo());
    }
    SealedSegmentSet set = SealedSegmentSet.acquire(next, deps.nodes());
    SealedSegmentSet.Copies joining = set.without(sealed);
    List<DeleteBuffer.Chunk> buffered = deletes.chunks();
    if (joining.isEmpty() || buffered.isEmpty()) {
      switchTo(update, set);
      return true;
    }
    // From here on, new deletes reach the joining copies directly.
    incoming = set;
    applier.replay(
        buffered.iterator(),
        joining,
        () -> {
          switchTo(update, set);
          processUpdates();
        },
        failure -> {
          incoming = null;
          set.release();
          updates.remove(0).result.completeExceptionally(failure);
          processUpdates();
        });
    return false;
  }

  /// Completes the first queued update by publishing `set`, which has received all buffered
  /// deletes.
  private void switchTo(PendingUpdate update, SealedSegmentSet set) {
    updates.remove(0);
    incoming = null;
    SealedSegmentSet old = sealed;
    sealed = set;
    queryView = update.request.view();
    ShardSchema previous = schema;
    schema = schema.withLoad(update.request.load(), update.request.indexes());
    activeReads.cancelForPartitions(
        partition -> previous.isLoaded(partition) && !schema.isLoaded(partition));
    deletes.trim(queryView.deltaTick());
    ShardReadView previousView = view;
    // Retire before publishing so that no row appears twice. Older views keep their references.
    retireGrowing(queryView);
    // The ServiceTime of a follower may not have reached the release.
    partitionRemovedAt = update.request.load().orLastRelease(partitionRemovedAt);
    serviceTime.hold(now -> {
      if (schema.releasesPartitionOf(previous)) {
        // A snapshot at the current ServiceTime may still include the partition, hence the +1.
        partitionRemovedAt = HybridTs.max(partitionRemovedAt, now.plus(1));
      }
      publishView();
    });
    old.release();
    log.atInfo()
        .addKeyValue("vchannel", vchannel)
        .addKeyValue("replica", replica)
        .addKeyValue("version", queryView.version())
        .addKeyValue("segments", queryView.segments().size())
        .addKeyValue("bufferedDeleteBytes", deletes.sizeBytes())
        .log("query view switched");
    if (previousView != null) {
      olderViewsDrained = previousView.allDrained();
    }
    update.result.complete(olderViewsDrained);
  }

  // Reads

  /// Starts a read, or queues it until ServiceTime reaches its guarantee timestamp.
  CompletableFuture<ReadResponse> read(CallContext context, ReadRequest request) {
    markActive();
    return admission.admit(this, context, request);
  }

  private void markActive() {
    activeNanos = deps.threads().clock().nanoTime();
  }

  private long idleMs() {
    return activeReads.isEmpty()
        ? (deps.threads().clock().nanoTime() - activeNanos) / 1_000_000
        : 0;
  }

  /// Pins and returns the current view. The caller must unpin it.
  ///
  /// @throws DbException `CHANNEL_NOT_AVAILABLE` if the shard is not being served
  ShardReadView pin() {
    while (true) {
      ShardReadView current = view;
      if (current == null) {
        throw unavailable();
      }
      if (current.pin()) {
        return current;
      }
    }
  }

  /// Returns whether the current view has segments, all of which are on other nodes.
  boolean isRemoteOnly() {
    ShardReadView current = view;
    return current != null && current.local().isEmpty() && !current.remote().copies().isEmpty();
  }

  DbException unavailable() {
    return unavailable(vchannel);
  }

  /// Returns the retriable error that makes the caller look up the shard's delegator again.
  static DbException unavailable(VChannel vchannel) {
    return DbException.withFields(ErrorCode.CHANNEL_NOT_AVAILABLE, "channel", vchannel)
        .asRetriable();
  }

  /// Returns the shard's progress and growing segments.
  ///
  /// @throws DbException `CHANNEL_NOT_AVAILABLE` if the shard is not being served
  ShardStatus status() {
    if (tail instanceof FollowerTail follower) {
      follower.refresh(); // The coordinator may be polling for a time tick.
    }
    ShardReadView current = pin();
    try {
      List<GrowingStatus> status = new ArrayList<>();
      for (ShardSegment segment : current.local()) {
        if (segment.isGrowing()) {
          status.add(
              new GrowingStatus(
                  segment.id(), segment.segment().rows(), segment.segment().memoryBytes()));
        }
      }
      return new ShardStatus(
          vchannel,
          serviceTime.get(),
          current.version(),
          status,
          !(isFollower() && status.isEmpty()) && deps.isUnderMemoryPressure(status),
          new Serving(
              current.schema().load(),
              List.copyOf(current.remote().copies().keySet()),
              /* catchingUp= */ !caughtUp.isDone()),
          waiters.summary(),
          idleMs());
    } finally {
      current.unpin();
    }
  }

  // Shutdown

  /// Returns whether a delegator that has caught up has stopped since.
  boolean isStopped() {
    return view == null;
  }

  void stopIfOlderThan(long viewVersion) {
    ShardReadView current = view;
    if (current != null && current.version() < viewVersion) {
      stop();
    }
  }

  @CanIgnoreReturnValue // It never fails.
  CompletableFuture<Done> stop() {
    CompletableFuture<Done> result = new CompletableFuture<>();
    Runnable stop =
        () -> {
          close(unavailable());
          result.complete(Done.INSTANCE);
        };
    if (!Tasks.tryExecute(loop, stop)) {
      result.complete(Done.INSTANCE); // The loop is already closed.
    }
    return result;
  }

  private void close(Throwable reason) {
    if (closed) {
      return;
    }
    closed = true;
    onClose.accept(this);
    if (subscription != null) {
      subscription.cancel();
    }
    forwarder.close();
    applier.close();
    waiters.close(reason);
    ShardReadView last = view;
    view = null;
    activeReads.cancelAll(unavailable().causedBy(reason));
    if (last != null) {
      last.unpin();
    }
    growing.dropAll();
    deletes.trim(HybridTs.MAX);
    sealed.release();
    if (incoming != null) {
      incoming.release();
      incoming = null;
    }
    caughtUp.completeExceptionally(reason);
    for (PendingUpdate update : updates) {
      update.result.completeExceptionally(unavailable().causedBy(reason));
    }
    updates.clear();
    log.atInfo()
        .addKeyValue("vchannel", vchannel)
        .addKeyValue("replica", replica)
        .addKeyValue("reason", String.valueOf(reason.getMessage()))
        .log("delegator closed");
    loop.close();
  }
}
