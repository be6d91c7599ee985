package io.elanus.role.coord.task;

import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;

/// Runs a pass over all segments of a collection or shard in response to events.
///
/// Events are about as numerous as segments, so one pass for each would take quadratic time. A
/// large pass is therefore delayed in proportion to its size and serves all requests made until
/// then, which bounds its share of the loop's time. A small pass runs at once.
///
/// Confined to the coordinator's data loop.
///
/// @param <K> identifies what a pass covers
public final class Coalescer<K> {
  private static final int MAX_IMMEDIATE_SEGMENTS = 256;
  private static final Duration DELAY_PER_SEGMENT = Duration.ofNanos(50_000);

  private final DataLoop loop;
  private final ToIntFunction<K> segmentCount;
  private final Consumer<K> pass;
  private final Set<K> scheduled = new HashSet<>();

  /// Creates a coalescer for `pass`, which must derive its work from the state at the time it runs.
  public Coalescer(DataLoop loop, ToIntFunction<K> segmentCount, Consumer<K> pass) {
    this.loop = loop;
    this.segmentCount = segmentCount;
    this.pass = pass;
  }

  /// Runs the pass for `key`, now or later.
  public void request(K key) {
    int segments = segmentCount.applyAsInt(key);
    if (segments <= MAX_IMMEDIATE_SEGMENTS) {
      pass.accept(key);
    } else if (scheduled.add(key)) {
      loop.postAfter(
          DELAY_PER_SEGMENT.multipliedBy(segments),
          () -> {
            scheduled.remove(key);
            pass.accept(key);
          });
    }
  }
}
