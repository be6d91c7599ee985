package io.elanus.engine.index.vector.util;

import io.elanus.base.work.WorkScope;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Reusable scratch objects, shared by all indexes. The pool retains about one per core and none
/// that an unusually large search has grown, so its size does not depend on the requests.
///
/// Thread-safe: slots are taken and returned atomically.
public final class ScratchPool<T> {
  private static final int SLOTS = Runtime.getRuntime().availableProcessors() + 2;
  static final long MAX_RETAINED_BYTES = 2 << 20;

  private final AtomicReferenceArray<@Nullable T> slots = new AtomicReferenceArray<>(SLOTS);
  private final Supplier<T> factory;
  private final ToLongFunction<T> sizeBytes;

  /// Creates an empty pool. `sizeBytes` measures the heap size of an object.
  public ScratchPool(Supplier<T> factory, ToLongFunction<T> sizeBytes) {
    this.sizeBytes = sizeBytes;
    this.factory = factory;
  }

  /// Returns a pooled object, or a new one if the pool is empty. Never blocks.
  public T acquire() {
    for (int i = 0; i < SLOTS; i++) {
      if (slots.getPlain(i) != null) {
        T found = slots.getAndSet(i, null);
        if (found != null) {
          return found;
        }
      }
    }
    return factory.get();
  }

  /// Returns an object to the pool, or drops it if it is too large or the pool is full.
  public void release(T scratch) {
    long bytes = sizeBytes.applyAsLong(scratch);
    if (bytes > MAX_RETAINED_BYTES) {
      WorkScope.release(bytes); // The memory was reserved as the buffers grew.
      return;
    }
    for (int i = 0; i < SLOTS; i++) {
      if (slots.getPlain(i) == null && slots.compareAndSet(i, null, scratch)) {
        return;
      }
    }
  }
}
