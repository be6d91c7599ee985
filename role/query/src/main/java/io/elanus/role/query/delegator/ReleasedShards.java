package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.DelegatorService.WatchShard;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/// Opens shards that are not loaded, so that a write can look up its primary keys (rule W-16).
///
/// Each read brings the coordinator's current description of its shard. A delegator is reused while
/// the files stay the same, and stopped once the reads pause. The coordinator does not know of it.
///
/// Thread-safe.
final class ReleasedShards {
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(10);

  private record Opened(
      ParkShard files, CompletableFuture<ShardDelegator> shard, Timers.Cancellable expiry) {
    boolean serves(ParkShard wanted) {
      return (wanted.version() <= files.version() || wanted.segments().equals(files.segments()))
          && !shard.isCompletedExceptionally()
          && !(shard.isDone() && shard.join().isStopped());
    }
  }

  private final DelegatorDeps deps;
  private final BiFunction<WatchShard, DelegatorDeps, ShardDelegator> start;

  @GuardedBy("this")
  private final Map<VChannel, Opened> shards = new HashMap<>();

  /// Creates an empty set.
  ///
  /// @param deps has a QueryNode of its own, under the id [ParkShard#NODE]
  ReleasedShards(DelegatorDeps deps, BiFunction<WatchShard, DelegatorDeps, ShardDelegator> start) {
    this.deps = deps;
    this.start = start;
  }

  /// Returns a delegator that serves `files` or later ones.
  synchronized CompletableFuture<ShardDelegator> open(VChannel vchannel, ParkShard files) {
    Opened old = shards.get(vchannel);
    boolean isReused = old != null && old.serves(files);
    CompletableFuture<ShardDelegator> previous =
        old == null
            ? CompletableFuture.failedFuture(ShardDelegator.unavailable(vchannel))
            : old.shard;
    // One after the other, because each opening ends by releasing its segments from the node.
    CompletableFuture<ShardDelegator> shard =
        isReused
            ? previous
            : previous
                .thenCompose(ShardDelegator::stop)
                .handle((_, _) -> files)
                .thenCompose(_ -> ParkedShards.open(files, deps, start));
    if (old != null) {
      old.expiry.cancel();
    }
    Timers.Cancellable expiry =
        deps.threads().timers().after(IDLE_TIMEOUT, Runnable::run, () -> expire(vchannel, shard));
    shards.put(vchannel, new Opened(old != null && isReused ? old.files : files, shard, expiry));
    return shard;
  }

  @SuppressWarnings("UndefinedEquals") // The futures are compared by identity.
  private synchronized void expire(VChannel vchannel, CompletableFuture<ShardDelegator> shard) {
    Opened opened = shards.get(vchannel);
    if (opened != null && opened.shard.equals(shard)) {
      shards.remove(vchannel);
      Futures.onSuccess(shard, ShardDelegator::stop);
    }
  }

  synchronized void close() {
    for (Opened opened : shards.values()) {
      opened.expiry.cancel();
      Futures.onSuccess(opened.shard, ShardDelegator::stop);
    }
    shards.clear();
  }
}
