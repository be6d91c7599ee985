package io.elanus.role.query.delegator;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.WalTail;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/// Decides when a read of a [ShardDelegator] runs. It starts at once if ServiceTime has reached the
/// timestamp that it requires, and otherwise waits for that. It fails instead if the shard lags too
/// far behind, or cannot advance.
///
/// Thread-safe. It runs on the caller's thread, so a read that need not wait bypasses the
/// delegator's event loop.
final class ReadAdmission {
  private final VChannel vchannel;
  private final WalTail tail;
  private final HybridTs catchUpTo;
  private final GuaranteeWaitQueue waiters;
  private final DeleteForwarder forwarder;

  /// Creates an admission that runs no read before ServiceTime has reached `catchUpTo`.
  ReadAdmission(
      VChannel vchannel,
      WalTail tail,
      HybridTs catchUpTo,
      GuaranteeWaitQueue waiters,
      DeleteForwarder forwarder) {
    this.vchannel = vchannel;
    this.tail = tail;
    this.catchUpTo = catchUpTo;
    this.waiters = waiters;
    this.forwarder = forwarder;
  }

  /// Starts or queues a read of `shard`, and returns its result.
  CompletableFuture<ReadResponse> admit(
      ShardDelegator shard, CallContext context, ReadRequest request) {
    boolean isLatest = request.guarantee().latest();
    if (tail instanceof FollowerTail follower) {
      follower.onRead();
      if (isLatest) {
        return follower
            .acknowledgedTick(Duration.ofSeconds(request.guarantee().stalenessS()))
            .thenCompose(tick -> admitAt(shard, context, request, tick));
      }
    }
    return Futures.call(
        () -> admitAt(shard, context, request, isLatest ? tail.lastTick(vchannel) : catchUpTo));
  }

  private CompletableFuture<ReadResponse> admitAt(
      ShardDelegator shard, CallContext context, ReadRequest request, HybridTs minTs) {
    ShardRead read = ShardRead.of(shard, context, request, HybridTs.max(minTs, catchUpTo));
    HybridTs requiredTs = read.requiredTs();
    HybridTs now = shard.serviceTime();
    if (now.isAtLeast(requiredTs)) {
      read.register();
      read.startNow();
      return read.result();
    }
    long lagMs = requiredTs.monotonicMs() - now.monotonicMs();
    long maxLagMs = shard.deps().config().maxTimestampLag().toMillis();
    if (lagMs > maxLagMs) {
      return CompletableFuture.failedFuture(lagTooLarge(lagMs, maxLagMs));
    }
    DbException stalled = forwarder.failure();
    if (stalled != null) {
      return CompletableFuture.failedFuture(stalled);
    }
    read.register();
    read.startWaitSpan(now);
    try {
      if (waiters.add(read)) {
        tail.demandTick(vchannel, requiredTs);
      } else {
        read.onReady();
      }
    } catch (RuntimeException e) {
      read.onFailure(e);
    }
    return read.result();
  }

  private DbException lagTooLarge(long lagMs, long maxLagMs) {
    return DbException.withExactMessage(
        ErrorCode.CHANNEL_NOT_AVAILABLE,
        ErrorCode.CHANNEL_NOT_AVAILABLE.text()
            + "[channel="
            + vchannel
            + "]: guarantee timestamp is ahead of the service time by "
            + lagMs
            + " ms, at most "
            + maxLagMs
            + " ms is allowed");
  }
}
