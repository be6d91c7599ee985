package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.TailService.FindWatermarks;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Keeps the ServiceTime of a process's followers recent, so that Bounded reads outlast a failover
/// of the owner (rule C-14). It makes one call per PChannel, however many shards that has.
///
/// Thread-safe.
final class WatermarkPoller {
  /// The intervals add to the staleness with which Bounded reads enter a failover.
  private static final Duration ACTIVE_INTERVAL = Duration.ofMillis(200);

  private static final Duration IDLE_INTERVAL = Duration.ofMillis(500);

  private final TailService owners;
  private final Threads threads;

  /// Has an entry for each channel whose poll is scheduled or in flight.
  @GuardedBy("this")
  private final Map<PChannel, List<FollowerTail>> followers = new HashMap<>();

  WatermarkPoller(TailService owners, Threads threads) {
    this.owners = owners;
    this.threads = threads;
  }

  TailService owners() {
    return owners;
  }

  /// Polls for `follower` until it is cancelled.
  synchronized void add(FollowerTail follower) {
    PChannel pchannel = follower.vchannel().pchannel();
    if (!followers.containsKey(pchannel)) {
      schedule(pchannel, ACTIVE_INTERVAL);
    }
    followers.computeIfAbsent(pchannel, _ -> new ArrayList<>()).add(follower);
  }

  private void schedule(PChannel pchannel, Duration delay) {
    threads.timers().after(delay, Runnable::run, () -> poll(pchannel));
  }

  private synchronized List<FollowerTail> prune(PChannel pchannel) {
    List<FollowerTail> live = Objects.requireNonNull(followers.get(pchannel));
    live.removeIf(FollowerTail::isCancelled);
    if (live.isEmpty()) {
      followers.remove(pchannel);
    }
    return List.copyOf(live);
  }

  private void poll(PChannel pchannel) {
    List<FollowerTail> live = prune(pchannel);
    if (live.isEmpty()) {
      return;
    }
    long askedNanos = threads.clock().nanoTime();
    CallContext context =
        new CallContext(
            Deadline.after(threads.clock(), FollowerTail.WATERMARK_TIMEOUT), "watermarks");
    FindWatermarks request =
        new FindWatermarks(pchannel, live.stream().map(FollowerTail::vchannel).toList());
    Futures.onComplete(
        Futures.call(() -> owners.watermarks(context, request)),
        (response, failure) -> {
          try {
            for (int i = 0; failure == null && i < live.size(); i++) {
              live.get(i).offer(response.watermarks().get(i), askedNanos);
            }
          } finally {
            schedule(
                pchannel,
                live.stream().anyMatch(FollowerTail::isActive) ? ACTIVE_INTERVAL : IDLE_INTERVAL);
          }
        });
  }
}
