package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.ApplyDeletes;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Forwards deletes to segments on other nodes and holds back ServiceTime until they are
/// acknowledged.
///
/// ServiceTime (Milvus's tSafe) is the time tick up to which the shard has applied its WAL.
///
/// A failed call is retried until it succeeds, the segment copy leaves the view, or the node leaves
/// the cluster. Skipping a dead node is safe because the shard never reads from it again. Waiting
/// for it could deadlock, since the view that replaces it may itself wait for ServiceTime.
///
/// While a call is failing, ServiceTime may stand still for as long as a session lasts. Reads do
/// not wait for that: they fail with a routing error, so that the proxy turns to another replica.
///
/// Confined to the delegator's event loop, except for [#failure].
final class DeleteForwarder {
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(10);

  private final Loop loop;
  private final Timers timers;
  private final Clock clock;
  private final ServiceRegistry<QueryNodeService> nodes;
  private final BiPredicate<NodeId, SegmentId> isNeeded;
  private final Consumer<HybridTs> advance;
  private final Consumer<DbException> onStalled;
  private final ArrayDeque<PendingTick> pendingTicks = new ArrayDeque<>();

  /// The acknowledgements of the deletes sent since the last [#advanceWhenAcked].
  private List<CompletableFuture<Done>> inFlight = new ArrayList<>();

  /// The number of unacknowledged deletes that have failed at least once.
  private int failing;

  private volatile @Nullable DbException failure;
  private boolean closed;

  /// The nodes that have missed deletes because they had left. Thread-safe.
  final Set<NodeId> skipped = ConcurrentHashMap.newKeySet();

  /// A time tick that becomes the ServiceTime once `acks` and those of all earlier ones complete.
  private record PendingTick(HybridTs tick, CompletableFuture<Void> acks) {}

  /// Creates a forwarder.
  ///
  /// @param isNeeded tests whether a node's copy of a segment is in the current or the next query
  ///   view
  /// @param advance sets the shard's ServiceTime
  /// @param onStalled receives the [#failure] after each failed call
  DeleteForwarder(
      Loop loop,
      DelegatorDeps deps,
      BiPredicate<NodeId, SegmentId> isNeeded,
      Consumer<HybridTs> advance,
      Consumer<DbException> onStalled) {
    this.onStalled = onStalled;
    this.loop = loop;
    this.timers = deps.threads().timers();
    this.clock = deps.threads().clock();
    this.nodes = deps.nodes();
    this.isNeeded = isNeeded;
    this.advance = advance;
  }

  /// Returns the retriable error for reads that need a later ServiceTime, or null unless deletes
  /// are failing to reach a node.
  @Nullable DbException failure() {
    return failure;
  }

  /// Sends deletes and returns their acknowledgement, which the next [#advanceWhenAcked] also waits
  /// for.
  @CanIgnoreReturnValue
  CompletableFuture<Done> send(NodeId node, ApplyDeletes deletes) {
    CompletableFuture<Done> ack = new CompletableFuture<>();
    attempt(node, deletes, ack, /* isRetry= */ false);
    inFlight.add(ack);
    return ack;
  }

  private void attempt(
      NodeId node, ApplyDeletes deletes, CompletableFuture<Done> ack, boolean isRetry) {
    CallContext context = new CallContext(Deadline.after(clock, CALL_TIMEOUT), "forward deletes");
    CompletableFuture<Done> call =
        Futures.call(() -> nodes.node(node).applyDeletes(context, deletes));
    Futures.onComplete(
        call,
        (_, error) -> {
          if (error == null) {
            ack.complete(Done.INSTANCE);
          } else if (isNodeGone(error)) {
            skipped.add(node);
            ack.complete(Done.INSTANCE);
          } else {
            loop.post(
                () -> {
                  if (!isRetry) {
                    failing++;
                    Futures.onSuccess(ack, _ -> loop.post(this::onRecovered, timers));
                  }
                  onFailed(node, error);
                  timers.after(RETRY_DELAY, loop, () -> retry(node, deletes, ack));
                },
                timers);
          }
        });
  }

  private void onFailed(NodeId node, Throwable cause) {
    DbException error =
        DbException.withFields(ErrorCode.NODE_NOT_AVAILABLE, "node", node)
            .inContext("failed to forward deletes")
            .asRetriable()
            .causedBy(cause);
    failure = error;
    onStalled.accept(error);
  }

  private void onRecovered() {
    if (--failing == 0) {
      failure = null;
    }
  }

  private static boolean isNodeGone(Throwable failure) {
    return WireStatus.classify(failure).code() == ErrorCode.NODE_NOT_FOUND;
  }

  private void retry(NodeId node, ApplyDeletes deletes, CompletableFuture<Done> ack) {
    List<SegmentId> needed = new ArrayList<>();
    for (SegmentId segment : deletes.segments()) {
      if (isNeeded.test(node, segment)) {
        needed.add(segment);
      }
    }
    if (closed || needed.isEmpty()) {
      ack.complete(Done.INSTANCE);
    } else {
      attempt(node, deletes.withSegments(needed), ack, /* isRetry= */ true);
    }
  }

  /// Advances ServiceTime to `tick` once all deletes sent so far are acknowledged. All messages up
  /// to `tick` must have been applied locally.
  void advanceWhenAcked(HybridTs tick) {
    @Nullable CompletableFuture<Void> acks = null;
    if (!inFlight.isEmpty()) {
      acks = Futures.allOf(inFlight);
      inFlight = new ArrayList<>();
    }
    if (pendingTicks.isEmpty() && (acks == null || acks.isDone())) {
      advance.accept(tick);
      return;
    }
    CompletableFuture<Void> waitFor = acks == null ? CompletableFuture.completedFuture(null) : acks;
    pendingTicks.add(new PendingTick(tick, waitFor));
    Futures.onSuccess(waitFor, _ -> loop.runOrExecute(this::advanceAckedTicks));
  }

  private void advanceAckedTicks() {
    while (!closed && !pendingTicks.isEmpty() && pendingTicks.peekFirst().acks.isDone()) {
      advance.accept(pendingTicks.removeFirst().tick);
    }
  }

  void close() {
    closed = true;
    pendingTicks.clear();
  }
}
