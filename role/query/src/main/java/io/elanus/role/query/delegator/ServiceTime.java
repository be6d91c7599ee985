package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.service.WalTail;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The time tick up to which a shard has applied its WAL; *tSafe* in Milvus's code.
///
/// The time ticks of an idle shard are not delivered, since that would cost CPU for each idle
/// collection. Instead, [#get] asks the subscription how far the WAL has advanced without a message
/// for the shard.
///
/// Thread-safe.
final class ServiceTime {
  @GuardedBy("this")
  private HybridTs tick = HybridTs.ZERO;

  @GuardedBy("this")
  private WalTail.@Nullable Subscription subscription;

  @GuardedBy("this")
  private boolean held;

  synchronized void follow(WalTail.Subscription source) {
    subscription = source;
  }

  /// Records that all messages up to `applied` have taken effect.
  synchronized void advance(HybridTs applied) {
    tick = HybridTs.max(tick, applied);
  }

  /// Returns the current value, which never decreases.
  synchronized HybridTs get() {
    if (subscription != null && !held) {
      tick = subscription.idleUntil(tick);
    }
    return tick;
  }

  /// Runs `action` with the current value, which only [#advance] can change meanwhile.
  void hold(Consumer<HybridTs> action) {
    HybridTs current;
    synchronized (this) {
      current = get();
      held = true;
    }
    try {
      action.accept(current);
    } finally {
      synchronized (this) {
        held = false;
      }
    }
  }
}
